#include "tools/cli/errors.h"

#include "base/text.h"
#include "tools/cli/json_text.h"

namespace ringfort::cli {
namespace {

constexpr std::size_t kPrintableMax = 64;

/// Where a stream remembers ErrorsAsJson.
long& AsJson(std::ostream& err) {
  static const int index = std::ios_base::xalloc();
  return err.iword(index);
}

std::string EffectName(Effect effect) {
  switch (effect) {
    case Effect::kNotApplied: return "not_applied";
    case Effect::kApplied: return "applied";
    case Effect::kUnknown: return "unknown";
  }
  return "unknown";
}

void PrintJson(std::ostream& err, std::string_view what, const Status& status) {
  const Json error = {{"what", what},
                      {"code", CodeName(status.code())},
                      {"message", status.message()},
                      {"effect", EffectName(status.effect())}};
  err << JsonText({{"error", error}}) << "\n";
}

}  // namespace

ExitCode ExitCodeOf(const Status& status) {
  switch (status.code()) {
    case Code::kOk: return kDone;
    case Code::kInvalidArgument:
    case Code::kTooLarge: return kUsageError;
    case Code::kUnavailable:
    case Code::kDeadlineExceeded: return kNoAnswer;
    default: return kFailed;
  }
}

std::ostream& ErrorsAsJson(std::ostream& err) {
  AsJson(err) = 1;
  return err;
}

int Fail(std::ostream& err, std::string_view what, const Status& status) {
  if (AsJson(err) != 0 || status.effect() == Effect::kNotApplied)
    return FailAsSaid(err, what, status);
  const char* const effect = status.effect() == Effect::kApplied
                                 ? "; the write happened"
                                 : "; whether the write happened is not known (read it back)";
  return FailAsSaid(err, what, {status.code(), status.message() + effect});
}

int FailAsSaid(std::ostream& err, std::string_view what, const Status& status) {
  if (AsJson(err) != 0) {
    PrintJson(err, what, status);
  } else {
    err << "error: " << what << ": " << status.message() << "\n";
  }
  return ExitCodeOf(status);
}

int FailUsage(std::ostream& err, const Status& status) {
  if (AsJson(err) != 0) {
    PrintJson(err, "command line", status);
  } else {
    err << "error: " << status.message() << "\n";
  }
  return kUsageError;
}

std::string Printable(std::string_view bytes) {
  return OneLine(bytes, kPrintableMax);
}

}  // namespace ringfort::cli
