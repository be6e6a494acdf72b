// What a replica shows of itself to the node's heartbeats, which run on another thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "base/ids.h"

namespace ringfort::replica {

/// One per shard, for the node's life. Written by the replica's loop, read by any thread.
///
/// The order of operations carries the safety of leases [liveness.mark-first]: a replica that stops
/// following clears `follows` and *then* reads what its node promised; the heartbeat side notes the
/// promise and *then* reads `follows`. Sequentially consistent atomics make one of the two see the
/// other.
class LivenessCell {
 public:
  /// `changes`, unless null, grows after each change of what is followed, and by which replica.
  explicit LivenessCell(std::atomic<std::uint64_t>* changes = nullptr) : changes_(changes) {}

  /// The term in which the replica follows `primary`, a node; term 0: it follows nobody.
  void Publish(Term term, NodeId primary) {
    follows_term_.store(0);
    follows_node_.store(primary.value());
    follows_term_.store(term.value());
    CountChange();
  }
  [[nodiscard]] bool Follows(Term term, NodeId primary) const {
    return term.value() != 0 && follows_term_.load() == term.value() &&
           follows_node_.load() == primary.value() && follows_term_.load() == term.value();
  }

  /// This node's replica of the shard; 0: it has none.
  void PublishReplica(ReplicaId id) {
    replica_.store(id.value());
    CountChange();
  }
  [[nodiscard]] ReplicaId replica() const { return ReplicaId(replica_.load()); }

  /// The replica's current term, for a primary that is behind it. Never decreases.
  void PublishTerm(Term term) { term_.store(term.value(), std::memory_order_relaxed); }
  [[nodiscard]] Term term() const { return Term(term_.load(std::memory_order_relaxed)); }

  /// The node that leads the shard as far as this replica knows; 0 unknown. A hint, no more.
  void PublishPrimary(NodeId node) { primary_.store(node.value(), std::memory_order_relaxed); }
  [[nodiscard]] NodeId primary() const { return NodeId(primary_.load(std::memory_order_relaxed)); }

  /// The replica stood for election, and another won or nobody.
  void CountLostElection() { elections_lost_.fetch_add(1, std::memory_order_relaxed); }
  [[nodiscard]] std::uint64_t elections_lost() const {
    return elections_lost_.load(std::memory_order_relaxed);
  }

 private:
  void CountChange() {
    if (changes_ != nullptr) changes_->fetch_add(1);
  }

  std::atomic<std::uint64_t>* const changes_;
  std::atomic<std::uint32_t> replica_{0};
  std::atomic<std::uint64_t> follows_term_{0};
  std::atomic<std::uint32_t> follows_node_{0};
  std::atomic<std::uint64_t> term_{0};
  std::atomic<std::uint32_t> primary_{0};
  std::atomic<std::uint64_t> elections_lost_{0};
};

/// The cells of a node, by shard id. Made before other threads look at them.
class LivenessCells {
 public:
  void Add() { cells_.emplace_back(&changes_); }

  [[nodiscard]] std::size_t size() const { return cells_.size(); }
  [[nodiscard]] LivenessCell& operator[](std::size_t shard) { return cells_[shard]; }
  /// Null: there is no such shard.
  [[nodiscard]] const LivenessCell* Find(ShardId shard) const {
    return shard.value() < cells_.size() ? &cells_[shard.value()] : nullptr;
  }
  [[nodiscard]] auto begin() const { return cells_.begin(); }
  [[nodiscard]] auto end() const { return cells_.end(); }

  /// Who has read this number, then some marks, and now reads the same number again, has read those
  /// marks again as far as [liveness.mark-first] goes: a replica that has changed its mark
  /// meanwhile has not yet read what was promised.
  [[nodiscard]] std::uint64_t changes() const { return changes_.load(); }

 private:
  std::atomic<std::uint64_t> changes_{0};
  std::deque<LivenessCell> cells_;
};

}  // namespace ringfort::replica
