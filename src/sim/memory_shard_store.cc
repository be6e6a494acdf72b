// The simulator's shard store: in memory, and forgetful like the real one.
#include "sim/memory_shard_store.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "base/check.h"
#include "sim/hashed_map.h"
#include "storage/encoding.h"
#include "storage/page_builder.h"

namespace ringfort::sim {

using storage::Applied;
using storage::Mutation;
using storage::RangePage;
using storage::RangeQuery;
using storage::ReadDepth;

namespace {

/// Data from some key on that the disk gives back no more.
class Rot {
 public:
  void Begin(std::string key) { from_ = std::move(key); }
  [[nodiscard]] bool Has(std::string_view key) const {
    return from_ && key >= *from_ && key.front() == static_cast<char>(storage::KeySpace::kData);
  }
  [[nodiscard]] bool HasAnyOf(const RawMap& map) const {
    if (!from_) return false;
    const auto first = map.lower_bound(*from_);
    return first != map.end() && Has(first->first);
  }
  static Status Unreadable() {
    return {Code::kCorruption,
            "a simulated block is damaged (the replica must be rebuilt from its peers)"};
  }

 private:
  std::optional<std::string> from_;
};

class MemoryCursor final : public storage::Cursor {
 public:
  MemoryCursor(RawMap map, Rot rot) : map_(std::move(map)), rot_(std::move(rot)) {}

  Result<bool> Next(std::size_t bytes_max, const Visit& visit) override {
    for (std::size_t bytes = 0; !map_.empty() && bytes < bytes_max; map_.erase(map_.begin())) {
      const auto& [key, value] = *map_.begin();
      if (rot_.Has(key)) return Rot::Unreadable();
      visit(key, value);
      bytes += key.size() + value.size();
    }
    return !map_.empty();
  }

 private:
  RawMap map_;
  const Rot rot_;
};

Status TakenStatus() {
  return {Code::kInvalidArgument,
          "there is such a shard and generation (import into a new generation)"};
}

}  // namespace

class MemoryShardData : public storage::ShardData {
 public:
  /// Holds `flushed` already.
  MemoryShardData(ShardId shard, Random random, ShardStoreWhims whims, const ShardStoreHooks* hooks,
                  const std::atomic<bool>* stalled, RawMap flushed)
      : shard_(shard),
        hooks_(*hooks),
        stalled_(*stalled),
        random_(random),
        whims_(whims),
        now_(std::move(flushed)),
        flushed_(now_),
        applied_(AppliedIn(now_.map)) {}

  [[nodiscard]] Result<bool> Read(std::string_view key, ReadDepth depth,
                                  const TakeValue& take) const override {
    const std::lock_guard lock(mutex_);
    if (Misses(depth)) return Missed();
    if (rot_.Has(key)) return Rot::Unreadable();
    const auto found = now_.map.find(key);
    if (found == now_.map.end()) return false;
    take(found->second, {});
    return true;
  }

  [[nodiscard]] Result<RangePage> Range(const RangeQuery& query, ReadDepth depth) const override {
    const std::lock_guard lock(mutex_);
    if (Misses(depth)) return Missed();
    if (query.end.has_value() && *query.end <= query.begin) return RangePage();
    const auto begin = now_.map.lower_bound(query.begin);
    const auto end = query.end.has_value() ? now_.map.lower_bound(*query.end) : now_.map.end();
    storage::PageBuilder page(query, depth, time_);
    if (query.reverse) {
      for (auto at = end; at != begin;) {
        --at;
        if (rot_.Has(at->first)) return Rot::Unreadable();
        if (!page.Offer(at->first, at->second)) break;
      }
    } else {
      for (auto at = begin; at != end; ++at) {
        if (rot_.Has(at->first)) return Rot::Unreadable();
        if (!page.Offer(at->first, at->second)) break;
      }
    }
    return std::move(page).Finish();
  }

  [[nodiscard]] std::unique_ptr<storage::Cursor> OpenCursor() override {
    const std::lock_guard lock(mutex_);
    WriteLast();
    return std::make_unique<MemoryCursor>(now_.map, rot_);
  }

