// The column families of an open store: made, opened, rid of what has expired, and dropped.
#include "rocks/rocks_store.h"

#include <utility>

#include "base/check.h"
#include "rocks/end_times.h"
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
      families_[missing[i]].handle = handles[i];
      budgets_.filters->Add(db_.get(), handles[i]);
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
  const std::lock_guard lock(mutex_);
  const auto found = families_.find(name);
  if (found == families_.end()) {
    return Status(Code::kNotFound,
                  "there is no " + FamilyName(name) + " in " + options_.dir + " (create it first)");
  }
  Family& family = found->second;
  if (std::shared_ptr<RocksShard> open = family.open.lock()) return open;
  if (family.shard == nullptr) {
    Result<std::unique_ptr<RocksShard>> shard =
        RocksShard::Open({.db = db_.get(),
                          .family = family.handle,
                          .flushes = budgets_.flushes.get(),
                          .writes = budgets_.writes.get(),
                          .gate = &gate_,
                          .drainer = &drainer_,
                          .cache = budgets_.cache,
                          .errors = errors_.get(),
                          .marks = marks_.get(),
                          .tombstones_skipped = &tombstones_skipped_,
                          .damage = family.damage});
    if (!shard.ok()) return shard.status();
    family.shard = *std::move(shard);
  }
  // Counts who has it open.
  const std::shared_ptr<RocksShard> open(family.shard.get(), [](RocksShard*) {});
  family.open = open;
  return open;
}

void RocksStore::EndWaiting() {
  closing_ = true;
  budgets_.writes->EndWaiting();
}

void RocksStore::ReclaimExpired() {
  std::uint64_t expired = 0;
  for (const Name name : List()) {
    if (closing_) return;
    expired += Reclaim(name);
  }
  expired_entries_ = expired;
}

std::uint64_t RocksStore::Reclaim(Name name) {
  rocksdb::ColumnFamilyHandle* handle = nullptr;
  {
    const std::lock_guard lock(mutex_);
    const auto found = families_.find(name);
    // Damaged files are left as they are.
    if (found == families_.end() || !found->second.damage.ok()) return 0;
    handle = found->second.handle;
    if (!marks_->Met(FamilyName(name)).ok()) return 0;
    reclaimed_ = name;
  }
  ExpiredCount count =
      CountExpired(db_.get(), handle, budgets_.filters->FlushedTime(handle->GetID()));
  if (count.IsWorthAMerge() && CompactAllFiles(handle)) count.expired = 0;
  const std::lock_guard lock(mutex_);
  reclaimed_.reset();
  reclaim_over_.notify_all();
  return count.expired;
}

// Not by CompactRange: that flushes the memtable first, without the applied mark [log.last-batch].
// In pieces, since a piece cannot be cancelled. An error of the files themselves is heard of by
// BackgroundErrors, as of every compaction.
bool RocksStore::CompactAllFiles(rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ColumnFamilyMetaData tables;
  db_->GetColumnFamilyMetaData(family, &tables);
  rocksdb::CompactionOptions options;
  options.compression = budgets_.column_family.compression_per_level.back();
  options.output_file_size_limit = budgets_.column_family.target_file_size_base;
  const auto compact = [&](const std::vector<std::string>& files, int to_level) {
    if (closing_) return false;
    const rocksdb::Status compacted = db_->CompactFiles(options, family, files, to_level);
    marks_->OnCompacted(family->GetName(), compacted);  // Of these RocksDB tells no listener.
    return compacted.ok();
  };
  int base_level = tables.levels.back().level;
  for (auto level = tables.levels.rbegin(); level->level > 0; ++level) {
    for (const rocksdb::SstFileMetaData& file : level->files) {
      base_level = level->level;
      if (!compact({file.name}, level->level)) return false;
    }
  }
  std::vector<std::string> newest;
  for (const auto& file : tables.levels.front().files) newest.push_back(file.name);
  return newest.empty() || compact(newest, base_level);
}

Status RocksStore::Drop(Name name) {
  budgets_.writes->WaitForRoom();
  std::unique_lock lock(mutex_);
  reclaim_over_.wait(lock, [&] { return reclaimed_ != name; });
  const auto found = families_.find(name);
  if (found == families_.end()) {
    return {Code::kNotFound,
            "there is no " + FamilyName(name) + " in " + options_.dir + " (nothing to drop)"};
  }
  RF_CHECK(found->second.open.expired()) << FamilyName(name) << " is still open";
  found->second.shard.reset();  // Nothing is flushed any more.
  budgets_.filters->Remove(found->second.handle);
  const rocksdb::Status dropped =
      ChangeFamilies([&] { return db_->DropColumnFamily(found->second.handle); });
  if (!dropped.ok()) {
    const Status error = FinalStatus(dropped, "drop " + FamilyName(name));
    errors_->Record(error);
    return error;
  }
  db_->DestroyColumnFamilyHandle(found->second.handle).PermitUncheckedError();
  families_.erase(found);
  marks_->Remove(FamilyName(name));
  return {};
}

Status RocksStore::MarkDamaged(Name name, const Status& damage) {
  const std::lock_guard lock(mutex_);
  const auto found = families_.find(name);
  if (found == families_.end()) {
    return {Code::kNotFound,
            "there is no " + FamilyName(name) + " in " + options_.dir + " (nothing to mark)"};
  }
  found->second.damage = damage;
  // The files are to stay as they are: a compaction would meet the damage, and stop the node.
  const rocksdb::Status kept =
      db_->SetOptions(found->second.handle, {{"disable_auto_compactions", "true"}});
  if (marks_->Add(FamilyName(name), damage.message()) && kept.ok()) return {};
  return {Code::kIoError, "cannot mark " + FamilyName(name) + " as damaged in " + options_.dir +
                              " (check the disk)"};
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
