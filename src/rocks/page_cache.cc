#include "rocks/page_cache.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <system_error>
#include <utility>

#include <google/protobuf/io/coded_stream.h>
#include <rocksdb/compression_type.h>

#include "base/disk_wait.h"
#include "rocks/level0_guard.h"
#include "rocks/read_breaker.h"

namespace ringfort::rocks {
namespace {

/// Null: this thread may wait. RocksDB hands its files nothing that belongs to the read.
PageCacheOnly*& ScopeOfThread() {
  thread_local PageCacheOnly* scope = nullptr;
  return scope;
}

/// Whether the kernel has these bytes, or is reading them: cachestat(2), Linux 6.5.
bool HasPages(int fd, std::uint64_t offset, std::size_t bytes) {
  constexpr int kCachestat = 451;  // Older headers do not name it.
  static const auto kPageBytes = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  const std::uint64_t range[] = {offset, bytes};
  struct {
    std::uint64_t cached, dirty, writeback, evicted, recently_evicted;
  } pages{};
  return ::syscall(kCachestat, fd, range, &pages, 0) == 0 &&
         pages.cached == (offset + bytes - 1) / kPageBytes - offset / kPageBytes + 1;
}

/// All of them, or false. RWF_NOWAIT alone would start to read what is missing, and wait for a
/// place in the disk's queue.
bool ReadCached(int fd, std::uint64_t offset, std::span<char> to) {
  const iovec piece{to.data(), to.size()};
  return HasPages(fd, offset, to.size()) &&
         ::preadv2(fd, &piece, 1, static_cast<off_t>(offset), RWF_NOWAIT) == std::ssize(to);
}

/// A block of a table ends with the kind of its compression and a checksum. One that is compressed
/// begins with its size as a varint (BlockBasedTableOptions::format_version 2 and later).
std::size_t UnpackedBytes(std::span<const char> block) {
  constexpr std::size_t kTrailerBytes = 5;
  if (block.size() <= kTrailerBytes ||
      block.last(kTrailerBytes).front() == rocksdb::kNoCompression) {
    return block.size();
  }
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const std::uint8_t*>(block.data()),
                                            static_cast<int>(block.size()));
  std::uint32_t bytes = 0;
  return in.ReadVarint32(&bytes) ? std::max<std::size_t>(bytes, block.size()) : SIZE_MAX;
}

/// Ends with the text of errno, as RocksDB's own errors do.
rocksdb::IOStatus FileError(int error, const std::string& doing) {
  const std::string cause = std::generic_category().message(error);
  return error == ENOENT ? rocksdb::IOStatus::PathNotFound(doing, cause)
                         : rocksdb::IOStatus::IOError(doing, cause);
}

}  // namespace