  Status Apply(const std::vector<Mutation>& mutations, Applied applied, bool may_wait) override {
    const std::lock_guard lock(mutex_);
    const Applied before = applied_;
    RF_CHECK(applied >= before) << "the applied mark would go back to " << applied.index;
    if (!may_wait && (stalled_ || Happens(whims_.overload_one_in))) {
      return {Code::kOverloaded, "the simulated disk is behind (try again)"};
    }
    for (const Mutation& mutation : mutations) {
      RF_CHECK(mutation.key != storage::AppliedKey()) << "the applied mark is the store's";
      Record(mutation);
    }
    applied_ = applied;
    if (state_ != nullptr) time_ = state_->Commit();
    if (hooks_.on_apply) hooks_.on_apply(shard_, before, applied);
    if (Happens(whims_.flush_one_in)) FlushLocked();
    return {};
  }

  void Attach(storage::MemoryState* state) override {
    const std::lock_guard lock(mutex_);
    WriteLast();
    state_ = state;
  }
  void Detach(storage::MemoryState* state) override {
    const std::lock_guard lock(mutex_);
    if (state_ != state || state_ == nullptr) return;
    left_behind_ = state_->Unwritten();
    state_ = nullptr;
  }

  [[nodiscard]] Applied applied() const override {
    const std::lock_guard lock(mutex_);
    return applied_;
  }

  [[nodiscard]] Result<Applied> flushed_applied() const override {
    const std::lock_guard lock(mutex_);
    return AppliedIn(flushed_.map);
  }

  Status Flush() override {
    const std::lock_guard lock(mutex_);
    FlushLocked();
    return {};
  }

  Status FlushUnlessFull() override {
    const std::lock_guard lock(mutex_);
    if (hooks_.is_full && hooks_.is_full()) return {Code::kDiskFull, "no room for a flush"};
    FlushLocked();
    return {};
  }

  [[nodiscard]] ShardTime next_end() const override { return whims_.next_end; }

  [[nodiscard]] std::uint64_t size_bytes() const override {
    const std::lock_guard lock(mutex_);
    std::uint64_t bytes = 0;
    for (const auto& [key, value] : now_.map) bytes += key.size() + value.size();
    return bytes;
  }

  /// Flushed, as the real one is for it.
  [[nodiscard]] Result<std::shared_ptr<storage::Snapshot>> Export(Loan loan) {
    const std::lock_guard lock(mutex_);
    FlushLocked();
    if (rot_.HasAnyOf(flushed_.map)) return Rot::Unreadable();
    return std::shared_ptr<storage::Snapshot>(
        std::make_shared<MemorySnapshot>(flushed_.map, std::move(loan)));
  }

  [[nodiscard]] std::uint64_t hash() const {
    const std::lock_guard lock(mutex_);
    const std::vector<Mutation> unwritten = Unwritten();
    ShardTime time = TimeIn(now_.map);
    for (const Mutation& mutation : unwritten) {
      if (mutation.key == storage::ShardTimeKey()) {
        time = storage::DecodeShardTime(mutation.value).value();
      }
    }
    std::uint64_t hash = now_.HashAt(time);
    for (const Mutation& mutation : unwritten) hash = now_.HashWith(mutation, hash);
    return hash;
  }

  [[nodiscard]] RawMap flushed() const {
    const std::lock_guard lock(mutex_);
    return flushed_.map;
  }

  void Damage(std::uint64_t entries_kept) {
    const std::lock_guard lock(mutex_);
    for (const auto& [key, value] : flushed_.map) {
      if (entries_kept-- > 0) continue;
      rot_.Begin(key);
      return;
    }
  }

  [[nodiscard]] Status damage() const override {
    const std::lock_guard lock(mutex_);
    return damage_found_;
  }

  void MarkDamaged(const Status& damage) {
    const std::lock_guard lock(mutex_);
    damage_marked_ = damage;
  }

  [[nodiscard]] bool is_marked() const {
    const std::lock_guard lock(mutex_);
    return !damage_marked_.ok();
  }

  void Lose() {
    const std::lock_guard lock(mutex_);
    unflushed_.clear();
    left_behind_.clear();
    now_ = flushed_ = HashedMap();
    applied_ = Applied();
  }

