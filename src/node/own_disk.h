// The room on a node's own disks.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "storage/disk_room.h"

namespace ringfort::node {

/// Thread-safe.
class OwnDisk {
 public:
  /// Returns a line for the operator where something has changed for clients, else nothing.
  std::string Set(storage::DiskRoom room, std::uint64_t free_bytes, std::uint64_t reserve_bytes,
                  std::uint64_t spare_bytes) {
    spare_bytes_ = spare_bytes;
    free_bytes_ = free_bytes;
    reserve_bytes_ = reserve_bytes;
    if (room_.exchange(room) == room) return "";
    const std::string free = " (" + std::to_string(free_bytes >> 20) + " MiB are free)";
    switch (room) {
      case storage::DiskRoom::kEnough: return "the disk has room again" + free;
      case storage::DiskRoom::kFull:
        return "the disk is full: puts are refused until there is room" + free;
      case storage::DiskRoom::kExhausted: break;
    }
    return "the disk is exhausted: nothing is written until there is room" + free;
  }

  [[nodiscard]] storage::DiskRoom room() const { return room_; }
  [[nodiscard]] std::uint64_t free_bytes() const { return free_bytes_; }
  /// With less than this free, puts are refused.
  [[nodiscard]] std::uint64_t reserve_bytes() const { return reserve_bytes_; }
  /// What new copies may take. It is of the data's disk, which need not be the fullest.
  [[nodiscard]] std::uint64_t spare_bytes() const { return spare_bytes_; }

 private:
  std::atomic<storage::DiskRoom> room_{storage::DiskRoom::kEnough};
  std::atomic<std::uint64_t> free_bytes_{0};
  std::atomic<std::uint64_t> reserve_bytes_{0};
  std::atomic<std::uint64_t> spare_bytes_{0};
};

}  // namespace ringfort::node