/// RocksDB's own file does not tell its descriptor.
class PageCacheOnly::Table final : public rocksdb::FSRandomAccessFile {
 public:
  Table(int fd, std::string path) : fd_(fd), path_(std::move(path)) {
    ::fcntl(fd_, F_SETFL, O_NOATIME);  // To note the time of a read may wait for the journal.
  }
  ~Table() override { ::close(fd_); }
  Table(const Table&) = delete;
  Table& operator=(const Table&) = delete;

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes,
                         const rocksdb::IOOptions& /*options*/, rocksdb::Slice* result,
                         char* scratch, rocksdb::IODebugContext* /*context*/) const override {
    result->clear();
    PageCacheOnly* const scope = ScopeOfThread();
    if (scope != nullptr) return scope->Read(fd_, offset, {scratch, bytes}, result);
    ReadBreaker* const breaker = ReadBreaker::Current();
    if (breaker != nullptr && !breaker->MayRead()) return rocksdb::IOStatus::Busy();
    rocksdb::IOStatus status = ReadWaiting(offset, {scratch, bytes}, result);
    if (breaker != nullptr) breaker->OnRead(UnpackedBytes(result->ToStringView()));
    return status;
  }

  rocksdb::IOStatus Prefetch(std::uint64_t offset, std::size_t bytes,
                             const rocksdb::IOOptions& /*options*/,
                             rocksdb::IODebugContext* /*context*/) override {
    if (ScopeOfThread() == nullptr) ::readahead(fd_, static_cast<off_t>(offset), bytes);
    return rocksdb::IOStatus::OK();
  }

  void Hint(AccessPattern pattern) override {
    ::posix_fadvise(fd_, 0, 0, pattern == kRandom ? POSIX_FADV_RANDOM : POSIX_FADV_NORMAL);
  }

 private:
  /// Fewer bytes only where the file ends.
  rocksdb::IOStatus ReadWaiting(std::uint64_t offset, std::span<char> to,
                                rocksdb::Slice* result) const {
    // A large read takes long from the page cache, too, and holds memory [node.disk-threads].
    constexpr std::size_t kSmallBytesMax = std::size_t{64} << 10;
    std::optional<DiskWait> wait;
    if (to.size() <= kSmallBytesMax) wait.emplace();
    std::size_t done = 0;
    while (done < to.size()) {
      const ssize_t read = TEMP_FAILURE_RETRY(
          ::pread(fd_, &to[done], to.size() - done, static_cast<off_t>(offset + done)));
      if (read == 0) break;
      if (const int error = errno; read < 0) {
        return FileError(error, "reading " + path_ + " at " + std::to_string(offset + done));
      }
      done += static_cast<std::size_t>(read);
    }
    *result = {to.data(), done};
    return rocksdb::IOStatus::OK();
  }

  const int fd_;
  const std::string path_;
};

class PageCacheOnly::FileSystem final : public rocksdb::FileSystemWrapper {
 public:
  FileSystem() : FileSystemWrapper(Default()) {}

  [[nodiscard]] const char* Name() const override { return "ringfort.PageCacheOnly"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& /*options*/,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* /*context*/) override {
    file->reset();
    if (Level0Guard::MustOpen()) ScopeOfThread() = nullptr;  // Rather wait for the disk.
    if (ScopeOfThread() != nullptr) return ScopeOfThread()->Miss();
    ReadBreaker* const breaker = ReadBreaker::Current();
    if (breaker != nullptr && !breaker->MayOpen()) return rocksdb::IOStatus::Busy();
    const auto fd = TEMP_FAILURE_RETRY(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (const int error = errno; fd < 0) return FileError(error, "opening " + path);
    *file = std::make_unique<Table>(static_cast<int>(fd), path);
    return rocksdb::IOStatus::OK();
  }
};

std::shared_ptr<rocksdb::FileSystem> PageCacheOnly::MakeFileSystem() {
  return std::make_shared<FileSystem>();
}

Status PageCacheOnly::Probe(const std::string& path) {
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  char byte = 0;
  rocksdb::Slice read;
  rocksdb::IOStatus status = FileSystem().NewRandomAccessFile(path, {}, &file, nullptr);
  if (status.ok()) status = file->Read(0, 1, {}, &read, &byte, nullptr);
  if (!status.ok()) return {Code::kIoError, status.ToString()};
  PageCacheOnly scope(1);
  if (file->Read(0, 1, {}, &read, &byte, nullptr).ok()) return Status::Ok();
  return {Code::kUnsupported, "they need Linux 6.5, and a file system such as ext4 or XFS"};
}

PageCacheOnly::PageCacheOnly(std::size_t bytes_max) : bytes_left_(bytes_max) {
  ScopeOfThread() = this;
}

PageCacheOnly::~PageCacheOnly() {
  ScopeOfThread() = nullptr;
}

rocksdb::IOStatus PageCacheOnly::Read(int fd, std::uint64_t offset, std::span<char> to,
                                      rocksdb::Slice* result) {
  if (missed_ || to.size() > bytes_left_ || !ReadCached(fd, offset, to)) return Miss();
  const std::size_t unpacked = UnpackedBytes(to);
  if (unpacked > bytes_left_) return Miss();
  bytes_left_ -= unpacked;
  *result = {to.data(), to.size()};
  return rocksdb::IOStatus::OK();
}

rocksdb::IOStatus PageCacheOnly::Miss() {
  missed_ = true;
  return rocksdb::IOStatus::Busy();
}

}  // namespace ringfort::rocks