  /// Back to what was flushed.
  void Forget() {
    const std::lock_guard lock(mutex_);
    unflushed_.clear();
    left_behind_.clear();
    now_ = flushed_;
    applied_ = AppliedIn(now_.map);
    damage_found_ = damage_marked_;
  }

 private:
  void Record(const Mutation& mutation) {
    now_.Change(
        unflushed_.emplace_back(Mutation{mutation.kind, mutation.key, mutation.WholeValue()}));
  }

  [[nodiscard]] std::vector<Mutation> Unwritten() const {
    std::vector<Mutation> last = state_ == nullptr ? left_behind_ : state_->Unwritten();
    if (applied_ != AppliedIn(now_.map)) {
      last.push_back(
          {Mutation::Kind::kPut, storage::AppliedKey(), storage::EncodeApplied(applied_)});
    }
    return last;
  }

  /// As the real one does before each flush.
  void WriteLast() {
    for (const Mutation& mutation : Unwritten()) Record(mutation);
    if (state_ != nullptr) state_->MarkWritten();
    left_behind_.clear();
  }

  void FlushLocked() {
    if (hooks_.before_flush) hooks_.before_flush();
    WriteLast();
    for (const Mutation& mutation : unflushed_) flushed_.Change(mutation);
    unflushed_.clear();
    if (flushed_.ends.empty() || random_.OneIn(2)) return;
    const ShardTime time = TimeIn(flushed_.map);
    flushed_.DropExpired(time);
    now_.DropExpired(time);
  }

  static ShardTime TimeIn(const RawMap& map) {
    const auto found = map.find(storage::ShardTimeKey());
    return found == map.end() ? ShardTime() : storage::DecodeShardTime(found->second).value();
  }

  [[nodiscard]] bool Happens(std::uint32_t one_in) const {
    return one_in != 0 && random_.OneIn(one_in);
  }

  [[nodiscard]] bool Misses(ReadDepth depth) const {
    const ReadDepth enough = whims_.in_page_cache ? ReadDepth::kPageCache : ReadDepth::kDisk;
    return depth < enough && Happens(whims_.miss_one_in);
  }

  static Status Missed() {
    return {Code::kUnavailable, "not in the simulated memory (read again from disk)"};
  }

