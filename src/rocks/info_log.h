// RocksDB's own log, on a disk that may be full or stand still.
#pragma once

#include <condition_variable>
#include <cstdarg>
#include <cstddef>
#include <mutex>
#include <string>
#include <thread>

#include <rocksdb/env.h>

namespace ringfort::rocks {

/// Writes lines to DIR/LOG; a line that cannot be written is dropped. RocksDB 7.8.3's own logger
/// goes on after a failed write, and Debian's build, which has its assertions, aborts the process
/// there: the node ended some seconds after its disk was full. At its start, and when LOG is above
/// 16 MiB, LOG becomes LOG.old.
///
/// A thread of its own writes: RocksDB logs on a loop that begins a flush, and under locks that
/// loops take. Beyond 1 MiB that waits for it, lines are dropped. A crash may take the last
/// few with it. Thread-safe.
class InfoLog final : public rocksdb::Logger {
 public:
  explicit InfoLog(const std::string& dir);
  /// Writes what waits.
  ~InfoLog() override;

  using Logger::Logv;
  void Logv(const char* format, std::va_list arguments) override;

 private:
  /// Begins an empty LOG.
  void Begin();
  void WriteUntilStopped();

  const std::string path_;
  // Of the writer.
  int file_ = -1;
  std::size_t bytes_ = 0;

  std::mutex mutex_;
  std::condition_variable changed_;
  // Guarded by mutex_.
  std::string waiting_;
  bool stopping_ = false;

  std::thread writer_;
};

}  // namespace ringfort::rocks
