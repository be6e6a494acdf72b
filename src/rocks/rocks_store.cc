// The column families of an open store: made, opened, maintained, and dropped.
#include "rocks/rocks_store.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/check.h"
#include "rocks/family_name.h"
#include "rocks/rocks_status.h"

namespace ringfort::rocks {

std::vector<storage::ShardStore::Name> RocksStore::List() const {
  const std::lock_guard lock(mutex_);
  std::vector<Name> names;
  names.reserve(families_.size());
  for (const auto& [name, family] : families_) names.push_back(name);
  return names;
}

rocksdb::Status RocksStore::ChangeFamilies(const std::function<rocksdb::Status()>& change) {
  const WriteGate::Closed closed(&gate_);
  return change();
}

void RocksStore::Register(Name name, rocksdb::ColumnFamilyHandle* handle) {
  families_[name].handle = handle;
  budgets_.filters->Add(db_.get(), handle);
  const std::lock_guard lock(handles_mutex_);
  handles_[name] = handle;
}

void RocksStore::Unregister(Name name, rocksdb::ColumnFamilyHandle* handle) {
  budgets_.filters->Remove(handle);
  const std::lock_guard lock(handles_mutex_);
  handles_.erase(name);
}

Status RocksStore::Create(const std::vector<Name>& names) {
  budgets_.writes->WaitForRoom();
  const std::lock_guard lock(mutex_);
  std::vector<Name> missing;
  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
  for (const Name& name : names) {
    // An entry at once, so that a name given twice is made once.
    if (!families_.try_emplace(name).second) continue;
    missing.push_back(name);
    descriptors.emplace_back(FamilyName(name), budgets_.OptionsOf(name.shard));
  }
  if (missing.empty()) return {};
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  const rocksdb::Status created =
      ChangeFamilies([&] { return db_->CreateColumnFamilies(descriptors, &handles); });
  for (std::size_t i = 0; i < missing.size(); ++i) {
    if (i < handles.size()) {
      Register(missing[i], handles[i]);
    } else {
      families_.erase(missing[i]);
    }
  }
  if (created.ok()) return {};
  const Status error = FinalStatus(created, "create " + descriptors.front().name);
  errors_->Record(error);
  return error;
}

Result<std::shared_ptr<storage::ShardData>> RocksStore::Open(Name name) {
  Result<std::shared_ptr<RocksShard>> shard = OpenShard(name);
  if (!shard.ok()) return shard.status();
  return std::shared_ptr<storage::ShardData>(*std::move(shard));
}

Result<std::shared_ptr<RocksShard>> RocksStore::OpenShard(Name name) {
  std::unique_lock lock(mutex_);
  family_released_.wait(lock, [&] { return !opening_.contains(name); });
  const auto found = families_.find(name);
  if (found == families_.end()) {
    return Status(Code::kNotFound, "there is no " + FamilyName(name) + " in " + options_.dir);
  }
  Family& family = found->second;
  if (std::shared_ptr<RocksShard> open = family.open.lock()) return open;
  if (family.shard == nullptr) {
    const Status damage = family.damage;
    opening_.insert(name);
    lock.unlock();  // It reads tables, and a start opens many maps side by side.
    Result<std::unique_ptr<RocksShard>> shard =
        RocksShard::Open({.db = db_.get(),
                          .family = family.handle,
                          .flushes = budgets_.flushes.get(),
                          .progress = budgets_.progress.get(),
                          .writes = budgets_.writes.get(),
                          .gate = &gate_,
                          .writer = &writer_,
                          .scans = &waiting_scans_,
                          .drainer = &drainer_,
                          .replay = replay_.get(),
                          .cache = budgets_.cache,
                          .errors = errors_.get(),
                          .marks = marks_.get(),
                          .tombstones_skipped = &tombstones_skipped_,
                          .page_cache_reads = page_cache_reads_.ok(),
                          .damage = damage});
    lock.lock();
    opening_.erase(name);
    family_released_.notify_all();
    if (!shard.ok()) return shard.status();
    family.shard = *std::move(shard);
    const auto room_bytes = [this] {
      PaceRemovals();  // Its usual caller is the one that runs the reclaimer.
      return BytesForMerges();
    };
    family.reclaimer = std::make_unique<Reclaimer>(
        Reclaimer::Place{.db = db_.get(),
                         .shard = family.shard.get(),
                         .budgets = &budgets_,
                         .gate = &gate_,
                         .marks = marks_.get(),
                         .room_bytes = room_bytes,
                         .is_over = [this] { return closing_ || reclaim_unwanted_; }});
  }
  // Counts who has it open.
  const std::shared_ptr<RocksShard> open(family.shard.get(), [](RocksShard*) {});
  family.open = open;
  return open;
}

void RocksStore::EndWaiting() {
  if (closing_.exchange(true)) return;
  writer_.GiveUpAt(BatchWriter::Clock::now() + options_.flush_on_close_for);
  replay_->ExpectWithin({});
  budgets_.writes->EndWaiting();
}

storage::DiskSpace RocksStore::Space() const {
  std::error_code unknown;  // Then all is free: the writes will show what is wrong with the disk.
  const std::filesystem::space_info found = std::filesystem::space(options_.dir, unknown);
  return {found.capacity, found.available};
}

// Below half of the reserve the node takes no deletes, and only what is small may still help.
std::uint64_t RocksStore::BytesForMerges() const {
  const storage::DiskSpace space = Space();
  const std::uint64_t free = space.free_bytes;
  const std::uint64_t kept = storage::ReserveOf(space, options_.disk_reserve_bytes) / 2;
  return std::clamp(free - std::min(free, kept), free / 16, free / 2);
}

void RocksStore::Reclaim(storage::DiskRoom room, const std::function<void()>& between) {
  std::uint64_t expired = 0;
  for (const Name name : List()) {
    if (closing_) return;
    Maintain(name, [&](const Family& family) { expired += family.reclaimer->Run(room); });
    between();
  }
  expired_entries_ = expired;
}

int RocksStore::FitBaseLevels() {
  // For each, RocksDB copies the options of all column families while no write passes.
  constexpr int kChangesMax = 4;
  int changes = 0;
  while (changes < kChangesMax && !closing_ && !replay_->IsUnderWay() && health().ok() &&
         !budgets_.writes->IsWaiting() && !IsWriteStopped()) {
    const std::optional<FlushSizes::Sample> sample = flush_sizes_->Take();
    if (!sample) break;
    Maintain(sample->name, [&](const Family& family) {
      if (FitBaseLevel(*family.shard, sample->mean_bytes)) ++changes;
    });
  }
  return changes;
}

bool RocksStore::FitBaseLevel(const RocksShard& shard, std::uint64_t flush_bytes) {
  const std::optional<std::uint64_t> better =
      BetterBaseBytes({.base_bytes = db_->GetOptions(shard.family()).max_bytes_for_level_base,
                       .flush_bytes = flush_bytes,
                       .data_bytes = shard.size_bytes()});
  if (!better) return false;
  const rocksdb::Status changed = SetBaseBytes(db_.get(), &gate_, shard.family(), *better);
  if (!changed.ok()) errors_->Record(FinalStatus(changed, "alter " + shard.family()->GetName()));
  return changed.ok();
}

void RocksStore::Maintain(Name name, const std::function<void(const Family&)>& work) {
  std::unique_lock lock(mutex_);
  const auto found = families_.find(name);
  if (found == families_.end() || found->second.shard == nullptr) return;
  // Damaged files are left as they are.
  if (!found->second.damage.ok() || !marks_->Met(FamilyName(name)).ok()) return;
  maintained_ = name;
  reclaim_unwanted_ = false;
  lock.unlock();
  work(found->second);
  lock.lock();
  maintained_.reset();
  family_released_.notify_all();
}

Status RocksStore::Drop(Name name) {
  budgets_.writes->WaitForRoom();
  std::unique_lock lock(mutex_);
  if (maintained_ == name) reclaim_unwanted_ = true;
  family_released_.wait(lock, [&] { return maintained_ != name && !opening_.contains(name); });
  const auto found = families_.find(name);
  if (found == families_.end()) {
    return {Code::kNotFound,
            "there is no " + FamilyName(name) + " in " + options_.dir + " (nothing to drop)"};
  }
  RF_CHECK(found->second.open.expired()) << FamilyName(name) << " is still open";
  found->second.reclaimer.reset();
  found->second.shard.reset();  // Nothing is flushed any more.
  rocksdb::ColumnFamilyHandle* const handle = found->second.handle;
  Unregister(name, handle);
  const rocksdb::Status dropped = ChangeFamilies([&] { return db_->DropColumnFamily(handle); });
  if (!dropped.ok()) {
    const Status error = FinalStatus(dropped, "drop " + FamilyName(name));
    errors_->Record(error);
    return error;
  }
  families_.erase(found);
  flush_sizes_->Forget(name);
  marks_->Remove(FamilyName(name));
  lock.unlock();
  dropped_->Add(handle);
  FinishDrops();
  return {};
}

Status RocksStore::MarkDamaged(Name name, const Status& damage) {
  std::unique_lock lock(mutex_);
  const auto found = families_.find(name);
  if (found == families_.end()) {
    return {Code::kNotFound,
            "there is no " + FamilyName(name) + " in " + options_.dir + " (nothing to mark)"};
  }
  found->second.damage = damage;
  if (maintained_ == name) reclaim_unwanted_ = true;
  const bool is_marked = marks_->Add(FamilyName(name), damage.message());
  // In RocksDB 7 a flush goes by the options that it began with (its pull request 13294). It might
  // stop all writes for a compaction that never comes. What is open is not dropped meanwhile.
  if (const std::shared_ptr<RocksShard> open = found->second.open.lock()) {
    lock.unlock();
    open->AwaitFlushesWhileThereIsRoom();
    budgets_.writes->WaitForRoom();
    lock.lock();
  }
  // The files are to stay as they are: a compaction would meet the damage, and stop the node.
  const rocksdb::Status kept = ChangeFamilies([&] {
    return db_->SetOptions(found->second.handle, {{"disable_auto_compactions", "true"}});
  });
  if (is_marked && kept.ok()) return {};
  return {Code::kIoError, "cannot mark " + FamilyName(name) + " as damaged in " + options_.dir +
                              " (check the disk)"};
}

void RocksStore::MarkFailedCompactions() {
  if (!marks_->any_met()) return;
  const auto is_left_to_us = [this](Name name) {
    const std::lock_guard lock(mutex_);
    const auto found = families_.find(name);
    return found != families_.end() && found->second.damage.ok() && found->second.open.expired();
  };
  for (const Name name : List()) {
    if (closing_ || budgets_.writes->IsWaiting()) return;
    const Status met = marks_->Met(FamilyName(name));
    // Where no mark can be made, the next process finds the damage again.
    if (!met.ok() && is_left_to_us(name)) MarkDamaged(name, met).IgnoreError();
  }
}

}  // namespace ringfort::rocks

#if defined(__SANITIZE_THREAD__)
/// Debian's RocksDB is built without ThreadSanitizer, which therefore sees its memcpy and new, but
/// not the atomics that order them. Nor does it see the lock inside glibc that orders what glog
/// does with time zones. Looked up by the sanitizer's runtime, by this name.
extern "C" __attribute__((visibility("default"))) const char* __tsan_default_suppressions() {
  return "race:librocksdb.so\nrace:tzset_internal\n";
}
#endif