  const ShardId shard_;
  const ShardStoreHooks& hooks_;
  const std::atomic<bool>& stalled_;
  mutable std::mutex mutex_;
  mutable Random random_;  // Guarded by mutex_, as all below.
  const ShardStoreWhims whims_;
  HashedMap now_;
  HashedMap flushed_;
  Applied applied_;
  storage::MemoryState* state_ = nullptr;
  ShardTime time_;
  std::vector<Mutation> left_behind_;
  Rot rot_;
  /// What a process marked; and what an earlier one did.
  Status damage_marked_;
  Status damage_found_;
  std::vector<Mutation> unflushed_;  // What leads from flushed_ to now_.
};

MemoryShardStore::~MemoryShardStore() {
  CheckNothingIsHeld();
}

void MemoryShardStore::CheckNothingIsHeld() const {
  RF_CHECK(loan_.use_count() == 1) << "a snapshot or import is still held";
  for (const auto& [name, data] : data_) {
    RF_CHECK(data.use_count() == 1) << "shard " << name.shard << " is still open";
  }
}

std::vector<storage::ShardStore::Name> MemoryShardStore::List() const {
  const std::lock_guard lock(mutex_);
  std::vector<Name> names;
  for (const auto& [name, data] : data_) names.push_back(name);
  return names;
}

Status MemoryShardStore::Create(const std::vector<Name>& names) {
  const std::lock_guard lock(mutex_);
  for (const Name& name : names) {
    if (data_.contains(name)) continue;
    data_.emplace(name, std::make_shared<MemoryShardData>(name.shard, random_.Fork(), whims_,
                                                          &hooks_, &stalled_, RawMap()));
  }
  return {};
}

Result<std::shared_ptr<storage::ShardData>> MemoryShardStore::Open(Name name) {
  const std::lock_guard lock(mutex_);
  const auto found = data_.find(name);
  if (found == data_.end()) {
    return Status(Code::kNotFound, "there is no such shard and generation");
  }
  std::weak_ptr<storage::ShardData>& open = open_[name];
  if (auto shared = open.lock()) return shared;
  // Counted on its own: who waits until nobody has it open does not wait for the store.
  std::shared_ptr<MemoryShardData> data = found->second;
  MemoryShardData* const bare = data.get();
  const std::shared_ptr<storage::ShardData> opened(
      bare, [data = std::move(data)](auto*) mutable { data.reset(); });
  open = opened;
  return opened;
}

std::uint64_t MemoryShardStore::HashOf(Name name) const {
  const std::lock_guard lock(mutex_);
  return data_.at(name)->hash();
}

Status MemoryShardStore::Drop(Name name) {
  const std::lock_guard lock(mutex_);
  const auto found = data_.find(name);
  if (found == data_.end()) {
    return {Code::kNotFound, "there is no such shard and generation (nothing to drop)"};
  }
  RF_CHECK(found->second.use_count() == 1) << "shard " << name.shard << " is still open";
  data_.erase(found);
  return {};
}

Status MemoryShardStore::MarkDamaged(Name name, const Status& damage) {
  const std::lock_guard lock(mutex_);
  const auto found = data_.find(name);
  if (found == data_.end()) {
    return {Code::kNotFound, "there is no such shard and generation (nothing to mark)"};
  }
  found->second->MarkDamaged(damage);
  return {};
}

Result<std::shared_ptr<storage::Snapshot>> MemoryShardStore::Export(Name name) {
  const std::lock_guard lock(mutex_);
  const auto found = data_.find(name);
  if (found == data_.end()) {
    return Status(Code::kNotFound, "there is no such shard and generation (nothing to export)");
  }
  return found->second->Export(loan_);
}

void MemoryShardStore::Damage(Name name, std::uint64_t entries_kept) {
  const std::lock_guard lock(mutex_);
  data_.at(name)->Damage(entries_kept);
}

bool MemoryShardStore::IsMarked(Name name) const {
  const std::lock_guard lock(mutex_);
  return data_.at(name)->is_marked();
}

void MemoryShardStore::Lose(Name name) {
  const std::lock_guard lock(mutex_);
  data_.at(name)->Lose();
}

Result<std::unique_ptr<storage::Import>> MemoryShardStore::BeginImport(
    Name name, Applied applied, std::vector<storage::SnapshotFile> files) {
  const std::lock_guard lock(mutex_);
  if (data_.contains(name)) return TakenStatus();
  const bool lacks_bytes =
      std::any_of(files.begin(), files.end(), [](const auto& file) { return file.bytes == 0; });
  if (files.empty() || lacks_bytes) {
    return Status(Code::kInvalidArgument, "a snapshot without files, or with one that is empty");
  }
  if (hooks_.is_full && hooks_.is_full()) return Status(Code::kDiskFull, "no room for a snapshot");
  return std::unique_ptr<storage::Import>(std::make_unique<MemoryImport>(
      applied, std::move(files), [this, name](RawMap map) { return Adopt(name, std::move(map)); },
      loan_));
}

Status MemoryShardStore::Adopt(Name name, RawMap map) {
  const std::lock_guard lock(mutex_);
  if (data_.contains(name)) return TakenStatus();
  data_.emplace(name, std::make_shared<MemoryShardData>(name.shard, random_.Fork(), whims_, &hooks_,
                                                        &stalled_, std::move(map)));
  return {};
}

void MemoryShardStore::Crash() {
  closing_ = false;
  const std::lock_guard lock(mutex_);
  CheckNothingIsHeld();
  for (const auto& [name, data] : data_) data->Forget();
}

void MemoryShardStore::Wipe() {
  const std::lock_guard lock(mutex_);
  CheckNothingIsHeld();
  data_.clear();
}

MemoryShardStore::Disk MemoryShardStore::CopyDisk() const {
  const std::lock_guard lock(mutex_);
  Disk disk;
  for (const auto& [name, data] : data_) disk.emplace(name, data->flushed());
  return disk;
}

void MemoryShardStore::PutBack(const Disk& disk) {
  Wipe();
  for (const auto& [name, map] : disk) RF_CHECK(Adopt(name, map).ok());
}

}  // namespace ringfort::sim
