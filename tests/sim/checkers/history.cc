#include "tests/sim/checkers/history.h"

#include <algorithm>
#include <iterator>

namespace ringfort::sim {
namespace {

std::string Describe(const Operation& operation) {
  static constexpr const char* kNames[] = {"put",
                                           "put if absent",
                                           "put if version",
                                           "put that returns",
                                           "loose put",
                                           "put with an end",
                                           "delete",
                                           "increment",
                                           "get",
                                           "scan",
                                           "get from any replica",
                                           "get of a greatest age"};
  std::string line = std::string(kNames[static_cast<int>(operation.kind)]) + " of " +
                     operation.key + " by client " + std::to_string(operation.client) + " (steps " +
                     std::to_string(operation.invoked_at) + " to " +
                     (operation.ended_at ? std::to_string(*operation.ended_at) : "never") + ")";
  if (operation.writes()) line += " of " + operation.value;
  if (operation.ended(Code::kOk)) {
    line += ", answer " + operation.found.value_or("nothing") + " at version " +
            std::to_string(operation.version);
  } else {
    line += ", " + std::string(CodeName(operation.code));
  }
  return line;
}

bool MayHaveHappened(const Operation& write) {
  return !write.ended_at || write.code == Code::kOk || write.effect != Effect::kNotApplied;
}

/// The writes of a key that are known to have taken effect, by value and by version. Making it
/// judges each value that was seen: who wrote it, when, and how often.
class Effects {
 public:
  Effects(const std::vector<Operation>& operations, std::vector<std::string>* wrong)
      : wrong_(wrong) {
    for (const Operation& operation : operations) {
      if (operation.kind == Operation::Kind::kDelete) {
        if (MayHaveHappened(operation)) deletes_.push_back(&operation);
      } else if (operation.writes()) {
        writes_.emplace(operation.value, &operation);
      }
    }
    for (const Operation& operation : operations) {
      if (!operation.ended(Code::kOk)) continue;
      if (operation.found) See(operation, *operation.found, operation.version);
      if (operation.previous) See(operation, *operation.previous, operation.if_version);
      if (operation.kind == Operation::Kind::kDelete) SeeVersion(operation, "", operation.version);
    }
  }

  /// The version before this one among those that were seen; 0 none.
  [[nodiscard]] std::uint64_t Before(std::uint64_t version) const {
    const auto at = by_version_.lower_bound(version);
    return at == by_version_.begin() ? 0 : std::prev(at)->first;
  }

  /// Whether the entry can have been as this successful kPutIfVersion wanted it.
  [[nodiscard]] bool ConditionHeld(const Operation& write) const {
    const std::uint64_t before = Before(write.version);
    if (write.if_version != 0)
      return before <= write.if_version && write.if_version < write.version;
    return before == 0 || by_version_.at(before).empty() ||
           std::any_of(deletes_.begin(), deletes_.end(), [&write](const Operation* one) {
             return !one->ended(Code::kOk) && one->invoked_at < *write.ended_at;
           });
  }

  /// The least version that a read ending at `end` can have seen that found nothing, though the
  /// entry was there at `newest`; none when no delete explains it. The next one where a delete
  /// explains it whose version is not known.
  [[nodiscard]] std::optional<std::uint64_t> AbsentSince(std::uint64_t newest,
                                                         std::uint64_t end) const {
    std::optional<std::uint64_t> since;
    for (const Operation* one : deletes_) {
      if (one->invoked_at > end) continue;
      if (!one->ended(Code::kOk)) return newest + 1;
      if (one->version > newest) since = std::min(since.value_or(one->version), one->version);
    }
    return since;
  }

 private:
  void See(const Operation& operation, const std::string& value, std::uint64_t version) {
    const auto write = writes_.find(value);
    if (write == writes_.end()) {
      wrong_->push_back("a value that nobody wrote: " + Describe(operation));
      return;
    }
    const Operation& source = *write->second;
    if (source.invoked_at > *operation.ended_at) {
      wrong_->push_back("a value of the future: " + Describe(operation));
    }
    if (!MayHaveHappened(source)) {
      wrong_->push_back("what was said not to happen did: " + Describe(source) + "; seen by " +
                        Describe(operation));
    }
    const std::uint64_t first = versions_.emplace(value, version).first->second;
    if (first != version && source.kind != Operation::Kind::kPutLoose) {
      wrong_->push_back("applied twice, at versions " + std::to_string(first) + " and " +
                        std::to_string(version) + ": " + Describe(source));
    }
    SeeVersion(operation, value, version);
  }

  void SeeVersion(const Operation& operation, const std::string& value, std::uint64_t version) {
    const auto known = by_version_.emplace(version, value).first;
    if (known->second == value) return;
    wrong_->push_back("two values have one version: " + Describe(operation));
  }

