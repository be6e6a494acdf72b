// The reads of one replica that cannot be answered yet, by what they wait for.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "replica/request.h"

namespace ringfort::replica {

/// Holds reads and answers none: what is taken out is the caller's to answer. Lives on the
/// replica's loop.
class ReadQueue {
 public:
  enum class Wait : std::uint8_t {
    kTurn,      ///< It was not looked at yet.
    kTime,      ///< The shard's time is to move past what it found [expiry.read].
    kAgeProof,  ///< On a follower: for the proof of how old the data are at most.
  };
  void Add(Wait wait, Request read) { At(wait).push_back(std::move(read)); }
  [[nodiscard]] bool Has(Wait wait) const {
    return !lists_[static_cast<std::size_t>(wait)].empty();
  }
  [[nodiscard]] std::vector<Request> Take(Wait wait) { return TakeRequests(&At(wait)); }

  /// They wait for the ReadIndex round `id`, with any that do already, and from OnConfirmed on
  /// until `index` is applied.
  void AwaitRound(std::uint64_t id, std::vector<Request> reads);
  void OnConfirmed(std::uint64_t id, LogIndex index);
  [[nodiscard]] std::vector<Request> TakeUnconfirmed();

  void AwaitApplied(LogIndex index, Request read) { unapplied_.emplace(index, std::move(read)); }
  [[nodiscard]] bool awaits_apply() const { return !unapplied_.empty(); }
  /// One that waited for `applied` or less.
  [[nodiscard]] std::optional<Request> TakeApplied(LogIndex applied);
  /// All that wait for more than `index` to be applied.
  [[nodiscard]] std::vector<Request> TakeBeyond(LogIndex index);

  /// Of those that wait for more than the next turn or a proof, which ends by itself.
  [[nodiscard]] std::vector<Request> TakeExpired(MonotonicTime now);
  [[nodiscard]] std::vector<Request> TakeAll();

  [[nodiscard]] std::size_t size() const;

 private:
  std::vector<Request>& At(Wait wait) { return lists_[static_cast<std::size_t>(wait)]; }

  std::array<std::vector<Request>, 3> lists_;
  /// By the id of their round; and how many they are.
  std::map<std::uint64_t, std::vector<Request>> unconfirmed_;
  std::size_t unconfirmed_count_ = 0;
  std::multimap<LogIndex, Request> unapplied_;
};

}  // namespace ringfort::replica
