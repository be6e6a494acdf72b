#include "rocks/bad_sectors.h"

#include <cerrno>
#include <system_error>
#include <utility>

namespace ringfort::rocks {
namespace {

/// RocksDB 7.8.3 keeps no errno, only its text.
bool IsBadSector(const rocksdb::Status& read) {
  return read.IsIOError() && read.ToString().ends_with(std::generic_category().message(EIO));
}

}  // namespace

class BadSectors::Table final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  Table(std::unique_ptr<rocksdb::FSRandomAccessFile> file, const BadSectors* owner)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), owner_(owner) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* context) const override {
    const auto read = [&] {
      return target()->Read(offset, bytes, options, result, scratch, context);
    };
    rocksdb::IOStatus status = read();
    if (!IsBadSector(status)) return status;
    status = read();
    if (!IsBadSector(status) || !owner_->judges_) return status;
    return rocksdb::IOStatus::Corruption(status.ToString());
  }

 private:
  const BadSectors* const owner_;
};

rocksdb::IOStatus BadSectors::NewRandomAccessFile(
    const std::string& path, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSRandomAccessFile>* file, rocksdb::IODebugContext* context) {
  rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, context);
  if (status.ok()) *file = std::make_unique<Table>(std::move(*file), this);
  return status;
}

}  // namespace ringfort::rocks
