// A file system that knows one directory from memory (decision 0086).
#pragma once

#include <filesystem>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include <rocksdb/file_system.h>

namespace ringfort::rocks {

/// RocksDB looks for files that it no longer needs with each export, after a compaction that has
/// failed, and every six hours. It lists its directory for that while it holds its mutex, which
/// loops need, too. With it held, it also makes sure of the directory for each new column family.
///
/// The list has the files that were made through this file system. Tables that an earlier process
/// left are not needed in it: RocksDB removes them as it opens, or knows them. Thread-safe.
class ListedDirectory final : public rocksdb::FileSystemWrapper {
 public:
  ListedDirectory(const std::shared_ptr<rocksdb::FileSystem>& base, const std::string& dir)
      : FileSystemWrapper(base), dir_(dir) {}

  /// The store is open: from now on the disk is not asked.
  void BeginToRemember();

  [[nodiscard]] const char* Name() const override { return "ringfort.ListedDirectory"; }
  rocksdb::IOStatus GetChildren(const std::string& dir, const rocksdb::IOOptions& options,
                                std::vector<std::string>* names,
                                rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus CreateDirIfMissing(const std::string& dir, const rocksdb::IOOptions& options,
                                       rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to,
                               const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override;
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override;

 private:
  /// If `change` is ok, `gone` is gone and `made` is there. Either may lie elsewhere, or be empty.
  rocksdb::IOStatus Note(rocksdb::IOStatus change, const std::filesystem::path& gone,
                         const std::filesystem::path& made);

  const std::string dir_;
  std::mutex mutex_;
  bool remembers_ = false;       // Guarded by mutex_.
  std::set<std::string> names_;  // Guarded by mutex_.
};

}  // namespace ringfort::rocks
