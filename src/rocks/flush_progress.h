// How far the running flush has come. Writes that lack memory keep its pace (decision 0091).
#pragma once

#include <atomic>
#include <cstdint>
#include <thread>

#include <rocksdb/listener.h>

namespace ringfort::rocks {

/// One flush runs at a time, on one thread. Thread-safe.
class FlushProgress final : public rocksdb::EventListener {
 public:
  void OnFlushBegin(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& /*info*/) override {
    bytes_ = 0;
    flusher_ = std::this_thread::get_id();
  }

  /// This thread uses the disk for so many bytes. Those of other threads than the flush's do not
  /// count.
  void Count(std::uint64_t bytes) {
    if (flusher_ == std::this_thread::get_id()) bytes_ += bytes;
  }

  /// Of the flush that began last, also after its end.
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  std::atomic<std::thread::id> flusher_;
  std::atomic<std::uint64_t> bytes_{0};
};

}  // namespace ringfort::rocks
