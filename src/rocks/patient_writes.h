// A file system on which a write to a full disk waits for room.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include <rocksdb/file_system.h>

#include "ringfort/status.h"

namespace ringfort::rocks {

/// What is left free for the files of others: the node's identity and the log's notes.
inline constexpr std::uint64_t kLeftFreeBytes = std::uint64_t{1} << 20;

/// Who hears of writes that RocksDB cannot have.
struct WriteFailureHooks {
  /// A write failed. Must not return: Debian's RocksDB is built with its assertions, and one of
  /// them aborts the process that goes on after a failed write. Empty, as in tests: RocksDB gets
  /// the error.
  std::function<void(const Status&)> on_failed;
  /// The store is to be closed while a write waits for room, which cannot be undone. Must not
  /// return. Empty: no write waits, a full disk is an error.
  std::function<void()> on_closed_while_full;
  /// A write waits for room: one line. Again for each write that does. May be empty.
  std::function<void(const std::string& line)> on_waiting;
};

/// RocksDB 7.8.3 has no way back from a write that failed: a flush or compaction on a full disk
/// would end the node, and so would each start until there is room. So no write is made without
/// room: those of an open store wait for it, on RocksDB's own threads and on those that asked for a
/// flush, while reads go on. Thread-safe.
class PatientWrites : public rocksdb::FileSystemWrapper {
 public:
  /// Watches the files directly in `dir`, where the store lies.
  PatientWrites(const std::shared_ptr<rocksdb::FileSystem>& base, std::string dir,
                WriteFailureHooks hooks);

  /// The store is open: from now on writes wait.
  void BeginToWait() { phase_ = Phase::kOpen; }
  /// The store is to be closed: nobody waits any more.
  void EndWaiting() { phase_ = Phase::kClosing; }
  /// Waits as a small write would.
  void WaitForRoom();
  /// Whether a write waits for room now.
  [[nodiscard]] bool IsWaiting() const { return waiting_ > 0; }

  [[nodiscard]] const char* Name() const override { return "ringfort.PatientWrites"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to,
                               const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override;

 private:
  class File;
  enum class Phase : std::uint8_t { kOpening, kOpen, kClosing };

  /// Makes `write` once there is room for `bytes`.
  rocksdb::IOStatus Write(const std::string& path, std::uint64_t bytes,
                          const std::function<rocksdb::IOStatus()>& write);
  /// Makes the call again and again while it finds no room.
  rocksdb::IOStatus Repeat(const std::string& path, const std::function<rocksdb::IOStatus()>& call);
  /// False where waiting is no help. The write has waited before, or not.
  bool AwaitRoom(const std::string& path, bool again);
  /// Tells of a failed write.
  rocksdb::IOStatus Judge(const std::string& path, rocksdb::IOStatus status) const;

  const std::string dir_;
  const WriteFailureHooks hooks_;
  std::atomic<Phase> phase_{Phase::kOpening};
  /// How many writes wait for room.
  std::atomic<int> waiting_{0};
};

/// What an ordinary user may still take on the disk of `dir`; all there could be where the disk
/// does not say.
std::uint64_t FreeBytes(const std::string& dir);

}  // namespace ringfort::rocks
