#include "server/disk_watch.h"

#include <glog/logging.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace ringfort::server {
namespace {

constexpr std::chrono::milliseconds kInterval{500};
/// Kept free, as bytes are: a flush makes a file for each shard.
constexpr std::uint64_t kReserveInodes = 4096;

}  // namespace

DiskWatch::DiskWatch(std::vector<std::string> dirs, std::uint64_t reserve_bytes, env::Loop* loop,
                     env::Executor* pool, Tell tell)
    : reserve_bytes_(reserve_bytes),
      tell_(std::move(tell)),
      looks_(kInterval, loop, pool, [this] { Look(); }) {
  for (std::string& dir : dirs) disks_.push_back({.dir = std::move(dir), .space = {}});
}

void DiskWatch::Start() {
  Look();
  looks_.Start();
}

void DiskWatch::Look() {
  for (Disk& disk : disks_) {
    struct statvfs found{};
    // A disk that cannot be asked has other troubles, which its reads and writes will show.
    if (::statvfs(disk.dir.c_str(), &found) != 0) continue;
    disk.space = {found.f_blocks * found.f_frsize, found.f_bavail * found.f_frsize};
    disk.by_bytes = storage::JudgeRoom(disk.space, reserve_bytes_, disk.by_bytes);
    // File systems that do not count inodes say 0, and never anything else.
    disk.counts_inodes = disk.counts_inodes || found.f_favail > 0;
    if (disk.counts_inodes) JudgeInodes({found.f_files, found.f_favail}, &disk);
    // What no file can be made for, nobody may take.
    if (disk.by_inodes > disk.by_bytes) disk.space.free_bytes = 0;
  }
  const auto worst =
      std::max_element(disks_.begin(), disks_.end(), [](const Disk& a, const Disk& b) {
        return std::pair(a.room(), b.space.free_bytes) < std::pair(b.room(), a.space.free_bytes);
      });
  tell_(worst->room(), worst->space, disks_.back().space);
}

void DiskWatch::JudgeInodes(const storage::DiskSpace& inodes, Disk* disk) {
  const storage::DiskRoom before = disk->by_inodes;
  disk->by_inodes = storage::JudgeRoom(inodes, kReserveInodes, before);
  if (disk->by_inodes <= before) return;
  LOG(WARNING) << "the disk of " << disk->dir << " has only " << inodes.free_bytes
               << " free inodes, and so counts as full (see df -i, and delete files there)";
}

}  // namespace ringfort::server
