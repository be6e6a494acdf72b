// Looks at the room on the disks of a node, again and again, and tells the node.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "env/loop.h"
#include "server/chore.h"
#include "storage/disk_room.h"

namespace ringfort::server {

/// Destroyed after its loop and its pool have stopped.
class DiskWatch {
 public:
  /// Called on the pool after each look, with the worst of the disks, and with the data's.
  using Tell = std::function<void(storage::DiskRoom room, const storage::DiskSpace& worst,
                                  const storage::DiskSpace& of_data)>;

  /// `dirs` may lie on different file systems. The last one holds the data.
  DiskWatch(std::vector<std::string> dirs, std::uint64_t reserve_bytes, env::Loop* loop,
            env::Executor* pool, Tell tell);

  /// Looks once, here and now, and from then on every half second on the pool: a look at a disk
  /// that hangs takes as long as it takes. Once.
  void Start();

 private:
  /// The room of one of the directories, as it was judged last.
  struct Disk {
    std::string dir;
    storage::DiskRoom by_bytes = storage::DiskRoom::kEnough;
    storage::DiskRoom by_inodes = storage::DiskRoom::kEnough;
    storage::DiskSpace space;
    bool counts_inodes = false;

    [[nodiscard]] storage::DiskRoom room() const { return std::max(by_bytes, by_inodes); }
  };

  void Look();
  /// `inodes` counts those in place of bytes.
  static void JudgeInodes(const storage::DiskSpace& inodes, Disk* disk);

  const std::uint64_t reserve_bytes_;
  const Tell tell_;
  /// One look at a time.
  std::vector<Disk> disks_;
  Chore looks_;
};

}  // namespace ringfort::server
