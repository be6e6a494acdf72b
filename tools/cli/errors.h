// How a tool ends: exit codes, and the one form of its errors, `error: WHAT: WHY (what to do)`.
#pragma once

#include <ostream>
#include <string>
#include <string_view>

#include "ringfort/status.h"

namespace ringfort::cli {

enum ExitCode : int {
  kDone = 0,
  kFailed = 1,           ///< The cluster, or the machine, refused or failed.
  kUsageError = 2,       ///< The command line makes no sense.
  kNotFound = 3,         ///< There is no such entry.
  kConditionFailed = 4,  ///< --if-absent or --if-version did not hold.
  kNoAnswer = 5,         ///< The cluster, or the shard, does not answer.
  kCritical = 6,         ///< Only of `doctor`: something is not served, or may be lost.
};

/// kUsageError for kInvalidArgument and kTooLarge, which are about what was typed; kNoAnswer for
/// kUnavailable and kDeadlineExceeded; else kFailed.
ExitCode ExitCodeOf(const Status& status);

/// Prints the error of doing `what`; the status's message brings the cause and the next step. Of a
/// failed write it says when it may have happened. Returns ExitCodeOf(status).
int Fail(std::ostream& err, std::string_view what, const Status& status);
/// The same for a message that says by itself what may have happened.
int FailAsSaid(std::ostream& err, std::string_view what, const Status& status);

/// Prints the error of a command line that cli::Parse refused. Returns kUsageError.
int FailUsage(std::ostream& err, const Status& status);

/// A manipulator, as std::hex is: from now on Fail prints one JSON object a line on this stream,
/// {"error": {"what": ..., "code": ..., "message": ..., "effect": ...}}.
std::ostream& ErrorsAsJson(std::ostream& err);

/// For printing on one line: without controls, cut after 64 bytes.
std::string Printable(std::string_view bytes);

}  // namespace ringfort::cli
