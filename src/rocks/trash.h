// Tables that are no longer needed are removed in pieces, by a thread of RocksDB's. A disk that
// frees a large file at once keeps the log's sync waiting (decision 0063).
#pragma once

#include <cstdint>
#include <memory>

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/sst_file_manager.h>

namespace ringfort::rocks {

/// A table waits as NUMBER.sst.trash. Until the first SetRoom, tables are removed at once; so is
/// what an earlier run has left. A table with a second name, as in a snapshot, is never cut.
/// Thread-safe.
class Trash {
 public:
  /// Starts the thread. It ignores a sync of the directory that fails, and the kernel tells each
  /// descriptor only once. So `files` must not be SharedDirectories.
  explicit Trash(const std::shared_ptr<rocksdb::FileSystem>& files)
      : manager_(rocksdb::NewSstFileManager(rocksdb::Env::Default(), files, /*info_log=*/nullptr,
                                            /*trash_dir=*/"", kBytesPerSecond,
                                            /*delete_existing_trash=*/false,
                                            /*status=*/nullptr, kShareMax, kPieceBytes)) {
    SetRoom(0);
  }

  /// Further tables may wait while `spare_bytes` is at least 1 GiB above the size of those that do.
  void SetRoom(std::uint64_t spare_bytes) const {
    const bool may_wait = spare_bytes >= manager_->GetTotalTrashSize() + kSpareBytesMin;
    manager_->SetDeleteRateBytesPerSecond(may_wait ? kBytesPerSecond : 0);
  }

  /// For the options of the database.
  [[nodiscard]] const std::shared_ptr<rocksdb::SstFileManager>& manager() const { return manager_; }

 private:
  static constexpr std::uint64_t kPieceBytes = std::uint64_t{2} << 20;
  static constexpr std::int64_t kBytesPerSecond = std::int64_t{256} << 20;
  /// Of all tables. While more wait, further ones are removed at once.
  static constexpr double kShareMax = 0.25;
  static constexpr std::uint64_t kSpareBytesMin = std::uint64_t{1} << 30;

  const std::shared_ptr<rocksdb::SstFileManager> manager_;
};

}  // namespace ringfort::rocks
