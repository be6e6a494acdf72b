// A file system whose changes may stall, find no room, or be cut off by a loss of power.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <rocksdb/file_system.h>

#include "base/random.h"

namespace ringfort::rocks {

/// Tables are read as ever. Thread-safe.
class StallingDisk final : public rocksdb::FileSystemWrapper {
 public:
  enum class State : std::uint8_t {
    kWorks,
    /// Whatever changes a file or a directory waits, and so does a look into a directory.
    kStalls,
    /// No file is made, and none grows.
    kFull,
  };

  explicit StallingDisk(const std::shared_ptr<rocksdb::FileSystem>& base)
      : FileSystemWrapper(base) {}

  /// It holds once so many more calls have passed.
  void Set(State state, std::uint64_t calls_before = 0);

  /// Copies the files of `dir` to `image` as a loss of power may leave them now: each ends anywhere
  /// behind what was synced. Changes of names are all kept.
  void CutPower(const std::string& dir, const std::string& image, Random& random);

  [[nodiscard]] const char* Name() const override { return "StallingDisk"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* directory,
                                 rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus CreateDirIfMissing(const std::string& path, const rocksdb::IOOptions& options,
                                       rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to,
                               const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus GetChildren(const std::string& dir, const rocksdb::IOOptions& options,
                                std::vector<std::string>* names,
                                rocksdb::IODebugContext* context) override;

 private:
  class File;
  class Directory;
  enum class Room : std::uint8_t { kNone, kNeeded };

  /// Makes `call` with the mutex, once the disk does not stall.
  rocksdb::IOStatus Pass(Room room, const std::function<rocksdb::IOStatus()>& call);

  std::mutex mutex_;
  std::condition_variable changed_;
  State state_ = State::kWorks;
  std::uint64_t calls_before_ = 0;
  /// Of the files that were made here.
  std::map<std::string, std::uint64_t> synced_bytes_;
};

}  // namespace ringfort::rocks
