// How old a follower's data are at most, as far as it can prove it.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "base/time.h"

namespace ringfort::replica {

/// What a read asks for, but at most a day: nobody means more, and no sum overflows.
inline Duration MaxAge(std::uint64_t asked_ms) {
  constexpr std::uint64_t kDayMs = 86'400'000;
  return std::chrono::milliseconds(std::min(asked_ms, kDayMs));
}

/// A primary with a lease says up to where everything is committed. Once that is applied here,
/// these data hold all that was acknowledged until the question left: the one moment that both
/// clocks agree on [age.sent-not-received]. Times are of this node's clock alone.
class AgeProof {
 public:
  /// `drift`: how far two clocks may drift apart, as a fraction.
  explicit AgeProof(double drift) : drift_(drift) {}

  /// Whether the data hold everything that was acknowledged `age` ago.
  [[nodiscard]] bool IsWithin(Duration age, MonotonicTime now) const {
    return proven_at_ != kNever && (now - proven_at_) * (1 + drift_) <= age;
  }
  /// A question is on its way, or its answer is not applied yet.
  [[nodiscard]] bool is_under_way() const { return awaited_.is_open(); }
  /// A question that nobody waits for any more has its answer, and that is still not applied.
  [[nodiscard]] bool is_behind() const { return late_.stated && late_.asked_at > proven_at_; }
  [[nodiscard]] MonotonicTime asked_at() const { return awaited_.asked_at; }

  /// Returns the number of a question that leaves now. It takes the place of an earlier one.
  std::uint64_t Ask(MonotonicTime now) {
    awaited_ = {++number_, now, std::nullopt};
    return number_;
  }
  /// Everything up to `index` was committed when this question was answered.
  void OnAnswer(std::uint64_t number, LogIndex index) {
    for (Question* question : {&awaited_, &late_}) {
      if (question->is_open() && number == question->number) question->stated = index;
    }
  }
  void OnRefused(std::uint64_t number) {
    for (Question* question : {&awaited_, &late_}) {
      if (number == question->number) *question = {};
    }
  }
  /// Nobody waits for the question any more. On a long way all answers are late: so one at a time
  /// stays open, for `late_max`, and serves the reads that come after its answer.
  void GiveUp(Duration late_max) {
    if (!late_.is_open() || awaited_.asked_at - late_.asked_at > late_max) late_ = awaited_;
    awaited_ = {};
  }
  /// [age.applied-first]
  void OnApplied(LogIndex applied) {
    for (Question* question : {&awaited_, &late_}) {
      if (!question->stated || applied < *question->stated) continue;
      proven_at_ = std::max(proven_at_, question->asked_at);
      *question = {};
    }
  }
  /// The data are others.
  void Forget() {
    awaited_ = late_ = {};
    proven_at_ = kNever;
  }

 private:
  struct Question {
    std::uint64_t number = 0;
    MonotonicTime asked_at = kNever;
    std::optional<LogIndex> stated;

    [[nodiscard]] bool is_open() const { return asked_at != kNever; }
  };

  const double drift_;
  std::uint64_t number_ = 0;
  Question awaited_;
  Question late_;
  MonotonicTime proven_at_ = kNever;
};

}  // namespace ringfort::replica
