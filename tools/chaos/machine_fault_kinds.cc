// Disks that are slow, full or broken, and clocks that go wrong.
#include <cerrno>
#include <chrono>
#include <thread>

#include "tools/chaos/faults.h"

namespace ringfort::chaos {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

Status SlowDisk(Arena& arena) {
  const std::uint32_t node = arena.BusiestNode();
  const auto longer = milliseconds(5 + arena.random().Below(200));
  arena.Say(NodeName(node) + ", " + std::to_string(longer.count()) + " ms a sync");
  arena.own_nodes().machine(node).SlowSyncs(longer);
  arena.Hold(seconds(2), seconds(8));
  arena.own_nodes().machine(node).MendDisk();
  return Status::Ok();
}

Status StalledDisk(Arena& arena) {
  const std::uint32_t node = arena.BusiestNode();
  arena.Say(NodeName(node));
  arena.own_nodes().machine(node).StallSyncs(arena.random().OneIn(3) ? "data/" : "log/");
  arena.Hold(milliseconds(500), seconds(8));
  arena.own_nodes().machine(node).MendDisk();
  return Status::Ok();
}

Status FullDisk(Arena& arena) {
  const std::uint32_t node = arena.AnyNode();
  arena.Say(NodeName(node));
  arena.own_nodes().machine(node).FillDisk();
  arena.Hold(seconds(2), seconds(8));
  arena.own_nodes().machine(node).MendDisk();
  return Status::Ok();
}

// A node ends by a sync that fails: what is on the disk then is not known.
Status FailedSync(Arena& arena) {
  const std::uint32_t node = arena.BusiestNode();
  arena.Say(NodeName(node));
  arena.own_nodes().machine(node).FailSyncs("log/", EIO);
  std::optional<int> code;
  for (int looks = 0; looks < 100 && !code; ++looks) {
    std::this_thread::sleep_for(milliseconds(100));  // Also when the run is to end.
    code = arena.nodes().EndedByItself(node);
  }
  arena.own_nodes().machine(node).MendDisk();
  arena.nodes().Start(node);
  if (code == 1) return Status::Ok();
  return {Code::kInternal,
          NodeName(node) + (code ? " ended with " + std::to_string(*code) +
                                       " after a failed sync: " + arena.nodes().LastLine(node)
                                 : " goes on after a sync of its log that failed")};
}

// Half of the time all nodes at once: then only what is on the disks is left.
std::vector<std::uint32_t> SomeOrAll(Arena& arena) {
  const std::uint32_t count = arena.nodes().count();
  const std::vector<std::uint32_t> nodes = arena.AnyNodes(
      arena.random().OneIn(2) ? count
                              : 1 + static_cast<std::uint32_t>(arena.random().Below(count)));
  arena.Say(std::to_string(nodes.size()) + " of " + std::to_string(count) + " nodes");
  return nodes;
}

Status LostWrites(Arena& arena) {
  const std::vector<std::uint32_t> nodes = SomeOrAll(arena);
  for (const std::uint32_t node : nodes) {
    arena.own_nodes().machine(node).HoldWrites();
    // Slow syncs leave more to lose; of others, what a node has promised may rest on them.
    arena.own_nodes().machine(node).SlowSyncs(milliseconds(arena.random().Below(80)));
  }
  arena.Hold(milliseconds(200), seconds(3));
  // All at the same moment: to end a process takes a while.
  for (const std::uint32_t node : nodes) arena.nodes().Freeze(node);
  for (const std::uint32_t node : nodes) arena.nodes().Kill(node);
  for (const std::uint32_t node : nodes) arena.own_nodes().machine(node).MendDisk();
  arena.Hold(milliseconds(0), seconds(2));
  for (const std::uint32_t node : nodes) arena.nodes().Start(node);
  return Status::Ok();
}

Status PowerLoss(Arena& arena) {
  const std::vector<std::uint32_t> nodes = SomeOrAll(arena);
  const Status cut = arena.own_nodes().CutPower(nodes);
  arena.Hold(milliseconds(0), seconds(2));
  const Status restored = arena.own_nodes().RestorePower(nodes);
  for (const std::uint32_t node : nodes) arena.nodes().Start(node);
  return cut.ok() ? restored : cut;
}

Status JumpingClock(Arena& arena) {
  const std::uint32_t node = arena.AnyNode();
  static constexpr std::int64_t kSeconds[] = {-31'536'000, -3600, -5, 5, 3600, 31'536'000};
  const std::int64_t ahead = kSeconds[arena.random().Below(std::size(kSeconds))];
  arena.Say(NodeName(node) + ", wall clock by " + std::to_string(ahead) + " s");
  arena.own_nodes().machine(node).SetWallClock(seconds(ahead));
  arena.Hold(seconds(1), seconds(6));
  arena.own_nodes().machine(node).SetWallClock(seconds(0));
  return Status::Ok();
}

// First one way and then back for as long: waits for an absolute time know nothing of the fault, so
// the clock must not get far ahead.
Status DriftingClock(Arena& arena) {
  const std::uint32_t node = arena.BusiestNode();
  const std::int64_t per_million = arena.random().OneIn(2) ? 9'000 : -9'000;
  arena.Say(NodeName(node) + ", monotonic clock by " + std::to_string(per_million / 100) +
            " / 10,000");
  const auto half = milliseconds(1000 + arena.random().Below(4000));
  arena.own_nodes().machine(node).SetDrift(per_million);
  arena.Hold(half, half);
  arena.own_nodes().machine(node).SetDrift(-per_million);
  arena.Hold(half, half);
  arena.own_nodes().machine(node).SetDrift(0);
  return Status::Ok();
}

}  // namespace

std::vector<Fault> MachineFaultKinds() {
  const auto disk = FaultClass::kDisk;
  const auto clock = FaultClass::kClock;
  const auto power = FaultClass::kPower;
  return {
      {"slow-disk", "syncs of a node take up to 200 ms longer", disk, 1, SlowDisk},
      {"stalled-disk", "syncs of a node do not end for up to 8 s", disk, 1, StalledDisk},
      // Three nodes: without room on a majority, a shard's time stands still, and entries end late.
      {"full-disk", "a node's disk has no room", disk, 3, FullDisk},
      {"failed-sync", "a sync of a node's log fails", disk, 1, FailedSync},
      {"lost-writes", "nodes are killed, and what they had not synced is lost", disk, 1,
       LostWrites},
      {"power-loss", "nodes lose power, and what their disks had not synced", power, 1, PowerLoss},
      // Three nodes: fewer cannot outvote the wrong clock.
      {"clock-jump", "a wall clock jumps by seconds, an hour or a year", clock, 3, JumpingClock},
      {"clock-drift", "a monotonic clock goes 0.9 % faster or slower", clock, 1, DriftingClock},
  };
}

}  // namespace ringfort::chaos
