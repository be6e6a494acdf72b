// What the loops of a node know, brought together on its control loop.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "env/loop.h"
#include "node/shard_loop.h"

namespace ringfort::node {

/// Calls `look(loop, found, done)` with each of the loops, on it, all at the same time. Once each
/// has filled its `found` and called `done`, calls `then` on `control`, with all of them in the
/// order of the loops. A loop that hangs holds up `then`, and no other loop.
template <typename Found>
void GatherAsync(env::Loop* control, const std::vector<ShardLoop*>& loops,
                 std::function<void(ShardLoop&, Found*, env::Task)> look,
                 std::function<void(std::vector<Found>)> then) {
  struct All {
    std::vector<Found> found;
    std::size_t missing;
    std::function<void(std::vector<Found>)> then;
  };
  auto all =
      std::make_shared<All>(All{std::vector<Found>(loops.size()), loops.size(), std::move(then)});
  const auto done = [control, all] {
    control->Post([all] {
      if (--all->missing == 0) all->then(std::move(all->found));
    });
  };
  for (std::size_t i = 0; i < loops.size(); ++i) {
    loops[i]->loop()->Post(
        [look, loop = loops[i], found = &all->found[i], done] { look(*loop, found, done); });
  }
}

/// The same where `look` returns what it has found.
template <typename Found>
void Gather(env::Loop* control, const std::vector<ShardLoop*>& loops,
            std::function<Found(ShardLoop&)> look, std::function<void(std::vector<Found>)> then) {
  GatherAsync<Found>(
      control, loops,
      [look = std::move(look)](ShardLoop& loop, Found* found, env::Task done) {
        *found = look(loop);
        done();
      },
      std::move(then));
}

/// The same where `add` is called with each replica, as by ShardLoop::ForEachInSlices.
template <typename Found>
void GatherReplicas(env::Loop* control, const std::vector<ShardLoop*>& loops,
                    std::function<void(ShardLoop&, replica::Replica&, Found*)> add,
                    std::function<void(std::vector<Found>)> then) {
  GatherAsync<Found>(
      control, loops,
      [add = std::move(add)](ShardLoop& loop, Found* found, env::Task done) {
        loop.ForEachInSlices(
            [add, &loop, found](replica::Replica& replica) { add(loop, replica, found); },
            std::move(done));
      },
      std::move(then));
}

/// The lists of all loops as one.
template <typename Item>
std::vector<Item> Joined(std::vector<std::vector<Item>> found) {
  std::vector<Item> all;
  for (std::vector<Item>& items : found) std::ranges::move(items, std::back_inserter(all));
  return all;
}

}  // namespace ringfort::node
