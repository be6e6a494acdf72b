// The event loops of a node that have replicas, and the cell of each shard.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "node/shard_loop.h"
#include "replica/liveness_cell.h"

namespace ringfort::node {

/// Fixed once the node has begun; read by all threads from then on.
class LoopSet {
 public:
  void Add(std::unique_ptr<ShardLoop> loop) { loops_.push_back(std::move(loop)); }
  /// For so many shards and the meta group, which is the last.
  void MakeCells(std::uint32_t shards) {
    for (std::uint32_t i = 0; i <= shards; ++i) cells_->Add();
  }

  [[nodiscard]] std::size_t size() const { return loops_.size(); }
  [[nodiscard]] std::size_t IndexOf(ShardId shard) const { return shard.value() % loops_.size(); }
  [[nodiscard]] ShardLoop& Of(ShardId shard) const { return *loops_[IndexOf(shard)]; }
  [[nodiscard]] ShardLoop& at(std::size_t index) const { return *loops_[index]; }
  [[nodiscard]] std::vector<ShardLoop*> all() const {
    std::vector<ShardLoop*> all;
    for (const auto& loop : loops_) all.push_back(loop.get());
    return all;
  }

  /// Has each loop call `work(ShardLoop*, std::span<Item>)` for its share, by IndexOf. The others
  /// are handed theirs first, in pieces; the caller's own may then run inside the call. On each
  /// loop, askers take turns, and the items of one keep their order [node.loops-take-turns].
  template <typename Item, typename Work>
  void ShareOut(const void* asker, std::vector<std::vector<Item>> shares, const Work& work) const {
    ShareOut(asker, std::move(shares), work, [&work](std::span<Item>) { return work; });
  }
  /// The same, where another loop calls what `work_apart` returns for its share. That may change
  /// the items.
  template <typename Item, typename Work, typename WorkApart>
  void ShareOut(const void* asker, std::vector<std::vector<Item>> shares, const Work& work,
                const WorkApart& work_apart) const {
    std::optional<std::size_t> own;
    for (std::size_t i = 0; i < shares.size(); ++i) {
      if (shares[i].empty()) continue;
      ShardLoop* const loop = loops_[i].get();
      if (loop->loop()->on_thread()) {
        own = i;
        continue;
      }
      const auto share = std::make_shared<std::vector<Item>>(std::move(shares[i]));
      const auto its_work = work_apart(std::span<Item>(*share));
      for (std::span<Item> left(*share); !left.empty();) {
        const std::span<Item> piece = left.first(std::min(left.size(), kPieceItems));
        left = left.subspan(piece.size());
        loop->loop()->PostFor(asker, [loop, share, piece, its_work] { its_work(loop, piece); });
      }
    }
    if (own) work(loops_[*own].get(), std::span<Item>(shares[*own]));
  }

  /// Grows with each write to the log and each message of Raft.
  [[nodiscard]] std::uint64_t CountWork() const {
    std::uint64_t count = 0;
    for (const auto& loop : loops_) {
      count += loop->batching().log_writes + loop->batching().raft_messages;
    }
    return count;
  }

  [[nodiscard]] const replica::LivenessCells& cells() const { return *cells_; }
  [[nodiscard]] bool Has(ShardId shard) const { return shard.value() < cells_->size(); }
  [[nodiscard]] replica::LivenessCell& CellOf(ShardId shard) const {
    return (*cells_)[shard.value()];
  }
  /// How many there are without the meta group.
  [[nodiscard]] std::uint32_t shards() const {
    return cells_->size() == 0 ? 0 : static_cast<std::uint32_t>(cells_->size() - 1);
  }
  [[nodiscard]] ShardId meta_shard() const { return ShardId(shards()); }

 private:
  static constexpr std::size_t kPieceItems = 64;

  std::vector<std::unique_ptr<ShardLoop>> loops_;
  const std::unique_ptr<replica::LivenessCells> cells_ = std::make_unique<replica::LivenessCells>();
};

}  // namespace ringfort::node
