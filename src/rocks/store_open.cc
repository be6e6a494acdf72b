// How the store opens its directory, finds out whose it is, and closes it.
#include <algorithm>
#include <chrono>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <system_error>
#include <utility>

#include <rocksdb/convenience.h>
#include <rocksdb/env.h>

#include <unistd.h>

#include "base/check.h"
#include "features/features.h"
#include "rocks/family_name.h"
#include "rocks/flush_listener.h"
#include "rocks/info_log.h"
#include "rocks/rocks_status.h"
#include "rocks/rocks_store.h"

namespace ringfort::rocks {
namespace {

/// In the default column family, which holds nothing else.
constexpr std::string_view kIncarnationKey = "incarnation";
/// Of what lies in the column families (storage/encoding.h). Absent: release 0.1.0, which is 1.
constexpr std::string_view kFormatKey = "format";
constexpr std::string_view kFormat = "1";
/// What an opened store writes beside its manifest: small files, and lines of RocksDB's own log.
constexpr std::uint64_t kOpeningBytes = std::uint64_t{512} << 10;
/// At a close, such a flush has the disk to itself. And its shard's compactions are turned off, so
/// that its tables hold up no writes. To tell RocksDB so costs as much as a small flush.
constexpr std::uint64_t kLargeFlushBytes = std::uint64_t{1} << 20;
/// Smaller ones mostly wait for their syncs. So many are begun at a time, for so many threads.
constexpr std::size_t kSmallFlushesMax = 16;
constexpr int kClosingThreads = 4;

/// Says it in our words when the directory is another's: RocksDB's own error does not.
Status CheckUnlocked(const std::string& dir) {
  rocksdb::FileLock* lock = nullptr;
  const std::string path = dir + "/LOCK";
  const rocksdb::Status locked = rocksdb::Env::Default()->LockFile(path, &lock);
  if (locked.ok()) {
    rocksdb::Env::Default()->UnlockFile(lock).PermitUncheckedError();  // Opening locks it again.
    return {};
  }
  if (::access(dir.c_str(), W_OK | X_OK) != 0) {
    return {Code::kIoError, "cannot write in " + dir + ": " + locked.ToString() +
                                " (let this user write there, or choose another directory)"};
  }
  return {Code::kIoError,
          dir + " is in use by another process (stop it, or choose another data directory)"};
}

Status MakeDirectory(const std::string& dir) {
  std::error_code error;
  std::filesystem::create_directories(dir, error);
  if (!error) return {};
  return {Code::kIoError, "cannot make the directory " + dir + ": " + error.message() +
                              " (make it yourself, or choose another one)"};
}

// A file that is not there was there when the files that name it were written.
Status OpenStatus(const rocksdb::Status& error, std::string_view doing) {
  return ReadStatus(error.IsPathNotFound() ? rocksdb::Status::Corruption(error.ToString()) : error,
                    doing);
}

}  // namespace

RocksStore::RocksStore(Options options)
    : options_(std::move(options)),
      errors_(std::make_shared<BackgroundErrors>()),
      marks_(std::make_shared<DamageMarks>(options_.dir)),
      budgets_(options_),
      temporary_(options_.dir + "/snapshots") {}

Result<std::unique_ptr<RocksStore>> RocksStore::Open(Options options) {
  RF_CHECK(!options.incarnation.empty());
  std::error_code unknown;
  const bool exists = std::filesystem::exists(options.dir + "/CURRENT", unknown);
  if (unknown) {
    return Status(Code::kIoError, "cannot look into " + options.dir + ": " + unknown.message() +
                                      " (check its disk, and the rights of the node's user)");
  }
  if (!exists && options.expect_existing) {
    return Status(Code::kCorruption, "the shard data in " + options.dir +
                                         " are gone, though this node has stored there before");
  }
  if (Status made = MakeDirectory(options.dir); !made.ok()) return made;
  if (Status unlocked = CheckUnlocked(options.dir); !unlocked.ok()) return unlocked;

  std::unique_ptr<RocksStore> store(new RocksStore(std::move(options)));
  // First: what snapshots have left may be what fills the disk. A full disk explains a failure.
  const Status cleaned = store->temporary_.Clean();
  if (exists && !store->CheckRoom().ok()) store->RemoveUnnamedTables();
  if (Status room = store->CheckRoom(); !room.ok()) return room;
  if (!cleaned.ok()) return cleaned;
  if (Status opened = store->OpenFiles(exists); !opened.ok()) return opened;
  if (Status checked = store->CheckFormat(); !checked.ok()) return checked;
  if (Status checked = store->CheckIncarnation(); !checked.ok()) return checked;
  if (store->options_.page_cache_reads) {
    store->page_cache_reads_ = PageCacheOnly::Probe(store->options_.dir + "/CURRENT");
  }
  store->budgets_.reads->BeginToJudge();
  store->budgets_.names->BeginToRemember();
  store->budgets_.writes->BeginToWait();
  return store;
}

/// Opening writes a manifest anew, which is no longer than the one that is there.
Status RocksStore::CheckRoom() const {
  std::uint64_t needed = kLeftFreeBytes + kOpeningBytes;
  std::error_code ignored;  // What cannot be listed, RocksDB cannot open.
  for (const auto& file : std::filesystem::directory_iterator(options_.dir, ignored)) {
    const bool is_manifest = file.path().filename().string().starts_with("MANIFEST-");
    const std::uintmax_t bytes = is_manifest ? file.file_size(ignored) : 0;
    if (!ignored) needed += bytes;
  }
  const std::uint64_t free = FreeBytes(options_.dir);
  if (free >= needed) return {};
  return {Code::kDiskFull,
          "the disk of " + options_.dir + " is full: " + std::to_string(free >> 10) +
              " KiB are free, and a start needs " + std::to_string((needed >> 10) + 1) +
              " (make room there, then start the node again)"};
}

Result<std::vector<storage::ShardStore::Name>> RocksStore::ListIn(const std::string& dir) {
  std::vector<std::string> families;
  const rocksdb::Status listed =
      rocksdb::DB::ListColumnFamilies(rocksdb::DBOptions(), dir, &families);
  if (!listed.ok()) return OpenStatus(listed, "list the shards in " + dir);
  std::vector<Name> names;
  for (const std::string& family : families) {
    if (const std::optional<Name> name = ParseFamilyName(family)) names.push_back(*name);
  }
  return names;
}

Result<std::vector<rocksdb::ColumnFamilyDescriptor>> RocksStore::Describe(bool exists) const {
  std::vector<std::string> names = {rocksdb::kDefaultColumnFamilyName};
  if (exists) {
    const rocksdb::Status listed =
        rocksdb::DB::ListColumnFamilies(budgets_.db, options_.dir, &names);
    if (!listed.ok()) return OpenStatus(listed, "list the shards in " + options_.dir);
  }
  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
  descriptors.reserve(names.size());
  for (const std::string& name : names) {
    const std::optional<Name> replica = ParseFamilyName(name);
    if (name != rocksdb::kDefaultColumnFamilyName && !replica) {
      return Status{Code::kCorruption,
                    options_.dir + " holds a column family " + name +
                        ", which Ringfort did not make (choose another directory)"};
    }
    descriptors.emplace_back(name,
                             replica ? budgets_.OptionsOf(replica->shard) : budgets_.column_family);
    if (!marks_->Of(name).ok()) descriptors.back().options.disable_auto_compactions = true;
  }
  return descriptors;
}

// What a compaction had written when the node ended. RocksDB removes it too, but only after it has
// written a new manifest. Where anything fails, nothing is removed, and the disk stays full.
// The trash goes with any opening, also this one.
void RocksStore::RemoveUnnamedTables() const {
  const auto descriptors = Describe(/*exists=*/true);
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* opened = nullptr;
  if (!descriptors.ok() ||
      !rocksdb::DB::OpenForReadOnly(budgets_.db, options_.dir, *descriptors, &handles, &opened)
           .ok()) {
    return;
  }
  const std::unique_ptr<rocksdb::DB> db(opened);
  std::vector<rocksdb::LiveFileMetaData> tables;
  db->GetLiveFilesMetaData(&tables);
  for (rocksdb::ColumnFamilyHandle* handle : handles) {
    db->DestroyColumnFamilyHandle(handle).PermitUncheckedError();
  }
  std::set<std::filesystem::path> named;
  for (const auto& table : tables) named.insert(std::filesystem::path(table.name).filename());
  std::error_code ignored;
  for (const auto& file : std::filesystem::directory_iterator(options_.dir, ignored)) {
    if (file.path().extension() == ".sst" && !named.contains(file.path().filename())) {
      std::filesystem::remove(file, ignored);
    }
  }
}

Status RocksStore::OpenFiles(bool exists) {
  rocksdb::DBOptions db_options = budgets_.db;
  db_options.create_if_missing = !exists;
  db_options.info_log = std::make_shared<InfoLog>(options_.dir);
  db_options.listeners.push_back(marks_);  // Before anybody acts on the error.
  db_options.listeners.push_back(errors_);
  db_options.listeners.push_back(work_);
  db_options.listeners.push_back(flush_sizes_);
  db_options.listeners.push_back(replay_);
  db_options.listeners.push_back(dropped_);
  if (options_.before_flush) {
    db_options.listeners.push_back(std::make_shared<FlushListener>(options_.before_flush));
  }

  const auto descriptors = Describe(exists);
  if (!descriptors.ok()) return descriptors.status();
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* db = nullptr;
  if (exists) replay_->ExpectWithin(options_.replay_within);
  const rocksdb::Status opened =
      rocksdb::DB::Open(db_options, options_.dir, *descriptors, &handles, &db);
  if (!opened.ok()) return OpenStatus(opened, "open the shard data in " + options_.dir);
  db_.reset(db);
  for (std::size_t i = 0; i < handles.size(); ++i) {
    const std::string& family_name = (*descriptors)[i].name;
    if (const std::optional<Name> name = ParseFamilyName(family_name)) {
      Register(*name, handles[i]);
      families_[*name].damage = marks_->Of(family_name);
    } else {
      default_family_ = handles[i];
    }
  }
  return {};
}

Status RocksStore::CheckFormat() {
  std::string found;
  const rocksdb::Status read =
      db_->Get(rocksdb::ReadOptions(), default_family_, kFormatKey, &found);
  if (read.IsNotFound() || (read.ok() && found == kFormat)) return {};
  if (read.ok()) return features::UnknownFormat("the shard data in " + options_.dir);
  return ReadStatus(read, "read the format of " + options_.dir);
}

Status RocksStore::CheckIncarnation() {
  std::string found;
  const std::string wanted = options_.incarnation.ToString();
  const rocksdb::Status read =
      db_->Get(rocksdb::ReadOptions(), default_family_, kIncarnationKey, &found);
  if (read.ok()) {
    if (found == wanted) return {};
    return {Code::kWrongCluster, "the shard data in " + options_.dir + " belong to incarnation " +
                                     found + ", not to " + wanted +
                                     " (give each node the data directory that is its own)"};
  }
  if (!read.IsNotFound()) return ReadStatus(read, "read the incarnation in " + options_.dir);
  // Only a creation that was cut short leaves no mark, and it leaves no shard either.
  if (options_.expect_existing || !families_.empty()) {
    return {Code::kCorruption, "the shard data in " + options_.dir + " do not say whose they are"};
  }
  rocksdb::WriteOptions write;
  write.disableWAL = true;
  rocksdb::Status written = db_->Put(write, default_family_, kFormatKey, kFormat);
  if (written.ok()) written = db_->Put(write, default_family_, kIncarnationKey, wanted);
  if (written.ok()) written = db_->Flush(rocksdb::FlushOptions(), default_family_);
  if (!written.ok()) return FinalStatus(written, "write the incarnation in " + options_.dir);
  return {};
}

RocksStore::~RocksStore() {
  if (db_ == nullptr) return;
  EndWaiting();
  for (const auto& [name, family] : families_) {
    RF_CHECK(family.open.expired()) << FamilyName(name) << " is still open";
  }
  if (!flushed_before_close_) FlushBeforeClose();
  for (auto& [name, family] : families_) {
    family.shard.reset();
    Unregister(name, family.handle);
    db_->DestroyColumnFamilyHandle(family.handle).PermitUncheckedError();  // Frees memory only.
  }
  rocksdb::CancelAllBackgroundWork(db_.get(), /*wait=*/false);
  replay_->HoldCompactions(false);  // One that was held now ends at once.
  rocksdb::CancelAllBackgroundWork(db_.get(), /*wait=*/true);
  FinishDrops();
  db_->DestroyColumnFamilyHandle(default_family_).PermitUncheckedError();
  db_->Close().PermitUncheckedError();  // What was to last was flushed and synced before.
}

// [log.stop-flushes]. Its time runs since EndWaiting.
bool RocksStore::FlushBeforeClose() {
  flushed_before_close_ = true;
  // The time may not be enough for all: first those whose replay would take longest.
  std::multimap<std::uint64_t, RocksShard*, std::greater<>> shards;
  for (const auto& [name, family] : families_) {
    if (family.shard != nullptr)
      shards.emplace(family.shard->unflushed_bytes(), family.shard.get());
  }
  // If RocksDB refuses, they only take longer.
  db_->SetDBOptions({{"max_background_flushes", std::to_string(kClosingThreads)}})
      .PermitUncheckedError();
  replay_->HoldCompactions(true);
  std::deque<RocksShard*> begun;
  std::size_t flushed = 0;
  const auto await_all_but = [&](std::size_t count) {
    for (; begun.size() > count; begun.pop_front()) {
      if (begun.front()->Flush().ok()) ++flushed;
    }
  };
  const auto has_room = [this](std::uint64_t bytes) {
    return FreeBytes(options_.dir) >= bytes + 2 * kLeftFreeBytes;
  };
  for (const auto& [unflushed_bytes, shard] : shards) {
    if (!health().ok() || writer_.HasGivenUp()) return false;
    std::uint64_t bytes = 0;
    db_->GetIntProperty(shard->family(), rocksdb::DB::Properties::kCurSizeAllMemTables, &bytes);
    bytes += shard->RecentBytes();
    const bool is_large = std::max(bytes, unflushed_bytes) >= kLargeFlushBytes;
    if (!is_large && has_room(kSmallFlushesMax * kLargeFlushBytes)) {
      await_all_but(kSmallFlushesMax - 1);
      shard->FlushUntil({}).IgnoreError();  // It only begins.
      begun.push_back(shard);
      continue;
    }
    await_all_but(0);
    if (!has_room(bytes)) continue;  // What is not flushed is replayed from the log.
    if (is_large) {
      db_->SetOptions(shard->family(), {{"disable_auto_compactions", "true"}})
          .PermitUncheckedError();
    }
    if (shard->Flush().ok()) ++flushed;
  }
  await_all_but(0);
  return flushed == shards.size();
}

}  // namespace ringfort::rocks
