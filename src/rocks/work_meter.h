// Counts what RocksDB's compactions write to its files.
#pragma once

#include <atomic>
#include <cstdint>

#include <rocksdb/listener.h>

namespace ringfort::rocks {

/// Since the store was opened. Thread-safe.
class WorkMeter final : public rocksdb::EventListener {
 public:
  [[nodiscard]] std::uint64_t compacted_bytes() const { return compacted_bytes_; }

  void OnCompactionCompleted(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& info) override {
    compacted_bytes_ += info.stats.total_output_bytes;
  }

 private:
  std::atomic<std::uint64_t> compacted_bytes_{0};
};

}  // namespace ringfort::rocks