  std::vector<std::string>* const wrong_;
  std::map<std::string, const Operation*> writes_;
  std::map<std::string, std::uint64_t> versions_;
  /// Empty where the write was a delete.
  std::map<std::uint64_t, std::string> by_version_;
  /// Those that may have happened.
  std::vector<const Operation*> deletes_;
};

/// Real time: nothing may be older than what was known before it began.
void CheckRealTime(const std::vector<Operation>& operations, const Effects& effects,
                   std::vector<std::string>* wrong) {
  struct Seen {
    const Operation* operation;
    std::uint64_t version;
    bool absent;
  };
  std::vector<Seen> by_start;
  for (const Operation& operation : operations) {
    if (!operation.ended(Code::kOk) || operation.kind == Operation::Kind::kGetAny) continue;
    const bool absent = operation.found_nothing() || operation.kind == Operation::Kind::kDelete;
    by_start.push_back({&operation, operation.version, absent});
  }
  std::sort(by_start.begin(), by_start.end(), [](const Seen& a, const Seen& b) {
    return a.operation->sees_since() < b.operation->sees_since();
  });
  std::vector<const Seen*> by_end;
  for (const Seen& seen : by_start) {
    if (seen.operation->linearizable()) by_end.push_back(&seen);
  }
  std::sort(by_end.begin(), by_end.end(), [](const Seen* a, const Seen* b) {
    return a->operation->ended_at < b->operation->ended_at;
  });
  const Seen* newest = nullptr;
  auto ended = by_end.begin();
  for (Seen& seen : by_start) {
    const Operation& operation = *seen.operation;
    // What ended before this began also began before it: its version is settled.
    for (; ended != by_end.end() && *(*ended)->operation->ended_at < operation.sees_since();
         ++ended) {
      if (newest == nullptr || (*ended)->version > newest->version) newest = *ended;
    }
    if (newest == nullptr) continue;
    bool old =
        operation.writes() ? seen.version <= newest->version : seen.version < newest->version;
    if (operation.found_nothing()) {
      const auto since = newest->absent ? std::optional(newest->version)
                                        : effects.AbsentSince(newest->version, *operation.ended_at);
      old = !since.has_value();
      seen.version = since.value_or(0);
      seen.absent = true;
    }
    if (!old) continue;
    wrong->push_back("stale: " + Describe(operation) + ", after " + Describe(*newest->operation));
  }
}

/// Whether the version that a refused write asked for was there before it began, and after it
/// ended.
bool HeldThroughout(const Operation& refused, const std::vector<Operation>& operations) {
  bool before = false;
  bool after = false;
  for (const Operation& other : operations) {
    if (!other.ended(Code::kOk) || !other.found || other.version != refused.if_version) continue;
    before = before || *other.ended_at < refused.invoked_at;
    after = after || (other.linearizable() && other.invoked_at > *refused.ended_at);
  }
  return before && after;
}

/// Whether an entry can have ended when the read did, that was written at `newest` or later.
bool MayHaveEnded(const Operation& read, std::uint64_t newest,
                  const std::vector<Operation>& operations) {
  return std::ranges::any_of(operations, [&](const Operation& put) {
    return put.writes() && MayHaveHappened(put) && put.lives_until <= read.ended_when &&
           (!put.ended(Code::kOk) || put.version >= newest);
  });
}

}  // namespace

std::vector<std::string> CheckKeyHistory(const std::vector<Operation>& operations) {
  std::vector<std::string> wrong;
  const Effects effects(operations, &wrong);

  CheckRealTime(operations, effects, &wrong);
  for (const Operation& operation : operations) {
    const bool says_version =
        operation.kind == Operation::Kind::kPutIfVersion ||
        (operation.kind == Operation::Kind::kPutReturning && !operation.previous_unknown);
    if (says_version && operation.ended(Code::kOk) && !effects.ConditionHeld(operation)) {
      wrong.push_back("wrote over version " + std::to_string(effects.Before(operation.version)) +
                      " though its condition, or what it found, was " +
                      std::to_string(operation.if_version) + ": " + Describe(operation));
    }
    if (operation.kind == Operation::Kind::kPutIfVersion &&
        operation.ended(Code::kConditionFailed) && HeldThroughout(operation, operations)) {
      wrong.push_back("refused though version " + std::to_string(operation.if_version) +
                      " was there: " + Describe(operation));
    }
    // The only writer of its key: just its own first attempt can have been in its way.
    if (operation.kind == Operation::Kind::kPutIfAbsent &&
        operation.ended(Code::kConditionFailed)) {
      wrong.push_back("a repeated write did not get its first outcome: " + Describe(operation));
    }
  }
  return wrong;
}

std::vector<std::string> CheckCounterHistory(const std::vector<Operation>& operations) {
  std::vector<std::string> wrong;
  // What was read or counted, and between which bounds it must lie: increments that had ended
  // before count for certain, those that may have happened and had begun at most. Nor does it fall
  // below what somebody has seen before.
  std::map<std::int64_t, const Operation*> counted;
  for (const Operation& operation : operations) {
    if (!operation.ended(Code::kOk) || !operation.linearizable()) continue;
    const std::int64_t number = operation.found ? std::stoll(*operation.found) : 0;
    const bool counts = operation.kind == Operation::Kind::kIncrement;
    std::int64_t least = counts ? 1 : 0;
    std::int64_t most = 0;
    std::int64_t seen = 0;
    for (const Operation& other : operations) {
      if (other.ended(Code::kOk) && other.linearizable() && other.found &&
          *other.ended_at < operation.invoked_at) {
        seen = std::max<std::int64_t>(seen, std::stoll(*other.found));
      }
      if (other.kind != Operation::Kind::kIncrement) continue;
      if (other.ended(Code::kOk) && *other.ended_at < operation.invoked_at) ++least;
      if (MayHaveHappened(other) && other.invoked_at < *operation.ended_at) ++most;
    }
    least = std::max(least, seen + (counts ? 1 : 0));
    if (number < least || number > most) {
      wrong.push_back("a counter that must lie between " + std::to_string(least) + " and " +
                      std::to_string(most) + ": " + Describe(operation));
    }
    if (!counts) continue;
    const auto [other, is_new] = counted.emplace(number, &operation);
    if (!is_new) {
      wrong.push_back("two increments led to one number: " + Describe(operation) + " and " +
                      Describe(*other->second));
    }
  }
  return wrong;
}

std::vector<std::string> CheckEndingHistory(const std::vector<Operation>& operations,
                                            std::uint64_t walls_right_until) {
  // By when it was known: the newest version so far, and of those that were found to have ended.
  std::map<std::uint64_t, std::uint64_t> known;
  std::map<std::uint64_t, std::uint64_t> ended;
  const auto before = [](const std::map<std::uint64_t, std::uint64_t>& newest, std::uint64_t at) {
    const auto after = newest.lower_bound(at);
    return after == newest.begin() ? 0 : std::prev(after)->second;
  };
  const auto note = [&before](std::map<std::uint64_t, std::uint64_t>* newest, std::uint64_t at,
                              std::uint64_t version) {
    (*newest)[at] = std::max(version, before(*newest, at));
  };
  std::vector<const Operation*> answered;
  for (const Operation& operation : operations) {
    if (operation.ended(Code::kOk) && operation.linearizable()) answered.push_back(&operation);
  }
  std::ranges::sort(answered, {}, [](const Operation* one) { return *one->ended_at; });
  for (const Operation* one : answered) note(&known, *one->ended_at, one->version);
  for (const Operation* one : answered) {
    if (one->found_nothing()) note(&ended, *one->ended_at, before(known, one->invoked_at));
  }
  std::vector<std::string> wrong;
  const Effects effects(operations, &wrong);
  for (const Operation* one : answered) {
    const std::uint64_t newest = before(known, one->invoked_at);
    if (one->found_nothing() && newest > 0 && *one->ended_at < walls_right_until &&
        !MayHaveEnded(*one, newest, operations)) {
      wrong.push_back(Describe(*one) + ": version " + std::to_string(newest) + " has ended early");
    }
    if (one->writes() || !one->found) continue;
    if (one->version < newest) {
      wrong.push_back(Describe(*one) + ": a newer one was there before");
    }
    if (one->version <= before(ended, one->invoked_at)) {
      wrong.push_back(Describe(*one) + ": it had ended");
    }
  }
  return wrong;
}

std::vector<std::string> CheckLooseHistory(const std::vector<Operation>& operations) {
  std::vector<const Operation*> answered;
  for (const Operation& operation : operations) {
    if (operation.ended(Code::kOk) && operation.linearizable()) answered.push_back(&operation);
  }
  std::ranges::sort(answered, {}, [](const Operation* one) { return one->invoked_at; });
  std::vector<const Operation*> by_end = answered;
  std::ranges::sort(by_end, {}, [](const Operation* one) { return *one->ended_at; });
  std::vector<std::string> wrong;
  const Effects effects(operations, &wrong);
  std::uint64_t newest = 0;
  auto ended = by_end.begin();
  for (const Operation* one : answered) {
    for (; ended != by_end.end() && *(*ended)->ended_at < one->invoked_at; ++ended) {
      newest = std::max(newest, (*ended)->version);
    }
    if (one->version < newest) wrong.push_back(Describe(*one) + ": a newer one was there before");
  }
  return wrong;
}

std::vector<std::string> CheckHistory(const std::vector<Operation>& operations,
                                      std::uint64_t walls_right_until) {
  std::map<std::string, std::vector<Operation>> by_key;
  for (const Operation& operation : operations) by_key[operation.key].push_back(operation);
  std::vector<std::string> wrong;
  for (const auto& [key, own] : by_key) {
    const auto has = [&own = own](Operation::Kind kind) {
      return std::ranges::count(own, kind, &Operation::kind) > 0;
    };
    const std::vector<std::string> here =
        has(Operation::Kind::kIncrement)   ? CheckCounterHistory(own)
        : has(Operation::Kind::kPutLoose)  ? CheckLooseHistory(own)
        : has(Operation::Kind::kPutEnding) ? CheckEndingHistory(own, walls_right_until)
                                           : CheckKeyHistory(own);
    wrong.insert(wrong.end(), here.begin(), here.end());
  }
  return wrong;
}

}  // namespace ringfort::sim
