// A log in a directory of its own for one test, images of its files, and disks that fail.
#pragma once

#include <atomic>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "storage/log_store.h"
#include "wal/file.h"
#include "wal/wal.h"

namespace ringfort::wal {

/// The bytes of every file of a directory.
using Image = std::map<std::string, std::string>;
Image LoadImage(const std::string& dir);
/// Makes the directory hold just these files.
void StoreImage(const Image& image, const std::string& dir);
/// The name of the newest segment in it.
std::string LastSegment(const Image& image);

/// A temporary directory, removed at the end.
class ScratchDir {
 public:
  ScratchDir();
  ~ScratchDir();
  ScratchDir(const ScratchDir&) = delete;
  ScratchDir& operator=(const ScratchDir&) = delete;
  [[nodiscard]] std::string PathOf(const std::string& name) const {
    return (path_ / name).string();
  }

 private:
  std::filesystem::path path_;
};

/// Syncs nothing, so that tests which open a log thousands of times are quick.
class UnsyncedDisk : public Disk {
 public:
  int Fdatasync(int /*fd*/) override { return 0; }
  int Fsync(int /*fd*/) override { return 0; }
};

/// Fails or stalls when it is told to.
class FaultyDisk : public UnsyncedDisk {
 public:
  ssize_t Pread(int fd, char* bytes, std::size_t count, off_t offset) override;
  ssize_t Pwritev(int fd, std::span<const iovec> parts, off_t offset) override;
  int Fdatasync(int fd) override;
  int Fsync(int fd) override;
  int Renameat(int fd, const char* from, const char* to) override;
  std::uint64_t FreeBytes(int /*fd*/) override { return free_bytes; }
  std::uint64_t BootId() override { return boot; }

  std::atomic<std::uint64_t> boot{2};
  std::atomic<std::uint64_t> free_bytes{std::uint64_t{1} << 40};
  /// So many of the next reads end with EIO.
  std::atomic<int> failing_reads{0};
  /// errno of every write or sync from now on; 0 is none.
  std::atomic<int> write_error{0};
  std::atomic<int> sync_error{0};
  /// The same of every rename.
  std::atomic<int> rename_error{0};
  /// Only writes of at least so many bytes fail.
  std::atomic<std::size_t> failing_write_bytes_min{0};
  std::atomic<int> syncs{0};
  /// Of files and directories.
  std::atomic<std::chrono::milliseconds> sync_time{std::chrono::milliseconds(0)};
  /// Writes that have failed. Waiters are notified.
  std::atomic<int> failed_writes{0};
  std::atomic<bool> fails_directory_syncs{false};
  /// Waiters are notified.
  std::atomic<int> failed_directory_syncs{0};
  /// A write of the directory has failed. As in Linux, each descriptor hears of that once.
  std::atomic<bool> has_lost_names{false};

  /// Syncs wait until Release, and the caller until one of them does.
  void Stall();
  void AwaitStalled();
  void Release();

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool stalling_ = false;
  int waiting_ = 0;
  std::set<int> told_of_lost_names_;
};

inline constexpr Incarnation kIncarnation{0x1111, 0x2222};

/// Options for a small log of kIncarnation.
Options SmallLog(const std::string& dir, Disk* disk);

raft::Entry MakeEntry(std::uint64_t term, std::uint64_t index, std::size_t bytes);
storage::LogUpdate OneEntry(ShardId shard, std::uint64_t term, std::uint64_t index,
                            std::size_t bytes);
/// Appends and waits for the outcome.
Status AppendAndWait(Wal& wal, std::vector<storage::LogUpdate> updates);

}  // namespace ringfort::wal
