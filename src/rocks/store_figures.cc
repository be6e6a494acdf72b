// What RocksDB says of itself.
#include <cstdlib>
#include <string_view>

#include <rocksdb/version.h>

#include "rocks/family_name.h"
#include "rocks/rocks_store.h"

namespace ringfort::rocks {

std::string RocksVersion() {
  return "RocksDB " + rocksdb::GetRocksVersionAsString() +
         (ROCKSDB_FROM_SOURCE ? "" : ", Debian's binary with assertions");
}

std::string RocksStore::Describe(std::optional<ShardId> shard) const {
  using Properties = rocksdb::DB::Properties;
  std::string text;
  if (!shard) {
    db_->GetProperty(default_family_, Properties::kDBStats, &text);
    return text;
  }
  const std::lock_guard lock(handles_mutex_);  // Nothing is dropped meanwhile.
  for (const auto& [name, handle] : handles_) {
    std::string part;
    if (name.shard != *shard || !db_->GetProperty(handle, Properties::kCFStats, &part)) {
      continue;
    }
    text += FamilyName(name) + "\n" + part + "\n";
  }
  return text.empty() ? "this node has no data of that shard\n" : text;
}

std::vector<std::pair<std::string, std::uint64_t>> RocksStore::Figures() const {
  using Properties = rocksdb::DB::Properties;
  std::vector<std::pair<std::string, std::uint64_t>> figures;
  const auto add = [&figures](const std::string& property, bool known, std::uint64_t value) {
    constexpr std::string_view kPrefix = "rocksdb.";
    if (known) figures.emplace_back(property.substr(kPrefix.size()), value);
  };
  for (const std::string& of_all : {Properties::kCurSizeAllMemTables, Properties::kLiveSstFilesSize,
                                    Properties::kEstimatePendingCompactionBytes}) {
    std::uint64_t value = 0;
    const bool known = db_->GetAggregatedIntProperty(of_all, &value);
    add(of_all, known, value);
  }
  // The cache is one for all column families.
  for (const std::string& of_one :
       {Properties::kBlockCacheUsage, Properties::kBlockCacheCapacity,
        Properties::kNumRunningFlushes, Properties::kNumRunningCompactions,
        Properties::kIsWriteStopped}) {
    std::uint64_t value = 0;
    const bool known = db_->GetIntProperty(default_family_, of_one, &value);
    add(of_one, known, value);
  }
  return figures;
}

std::uint64_t RocksStore::PendingCompactionBytes() const {
  std::uint64_t bytes = 0;
  db_->GetAggregatedIntProperty(rocksdb::DB::Properties::kEstimatePendingCompactionBytes, &bytes);
  return bytes;
}

bool RocksStore::IsWriteStopped() const {
  std::uint64_t stopped = 0;
  db_->GetIntProperty(default_family_, rocksdb::DB::Properties::kIsWriteStopped, &stopped);
  return stopped != 0;
}

std::vector<std::uint64_t> RocksStore::FilesByLevel() const {
  std::vector<std::uint64_t> files;
  const std::lock_guard lock(handles_mutex_);  // Nothing is dropped meanwhile.
  for (const auto& [name, handle] : handles_) {
    std::string table;  // Two lines of headings, then one for each level: "  1       23      456".
    db_->GetProperty(handle, rocksdb::DB::Properties::kLevelStats, &table);
    std::size_t begin = table.find('\n', table.find('\n') + 1);
    for (; begin < table.size(); begin = table.find('\n', begin + 1)) {
      char* end = nullptr;
      const std::size_t level = std::strtoul(table.c_str() + begin, &end, 10);
      const std::uint64_t count = std::strtoull(end, &end, 10);
      if (level >= files.size()) files.resize(level + 1);
      files[level] += count;
    }
  }
  return files;
}

}  // namespace ringfort::rocks
