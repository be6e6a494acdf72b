#include "rocks/patient_writes.h"

#include <filesystem>
#include <limits>
#include <system_error>
#include <thread>
#include <utility>

#include "base/pieces.h"

namespace ringfort::rocks {
namespace {

constexpr std::chrono::milliseconds kLookPause{100};

}  // namespace

/// Writes at places of its own reckoning, so that a write of which a part was made can be repeated.
class PatientWrites::File final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  File(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path, PatientWrites* writes)
      : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)), writes_(writes) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* context) override {
    return PositionedAppend(data, end_, options, context);
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& /*info*/,
                           rocksdb::IODebugContext* context) override {
    return PositionedAppend(data, end_, options, context);
  }
  rocksdb::IOStatus PositionedAppend(const rocksdb::Slice& data, std::uint64_t offset,
                                     const rocksdb::IOOptions& options,
                                     rocksdb::IODebugContext* context) override {
    const rocksdb::IOStatus status = writes_->Write(path_, data.size(), [&] {
      rocksdb::IOStatus written;
      std::uint64_t at = offset;
      ForEachPiece(data.ToStringView(), [&](std::string_view piece) {
        written = target()->PositionedAppend(piece, at, options, context);
        at += piece.size();
        return written.ok();
      });
      return written;
    });
    if (status.ok()) end_ = offset + data.size();
    return status;
  }
  rocksdb::IOStatus PositionedAppend(const rocksdb::Slice& data, std::uint64_t offset,
                                     const rocksdb::IOOptions& options,
                                     const rocksdb::DataVerificationInfo& /*info*/,
                                     rocksdb::IODebugContext* context) override {
    return PositionedAppend(data, offset, options, context);
  }
  rocksdb::IOStatus Truncate(std::uint64_t size, const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* context) override {
    end_ = size;
    return writes_->Judge(path_, target()->Truncate(size, options, context));
  }
  rocksdb::IOStatus Close(const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* context) override {
    return writes_->Judge(path_, target()->Close(options, context));
  }
  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                         rocksdb::IODebugContext* context) override {
    return writes_->Judge(path_, target()->Sync(options, context));
  }
  rocksdb::IOStatus Fsync(const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* context) override {
    return writes_->Judge(path_, target()->Fsync(options, context));
  }
  rocksdb::IOStatus RangeSync(std::uint64_t offset, std::uint64_t bytes,
                              const rocksdb::IOOptions& options,
                              rocksdb::IODebugContext* context) override {
    return writes_->Judge(path_, target()->RangeSync(offset, bytes, options, context));
  }

 private:
  const std::string path_;
  PatientWrites* const writes_;
  std::uint64_t end_ = 0;
};

PatientWrites::PatientWrites(const std::shared_ptr<rocksdb::FileSystem>& base, std::string dir,
                             WriteFailureHooks hooks)
    : FileSystemWrapper(base), dir_(std::move(dir)), hooks_(std::move(hooks)) {}

rocksdb::IOStatus PatientWrites::NewWritableFile(const std::string& path,
                                                 const rocksdb::FileOptions& options,
                                                 std::unique_ptr<rocksdb::FSWritableFile>* file,
                                                 rocksdb::IODebugContext* context) {
  const auto make = [&] { return target()->NewWritableFile(path, options, file, context); };
  if (std::filesystem::path(path).parent_path() != dir_) return make();
  // A disk may have bytes left, and no inode.
  rocksdb::IOStatus status = Repeat(path, make);
  if (status.ok()) *file = std::make_unique<File>(std::move(*file), path, this);
  return status;
}

// Where RocksDB 7 cannot replace CURRENT, it goes on to remove the manifest that is named there.
// Other renames must not wait: a table that cannot go to the trash is removed, which makes room.
rocksdb::IOStatus PatientWrites::RenameFile(const std::string& from, const std::string& to,
                                            const rocksdb::IOOptions& options,
                                            rocksdb::IODebugContext* context) {
  const auto rename = [&] { return target()->RenameFile(from, to, options, context); };
  return to.ends_with("/CURRENT") ? Repeat(to, rename) : rename();
}

void PatientWrites::WaitForRoom() {
  // Where it cannot wait, the write itself fails.
  Write(dir_, 0, [] { return rocksdb::IOStatus::OK(); }).PermitUncheckedError();
}

rocksdb::IOStatus PatientWrites::Write(const std::string& path, std::uint64_t bytes,
                                       const std::function<rocksdb::IOStatus()>& write) {
  return Repeat(path, [&] {
    return FreeBytes(dir_) < bytes + kLeftFreeBytes
               ? rocksdb::IOStatus::NoSpace("no room for " + path)
               : write();
  });
}

rocksdb::IOStatus PatientWrites::Repeat(const std::string& path,
                                        const std::function<rocksdb::IOStatus()>& call) {
  for (bool again = false;; again = true) {
    rocksdb::IOStatus status = call();
    if (status.IsNoSpace() && !again) ++waiting_;
    if (status.IsNoSpace() && AwaitRoom(path, again)) continue;
    if (status.IsNoSpace() || again) --waiting_;
    return Judge(path, std::move(status));
  }
}

bool PatientWrites::AwaitRoom(const std::string& path, bool again) {
  if (!hooks_.on_closed_while_full || phase_ == Phase::kOpening) return false;
  if (phase_ == Phase::kClosing) hooks_.on_closed_while_full();
  if (!again && hooks_.on_waiting) {
    hooks_.on_waiting("the write of " + path +
                      " waits for room: its disk is full (make room there; reads go on)");
  }
  std::this_thread::sleep_for(kLookPause);
  return true;
}

rocksdb::IOStatus PatientWrites::Judge(const std::string& path, rocksdb::IOStatus status) const {
  if (status.ok() || status.IsNotSupported() || !hooks_.on_failed) return status;
  hooks_.on_failed(
      status.IsNoSpace()
          ? Status(Code::kDiskFull, "cannot write " + path +
                                        ": its disk is full (make room there, then "
                                        "start the node again)")
          : Status(Code::kIoError, "cannot write " + path + ": " + status.ToString() +
                                       " (check the disk, then start the node again)"));
  return status;
}

std::uint64_t FreeBytes(const std::string& dir) {
  std::error_code unknown;  // Then the writes show what is wrong with the disk.
  const std::filesystem::space_info found = std::filesystem::space(dir, unknown);
  return unknown ? std::numeric_limits<std::uint64_t>::max() : found.available;
}

}  // namespace ringfort::rocks
