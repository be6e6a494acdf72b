#include "rocks/read_watch.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/check.h"
#include "rocks/level0_guard.h"

namespace ringfort::rocks {
namespace {

/// Null: this thread has none. RocksDB hands its cache nothing that belongs to the read.
ReadWatch*& WatchOfThread() {
  thread_local ReadWatch* watch = nullptr;
  return watch;
}

}  // namespace

class ReadWatch::BlockCache final : public rocksdb::Cache {
 public:
  explicit BlockCache(std::shared_ptr<Cache> cache) : cache_(std::move(cache)) {}

  // Their other forms call those below.
  using Cache::Insert;
  using Cache::Lookup;
  using Cache::Release;

  Handle* Lookup(const rocksdb::Slice& key, rocksdb::Statistics* statistics) override {
    Handle* const found = cache_->Lookup(key, statistics);
    if (found == nullptr && WatchOfThread() != nullptr) ++WatchOfThread()->missing_;
    return found;
  }
  rocksdb::Status Insert(const rocksdb::Slice& key, void* value, std::size_t charge,
                         DeleterFn deleter, Handle** handle, Priority priority) override {
    rocksdb::Status status = cache_->Insert(key, value, charge, deleter, handle, priority);
    ReadWatch* const watch = WatchOfThread();
    if (watch == nullptr || !status.ok()) return status;
    --watch->missing_;
    if (!watch->keeps_blocks_) cache_->Erase(key);
    return status;
  }

  // The rest is handed on.
  const char* Name() const override { return cache_->Name(); }
  bool Ref(Handle* handle) override { return cache_->Ref(handle); }
  bool Release(Handle* handle, bool erase) override { return cache_->Release(handle, erase); }
  void* Value(Handle* handle) override { return cache_->Value(handle); }
  void Erase(const rocksdb::Slice& key) override { cache_->Erase(key); }
  void EraseUnRefEntries() override { cache_->EraseUnRefEntries(); }
  std::uint64_t NewId() override { return cache_->NewId(); }
  void SetCapacity(std::size_t bytes) override { cache_->SetCapacity(bytes); }
  void SetStrictCapacityLimit(bool strict) override { cache_->SetStrictCapacityLimit(strict); }
  bool HasStrictCapacityLimit() const override { return cache_->HasStrictCapacityLimit(); }
  std::size_t GetCapacity() const override { return cache_->GetCapacity(); }
  std::size_t GetUsage() const override { return cache_->GetUsage(); }
  std::size_t GetUsage(Handle* handle) const override { return cache_->GetUsage(handle); }
  std::size_t GetPinnedUsage() const override { return cache_->GetPinnedUsage(); }
  std::size_t GetCharge(Handle* handle) const override { return cache_->GetCharge(handle); }
  DeleterFn GetDeleter(Handle* handle) const override { return cache_->GetDeleter(handle); }
  void ApplyToAllEntries(
      const std::function<void(const rocksdb::Slice&, void*, std::size_t, DeleterFn)>& visit,
      const ApplyToAllEntriesOptions& options) override {
    cache_->ApplyToAllEntries(visit, options);
  }

 private:
  const std::shared_ptr<Cache> cache_;
};

class ReadWatch::Statistics final : public rocksdb::Statistics {
 public:
  Statistics() { set_stats_level(rocksdb::StatsLevel::kExceptHistogramOrTimers); }

  void recordTick(std::uint32_t ticker, std::uint64_t /*count*/) override {
    if (ticker != rocksdb::NO_FILE_ERRORS || WatchOfThread() == nullptr) return;
    RF_CHECK(!Level0Guard::MustOpen())
        << "a table that was just written does not open (check the disk, and start the node again)";
    ++WatchOfThread()->missing_;
  }

  // Nothing is kept.
  std::uint64_t getTickerCount(std::uint32_t /*ticker*/) const override { return 0; }
  std::uint64_t getAndResetTickerCount(std::uint32_t /*ticker*/) override { return 0; }
  void setTickerCount(std::uint32_t /*ticker*/, std::uint64_t /*count*/) override {}
  bool HistEnabledForType(std::uint32_t /*type*/) const override { return false; }
  void recordInHistogram(std::uint32_t /*type*/, std::uint64_t /*value*/) override {}
  void histogramData(std::uint32_t /*type*/, rocksdb::HistogramData* data) const override {
    *data = {};
  }
};

std::shared_ptr<rocksdb::Cache> ReadWatch::MakeBlockCache(std::shared_ptr<rocksdb::Cache> cache) {
  return std::make_shared<BlockCache>(std::move(cache));
}

std::shared_ptr<rocksdb::Statistics> ReadWatch::MakeStatistics() {
  return std::make_shared<Statistics>();
}

ReadWatch::ReadWatch(bool keeps_blocks) : keeps_blocks_(keeps_blocks) {
  WatchOfThread() = this;
}

ReadWatch::~ReadWatch() {
  WatchOfThread() = nullptr;
}

}  // namespace ringfort::rocks
