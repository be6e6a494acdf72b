#include "tools/ctl/output/json_bytes.h"

#include <optional>
#include <set>
#include <utility>

#include "base/text.h"
#include "tools/ctl/output/bytes_text.h"

namespace ringfort::ctl {
namespace {

Status BadJson(std::string message) {
  return {Code::kInvalidArgument, std::move(message)};
}

}  // namespace

Result<Json> ParseJson(std::string_view line) {
  // The parser takes it for the end, and would drop what follows.
  if (line.find('\0') != line.npos)
    return BadJson("has a zero byte (one object a line; in a string write \\u0000)");
  std::set<std::string> names;
  bool twice = false;
  const auto see = [&](int depth, Json::parse_event_t event, const Json& parsed) {
    if (event == Json::parse_event_t::key && depth == 1) {
      twice = !names.insert(parsed.get<std::string>()).second || twice;
    }
    return true;
  };
  try {
    Json json = Json::parse(line, see);
    if (twice) return BadJson("has a field twice (keep one of them)");
    return json;
  } catch (const Json::out_of_range&) {
    return BadJson("has a number that is out of range (keys and values are strings)");
  } catch (const Json::parse_error& error) {
    // Its text repeats the input, which is the user's.
    return BadJson("is not JSON from byte " + std::to_string(error.byte) +
                   " on (one object a line; text is UTF-8, other bytes go under _base64)");
  }
}

void PutBytes(Json* object, const std::string& name, std::string_view bytes) {
  if (IsUtf8(bytes)) {
    (*object)[name] = std::string(bytes);
  } else {
    (*object)[name + "_base64"] = ToBase64(bytes);
  }
}

Result<std::string> GetBytes(const Json& object, const std::string& name) {
  const auto text = object.find(name);
  const auto base64 = object.find(name + "_base64");
  const auto wrong = [](std::string message) {
    return Status(Code::kInvalidArgument, std::move(message));
  };
  if (text != object.end() && base64 != object.end()) {
    return wrong("has both " + name + " and " + name + "_base64 (keep one)");
  }
  if (text != object.end()) {
    if (!text->is_string()) return wrong(name + " is not a string (put it in quotes)");
    return text->get<std::string>();
  }
  if (base64 == object.end()) {
    return Status(Code::kNotFound, "has no " + name + " (add " + name + " or " + name + "_base64)");
  }
  if (!base64->is_string()) return wrong(name + "_base64 is not a string (put it in quotes)");
  std::optional<std::string> bytes = FromBase64(base64->get_ref<const std::string&>());
  if (!bytes) return wrong(name + "_base64 is not base64 (RFC 4648 section 4, with padding)");
  return *std::move(bytes);
}

}  // namespace ringfort::ctl
