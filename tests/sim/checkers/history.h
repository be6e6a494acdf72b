// What the clients saw, and whether a store that keeps its promises could have shown it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "ringfort/status.h"

namespace ringfort::sim {

/// One call of a client. Moments are steps of the one thread, so any two can be compared.
struct Operation {
  enum class Kind {
    kPut,
    kPutIfAbsent,
    kPutIfVersion,
    kPutReturning,  ///< It says what it found: `if_version`, where that is known.
    kPutLoose,      ///< At least once.
    kPutEnding,     ///< With a time to live.
    kDelete,
    kIncrement,
    kGet,
    kScan,
    kGetAny,
    kGetBounded  ///< With a greatest age.
  };
  Kind kind = Kind::kGet;
  std::uint32_t client = 0;
  std::string key;
  /// Written: never the same in two calls; empty for a delete.
  std::string value;
  /// kPutIfVersion, and kPutReturning: 0 is: absent.
  std::uint64_t if_version = 0;
  /// kPutReturning: nobody remembers what it found.
  bool previous_unknown = false;
  /// kPutReturning: the value that it found.
  std::optional<std::string> previous;
  /// kPutEnding: where the wall clocks are right, the entry does not end before then.
  MonotonicTime lives_until;
  /// The time of `ended_at`.
  MonotonicTime ended_when;
  std::uint64_t invoked_at = 0;
  /// kGetBounded: it must see what had ended before.
  std::uint64_t sees_from = 0;
  /// None: it never ended.
  std::optional<std::uint64_t> ended_at;
  Code code = Code::kOk;
  Effect effect = Effect::kNotApplied;
  /// Ok only: what was read (none: nothing there), or written, and its version.
  std::optional<std::string> found;
  std::uint64_t version = 0;

  [[nodiscard]] bool writes() const { return kind < Kind::kGet; }
  /// Whether it must see all that was done before it began.
  [[nodiscard]] bool linearizable() const { return kind < Kind::kGetAny; }
  /// From when on it must see all that was done; only for who is linearizable, or bounded.
  [[nodiscard]] std::uint64_t sees_since() const {
    return kind == Kind::kGetBounded ? sees_from : invoked_at;
  }
  /// It saw that there is nothing.
  [[nodiscard]] bool found_nothing() const {
    return !writes() && ended_at.has_value() && code == Code::kOk && !found.has_value();
  }
  [[nodiscard]] bool ended(Code with) const { return ended_at.has_value() && code == with; }
};

/// Checks all that concerns one key. What is wrong, a line each; none when the history is
/// linearizable and every write was applied at most once.
///
/// A version is the index of the write's log entry, so the versions of a key are the order in which
/// its writes took effect. That makes the check complete and cheap: every answer must fit into that
/// order, and the order into real time. (A delete that ended without an answer has no version: what
/// is read as absent because of it is taken to fit, as long as the value does not come back.)
std::vector<std::string> CheckKeyHistory(const std::vector<Operation>& operations);

/// The same for a key that is read, and else only incremented, each time by 1: all that its answers
/// can prove of whether each increment happened once.
std::vector<std::string> CheckCounterHistory(const std::vector<Operation>& operations);

/// The same for a key of which every put has a time to live, and which is never deleted: nobody
/// finds what was found to have ended, or something older. Before the step at which a wall clock is
/// first set wrong, nothing ends early.
std::vector<std::string> CheckEndingHistory(const std::vector<Operation>& operations,
                                            std::uint64_t walls_right_until);

/// The same for a key of which every write is a put that may happen more than once.
std::vector<std::string> CheckLooseHistory(const std::vector<Operation>& operations);

/// The same for all keys.
std::vector<std::string> CheckHistory(const std::vector<Operation>& operations,
                                      std::uint64_t walls_right_until = UINT64_MAX);

}  // namespace ringfort::sim
