// A file system on which some threads cannot always open and read tables.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <rocksdb/file_system.h>

#include "base/random.h"
#include "rocks/rocks_options.h"

namespace ringfort::rocks {

class FailingReads final : public rocksdb::FileSystemWrapper {
 public:
  FailingReads() : FileSystemWrapper(Options().file_system) {}

  /// From now on one in `n` fails for this thread; 0: none.
  static void OnThisThread(std::uint64_t n, Random random) { OfThread() = {n, random}; }
  /// Whether one has failed for this thread since it asked last.
  static bool TakeFailure() { return std::exchange(OfThread().has_failed, false); }

  [[nodiscard]] const char* Name() const override { return "FailingReads"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* context) override {
    rocksdb::IOStatus status = Draw();
    if (status.ok()) status = target()->NewRandomAccessFile(path, options, file, context);
    if (status.ok()) *file = std::make_unique<Table>(std::move(*file));
    return status;
  }

 private:
  struct Luck {
    std::uint64_t one_in;
    Random random;
    bool has_failed = false;
  };

  class Table final : public rocksdb::FSRandomAccessFileOwnerWrapper {
   public:
    using FSRandomAccessFileOwnerWrapper::FSRandomAccessFileOwnerWrapper;

    rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes,
                           const rocksdb::IOOptions& options, rocksdb::Slice* result, char* scratch,
                           rocksdb::IODebugContext* context) const override {
      const rocksdb::IOStatus status = Draw();
      return status.ok() ? target()->Read(offset, bytes, options, result, scratch, context)
                         : status;
    }
  };

  static Luck& OfThread() {
    thread_local Luck luck{0, Random(0)};
    return luck;
  }
  static rocksdb::IOStatus Draw() {
    Luck& luck = OfThread();
    if (luck.one_in == 0 || !luck.random.OneIn(luck.one_in)) return {};
    luck.has_failed = true;
    return rocksdb::IOStatus::IOError("as the test wants it");
  }
};

}  // namespace ringfort::rocks
