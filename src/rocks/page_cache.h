// Lets RocksDB read blocks that the kernel has in memory, and no others (decision 0057).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include <rocksdb/file_system.h>

#include "ringfort/status.h"

namespace ringfort::rocks {

/// As long as it lives, RocksDB on this thread opens no table, and neither starts a read of the
/// disk nor waits for one. Such a read fails, and so does each after it. One at a time on a thread.
/// It ends early at a table that has to open (rocks/level0_guard.h).
class PageCacheOnly {
 public:
  /// The machine's files. Only a database on this file system, or on a wrapper of it, is held back.
  static std::shared_ptr<rocksdb::FileSystem> MakeFileSystem();
  /// Tries it on a file that is not empty; may wait for the disk. An error says why no read would
  /// succeed there.
  static Status Probe(const std::string& path);

  /// Its reads also fail beyond `bytes_max` together. A block counts as it is when unpacked.
  explicit PageCacheOnly(std::size_t bytes_max);
  ~PageCacheOnly();
  PageCacheOnly(const PageCacheOnly&) = delete;
  PageCacheOnly& operator=(const PageCacheOnly&) = delete;

  /// A read has failed. What RocksDB answers is then void: it passes over some failures.
  [[nodiscard]] bool missed() const { return missed_; }
  [[nodiscard]] std::size_t bytes_left() const { return bytes_left_; }

 private:
  class FileSystem;
  class Table;

  rocksdb::IOStatus Read(int fd, std::uint64_t offset, std::span<char> to, rocksdb::Slice* result);
  rocksdb::IOStatus Miss();

  std::size_t bytes_left_;
  bool missed_ = false;
};

}  // namespace ringfort::rocks
