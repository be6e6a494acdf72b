// How far the running flush has come. Writes that lack memory keep its pace (decision 0091).
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <thread>

#include <rocksdb/listener.h>

namespace ringfort::rocks {

/// One flush runs at a time, on one thread. It takes all memtables of its column family that wait.
/// A store that closes runs more, but applies nothing. Thread-safe.
class FlushProgress final : public rocksdb::EventListener {
 public:
  /// A memtable of about so many bytes is about to wait for its flush; below 0: it does not, after
  /// all.
  void Expect(std::uint32_t family, std::int64_t bytes);
  /// Of a replica that is closed.
  void Forget(std::uint32_t family);
  void OnFlushBegin(rocksdb::DB* db, const rocksdb::FlushJobInfo& info) override;

  /// This thread uses the disk for so many bytes. Those of other threads than the flush's do not
  /// count.
  void Count(std::uint64_t bytes) {
    if (flusher_ != std::this_thread::get_id()) return;
    written_bytes_ += bytes;
    total_bytes_ += bytes;
  }

  /// Of all flushes so far, and of the running one.
  [[nodiscard]] std::uint64_t total_bytes() const { return total_bytes_; }
  /// The part of `bytes` that the last flush has earned, also after its end: one for each that it
  /// wrote. A larger flush earns them more slowly, the last one at its end.
  [[nodiscard]] std::uint64_t EarnedOf(std::uint64_t bytes) const;

 private:
  std::atomic<std::thread::id> flusher_;
  std::atomic<std::uint64_t> total_bytes_{0};
  std::atomic<std::uint64_t> written_bytes_{0};
  std::atomic<std::uint64_t> expected_bytes_{0};
  std::mutex mutex_;
  /// By column family. Guarded by mutex_.
  std::map<std::uint32_t, std::int64_t> waiting_bytes_;
};

}  // namespace ringfort::rocks
