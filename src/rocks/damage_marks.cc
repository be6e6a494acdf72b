#include "rocks/damage_marks.h"

#include <memory>

#include <rocksdb/env.h>

#include "rocks/rocks_status.h"

namespace ringfort::rocks {
namespace {

Status StatusOf(const std::string& family, const std::string& why) {
  return ReadStatus(rocksdb::Status::Corruption(why), "compact the files of " + family);
}

}  // namespace

std::string DamageMarks::PathOf(const std::string& family) const {
  return dir_ + "/damaged-" + family;
}

// Where the mark cannot be written, the next process finds the damage again.
void DamageMarks::OnCompacted(const std::string& family, const rocksdb::Status& status) {
  if (!status.IsCorruption()) return;
  {
    const std::lock_guard lock(mutex_);
    if (!met_.emplace(family, status.ToString()).second) return;
    any_met_ = true;
  }
  Add(family, status.ToString());
}

bool DamageMarks::Add(const std::string& family, const std::string& why) const {
  rocksdb::Env* const env = rocksdb::Env::Default();
  std::unique_ptr<rocksdb::Directory> dir;
  return rocksdb::WriteStringToFile(env, why, PathOf(family), /*should_sync=*/true).ok() &&
         env->NewDirectory(dir_, &dir).ok() && dir->Fsync().ok();
}

Status DamageMarks::Met(const std::string& family) const {
  if (!any_met()) return {};
  const std::lock_guard lock(mutex_);
  const auto found = met_.find(family);
  return found == met_.end() ? Status() : StatusOf(family, found->second);
}

Status DamageMarks::Of(const std::string& family) const {
  // Not by opening it: for want of a descriptor that fails also where there is none.
  if (rocksdb::Env::Default()->FileExists(PathOf(family)).IsNotFound()) return {};
  std::string error;
  rocksdb::ReadFileToString(rocksdb::Env::Default(), PathOf(family), &error).PermitUncheckedError();
  return StatusOf(family, error);
}

void DamageMarks::Remove(const std::string& family) {
  {
    const std::lock_guard lock(mutex_);
    met_.erase(family);
  }
  rocksdb::Env::Default()->DeleteFile(PathOf(family)).PermitUncheckedError();
}

}  // namespace ringfort::rocks
