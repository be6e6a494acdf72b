// A replica's data leave the store as files, and come into it as files.
#include <algorithm>
#include <system_error>
#include <utility>

#include "rocks/family_name.h"
#include "rocks/rocks_import.h"
#include "rocks/rocks_snapshot.h"
#include "rocks/rocks_status.h"
#include "rocks/rocks_store.h"
#include "storage/disk_room.h"

namespace ringfort::rocks {

Result<std::shared_ptr<storage::Snapshot>> RocksStore::Export(Name name) {
  if (Status ours = health(); !ours.ok()) return ours;
  const Result<std::shared_ptr<RocksShard>> shard = OpenShard(name);
  if (!shard.ok()) return shard.status();
  const auto take_room = [this](std::uint64_t bytes) -> std::shared_ptr<const void> {
    if (!import_room_.Take(bytes, SpareBytes())) return nullptr;
    return {this, [this, bytes](const void*) { import_room_.GiveBack(bytes); }};
  };
  const auto make = [&] {
    return RocksSnapshot::Make(db_.get(), shard->get(), temporary_.Next(), io_budget(), take_room);
  };
  auto made = make();
  // Damage is believed of a read that fails twice.
  return made.status().code() == Code::kCorruption ? make() : std::move(made);
}

Result<std::unique_ptr<storage::Import>> RocksStore::BeginImport(
    Name name, storage::Applied applied, std::vector<storage::SnapshotFile> files) {
  if (Status ours = health(); !ours.ok()) return ours;
  if (Status free = CheckNotThere(name); !free.ok()) return free;
  const bool lacks_bytes =
      std::any_of(files.begin(), files.end(), [](const auto& file) { return file.bytes == 0; });
  if (files.empty() || lacks_bytes) {
    return Status(Code::kInvalidArgument, "a snapshot without files, or with one that is empty");
  }
  std::uint64_t bytes = 0;  // At most what the type holds: the sizes are what a peer says.
  for (const storage::SnapshotFile& file : files) bytes += std::min(file.bytes, ~bytes);
  if (!import_room_.Take(bytes, SpareBytes())) {
    return Status(Code::kDiskFull, "the disk of " + options_.dir + " has no room for " +
                                       std::to_string(bytes >> 20) +
                                       " MiB of a snapshot beside its reserve (make room)");
  }
  RocksImport::Plan plan{.applied = applied,
                         .files = std::move(files),
                         .levels = budgets_.column_family.num_levels,
                         .file_options = rocksdb::EnvOptions(budgets_.db),
                         .budget = io_budget(),
                         .room = &import_room_,
                         .bytes = bytes,
                         .adopt = [this, name](const auto& tables) { return Adopt(name, tables); }};
  return RocksImport::Begin(std::move(plan), temporary_.Next());
}

std::uint64_t RocksStore::SpareBytes() const {
  return storage::SpareOf(Space(), options_.disk_reserve_bytes);
}

Status RocksStore::CheckNotThere(Name name) const {
  const std::lock_guard lock(mutex_);
  if (!families_.contains(name)) return {};
  return {Code::kInvalidArgument, FamilyName(name) + " is there already in " + options_.dir +
                                      " (import into a new generation)"};
}

Status RocksStore::Adopt(Name name, const rocksdb::ExportImportFilesMetaData& tables) {
  if (Status ours = health(); !ours.ok()) return ours;
  if (Status free = CheckNotThere(name); !free.ok()) return free;
  budgets_.writes->WaitForRoom();
  // Without the lock: it takes a sync for each table. Two who make one name get one map: RocksDB
  // refuses the second.
  rocksdb::ImportColumnFamilyOptions import;
  import.move_files = true;  // By links: the tables are synced already.
  const rocksdb::ColumnFamilyOptions family = budgets_.OptionsOf(name.shard);
  rocksdb::ColumnFamilyHandle* handle = nullptr;
  const rocksdb::Status made = ChangeFamilies([&] {
    return tables.files.empty()  // RocksDB imports no less than one table.
               ? db_->CreateColumnFamily(family, FamilyName(name), &handle)
               : db_->CreateColumnFamilyWithImport(family, FamilyName(name), import, tables,
                                                   &handle);
  });
  if (made.ok()) {
    const std::lock_guard lock(mutex_);
    Register(name, handle);
    return {};
  }
  if (!made.IsIOError()) return ReadStatus(made, "import " + FamilyName(name));
  const Status error = FinalStatus(made, "import " + FamilyName(name));
  errors_->Record(error);
  return error;
}

}  // namespace ringfort::rocks
