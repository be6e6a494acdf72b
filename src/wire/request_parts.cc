#include "wire/request_parts.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>
#include <cstdint>

#include "ringfort/limits.h"

namespace ringfort::wire {
namespace {

using google::protobuf::internal::WireFormatLite;

/// With room for the single fields of a request and of its body.
constexpr std::size_t kPartsMax = std::max(limits::kGetKeysMax, limits::kBatchOperationsMax) + 64;
/// A tag and an empty length.
constexpr std::size_t kPartBytesMin = 2;

using google::protobuf::io::CodedInputStream;

const std::uint8_t* BytesOf(std::string_view text) {
  return reinterpret_cast<const std::uint8_t*>(text.data());
}

/// Counts up to `most`. It need not be a message: the parser passes over a field that it does not
/// know. So it has a stream of its own, which a failure leaves in no state to go on.
std::size_t CountFields(std::string_view body, std::size_t most) {
  CodedInputStream in(BytesOf(body), static_cast<int>(body.size()));
  std::size_t fields = 0;
  while (const std::uint32_t field = in.ReadTag()) {
    if (++fields >= most || !WireFormatLite::SkipField(&in, field)) break;
  }
  return fields;
}

}  // namespace

bool HasFewParts(std::string_view request) {
  if (request.size() <= kPartsMax * kPartBytesMin) return true;
  CodedInputStream in(BytesOf(request), static_cast<int>(request.size()));
  std::size_t parts = 0;
  while (const std::uint32_t field = in.ReadTag()) {
    ++parts;
    if (WireFormatLite::GetTagWireType(field) == WireFormatLite::WIRETYPE_LENGTH_DELIMITED) {
      // The body: all that repeats in a request repeats here.
      int bytes = 0;
      if (!in.ReadVarintSizeAsInt(&bytes)) return true;
      const auto begin = static_cast<std::size_t>(in.CurrentPosition());
      parts += CountFields(request.substr(begin, static_cast<std::size_t>(bytes)), kPartsMax);
      in.Skip(bytes);
    } else if (!WireFormatLite::SkipField(&in, field)) {
      return true;
    }
    if (parts > kPartsMax) return false;
  }
  return true;
}

}  // namespace ringfort::wire
