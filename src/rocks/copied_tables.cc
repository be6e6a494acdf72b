#include "rocks/copied_tables.h"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include <rocksdb/sst_file_writer.h>

#include "rocks/rocks_status.h"
#include "rocks/snapshot_files.h"

namespace ringfort::rocks {
namespace {

/// As large as the tables that compactions make.
constexpr std::uint64_t kTableBytes = std::uint64_t{64} << 20;
constexpr std::size_t kCopiedAtOnce = std::size_t{1} << 20;

/// Begins a table when there is something to be in it, and the next one when it is full.
class TableWriter {
 public:
  TableWriter(const rocksdb::Options& options, int level, std::string dir)
      : options_(options),
        level_(level),
        dir_(std::move(dir)),
        writer_(rocksdb::EnvOptions(), options_) {}

  rocksdb::Status Add(std::string_view key, std::string_view value) {
    rocksdb::Status status;
    if (!open_) {
      name_ = "/" + std::to_string(tables_->files.size()) + ".sst";
      status = writer_.Open(dir_ + name_);
      open_ = status.ok();
    }
    if (status.ok()) {
      status = writer_.Put(rocksdb::Slice(key.data(), key.size()),
                           rocksdb::Slice(value.data(), value.size()));
    }
    if (status.ok() && writer_.FileSize() >= kTableBytes) status = Finish();
    return status;
  }

  rocksdb::Status Finish() {
    if (!open_) return {};
    open_ = false;
    rocksdb::ExternalSstFileInfo written;
    rocksdb::Status status = writer_.Finish(&written);
    rocksdb::LiveFileMetaData table;
    table.db_path = dir_;
    table.name = name_;
    table.size = written.file_size;
    table.level = level_;
    table.smallestkey = written.smallest_key;
    table.largestkey = written.largest_key;
    tables_->files.push_back(std::move(table));
    return status;
  }

  TableMetadata Take() { return std::move(tables_); }

 private:
  const rocksdb::Options options_;
  const int level_;
  const std::string dir_;
  rocksdb::SstFileWriter writer_;
  std::string name_;
  bool open_ = false;
  TableMetadata tables_ = std::make_unique<rocksdb::ExportImportFilesMetaData>();
};

}  // namespace

Result<TableMetadata> CopyTables(rocksdb::DB* db, RocksShard* shard, const std::string& dir,
                                 IoBudget budget) {
  std::error_code error;
  std::filesystem::remove_all(dir, error);
  if (!error) std::filesystem::create_directory(dir, error);
  if (error) return Status(Code::kIoError, "cannot empty " + dir + ": " + error.message());
  const std::unique_ptr<storage::Cursor> all = shard->OpenCursor();
  rocksdb::Options options = db->GetOptions(shard->family());
  // Not the store's own, which waits for room: a snapshot can be made later.
  options.env = rocksdb::Env::Default();
  TableWriter writer(options, db->NumberLevels(shard->family()) - 1, dir);
  rocksdb::Status written;
  for (bool more = true; more && written.ok();) {
    if (Status waited = budget.Await(kCopiedAtOnce); !waited.ok()) return waited;
    const Result<bool> read =
        all->Next(kCopiedAtOnce, [&](std::string_view key, std::string_view value) {
          if (written.ok()) written = writer.Add(key, value);
        });
    if (!read.ok()) return read.status();
    more = *read;
  }
  if (written.ok()) written = writer.Finish();
  if (written.IsNoSpace()) return Status(Code::kDiskFull, "no room for a snapshot in " + dir);
  if (!written.ok()) return ReadStatus(written, "write a snapshot into " + dir);
  return writer.Take();
}

}  // namespace ringfort::rocks
