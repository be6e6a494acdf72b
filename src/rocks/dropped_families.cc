#include "rocks/dropped_families.h"

#include <string>

namespace ringfort::rocks {

void DroppedFamilies::Add(rocksdb::ColumnFamilyHandle* dropped) {
  const std::lock_guard lock(mutex_);
  handles_.push_back(dropped);
}

void DroppedFamilies::Release(rocksdb::DB* db) {
  std::vector<rocksdb::ColumnFamilyHandle*> unused;
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(handles_, [&](rocksdb::ColumnFamilyHandle* handle) {
      if (MayBeInUse(db, handle->GetID())) return false;
      unused.push_back(handle);
      return true;
    });
  }
  if (unused.empty()) return;
  // So the files are removed here, and not by the thread of flushes, which may wait for their room.
  // And RocksDB finds what a job had written by the drop: that is named nowhere.
  db->DisableFileDeletions().PermitUncheckedError();
  for (auto* handle : unused) db->DestroyColumnFamilyHandle(handle).PermitUncheckedError();
  db->EnableFileDeletions(/*force=*/false).PermitUncheckedError();
}

// A job that is told of only after the drop changes nothing, so it has no stall to tell of.
bool DroppedFamilies::MayBeInUse(rocksdb::DB* db, std::uint32_t family) const {
  const auto runs = [db](const std::string& property) {
    std::uint64_t running = 0;
    return db->GetIntProperty(property, &running) && running > 0;
  };
  return (last_flushed_ == family && runs(rocksdb::DB::Properties::kNumRunningFlushes)) ||
         (last_compacted_ == family && runs(rocksdb::DB::Properties::kNumRunningCompactions));
}

}  // namespace ringfort::rocks
