// The next step of each move: learners first, then the voters, and never fewer healthy ones.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "meta/node_sets.h"
#include "meta/reconciler.h"

namespace ringfort::meta {

/// For one round of the reconciler. All that it is given outlives it.
class MoveSteps {
 public:
  MoveSteps(const State& state, const Reports& reports, MonotonicTime now,
            const ReconcilerOptions& options, std::vector<Order>* orders)
      : state_(state), reports_(reports), now_(now), options_(options), orders_(orders) {}

  /// Of each move that has begun, before any step is taken: it holds a turn at its nodes.
  void Occupy(ShardId shard, const ring::Move& move, const LastShardReport& news);
  /// Gives the next order, or says in `progress` why there is none. True: the shard is where it
  /// should be.
  bool Take(ShardId shard, const ring::Move& move, const LastShardReport& news, Progress* progress);

  /// With no less room on its disk than `worst`.
  [[nodiscard]] bool MayLead(NodeId node, storage::DiskRoom worst) const;
  template <typename What>
  void Give(ShardId shard, const LastShardReport& news, What what) {
    orders_->push_back({news.primary, shard, news.members.index, std::move(what)});
  }

 private:
  /// The voters, and those of the target that can be added now. None: the move is taken as a whole.
  [[nodiscard]] std::optional<Nodes> PartWithinReach(ShardId shard, const ring::Move& move,
                                                     const LastShardReport& news) const;
  bool TakeTo(ShardId shard, const ring::Move& move, const LastShardReport& news,
              Progress* progress);
  void TakeTurns(const LastShardReport& news, const Nodes& filled);
  [[nodiscard]] bool IsBusy(const LastShardReport& news, const Nodes& filled) const;
  bool MayBegin(const LastShardReport& news, const Nodes& missing, Progress* progress) const;
  /// Why the node, which is no voter, gets no copy of the shard now; empty: it may.
  [[nodiscard]] std::string Hindrance(ShardId shard, const LastShardReport& news,
                                      NodeId node) const;
  /// Of a node that is alive: it is a learner, its disk is full, and nothing is sent to it.
  [[nodiscard]] bool WaitsForRoom(const LastShardReport& news, NodeId node) const;
  [[nodiscard]] std::string NoRoom(const LastShardReport& news, NodeId node) const;
  /// Whether there is a Hindrance. If so, `progress` says it.
  bool IsHindered(ShardId shard, const LastShardReport& news, NodeId node,
                  Progress* progress) const;
  bool HaveCaughtUp(ShardId shard, const LastShardReport& news, const Nodes& fresh,
                    Progress* progress) const;
  void ChangeVoters(ShardId shard, const ring::Move& move, const LastShardReport& news,
                    const Nodes& fresh, Progress* progress);
  /// Whether one of its links is cut, or one of its shards has no majority. It is not ready then,
  /// however well its other shards do. Of a node that has reported.
  [[nodiscard]] bool CannotBeReady(NodeId node) const;

  const State& state_;
  const Reports& reports_;
  const MonotonicTime now_;
  const ReconcilerOptions& options_;
  std::vector<Order>* const orders_;
  /// By node: moves that fill it or that its primaries feed.
  std::map<NodeId, std::size_t> busy_;
  /// The nodes of all shards without a majority. Found only in a round that asks.
  mutable std::optional<std::set<NodeId>> without_majority_;
};

}  // namespace ringfort::meta
