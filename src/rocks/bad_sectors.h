// A file system on which a bad sector under a table is damage, as a wrong checksum is.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include <rocksdb/file_system.h>

namespace ringfort::rocks {

/// A read that ends with EIO twice is Corruption [member.damage-believed]: that concerns one
/// replica, which is repaired. As an error of I/O it would end the node in a merge or an apply, and
/// again after each start. Thread-safe.
class BadSectors : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  /// The store is open. Before, Corruption would put all of it aside.
  void BeginToJudge() { judges_ = true; }

  [[nodiscard]] const char* Name() const override { return "ringfort.BadSectors"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* context) override;

 private:
  class Table;

  std::atomic<bool> judges_{false};
};

}  // namespace ringfort::rocks
