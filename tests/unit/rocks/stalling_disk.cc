#include "tests/unit/rocks/stalling_disk.h"

#include <filesystem>
#include <utility>

namespace ringfort::rocks {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

/// A sync is only noted.
class StallingDisk::File final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  File(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path, StallingDisk* disk)
      : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)), disk_(disk) {}

  using FSWritableFileOwnerWrapper::PositionedAppend;
  IOStatus PositionedAppend(const rocksdb::Slice& data, std::uint64_t offset,
                            const IOOptions& options, IODebugContext* context) override {
    return disk_->Pass(Room::kNeeded,
                       [&] { return target()->PositionedAppend(data, offset, options, context); });
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* context) override {
    return disk_->Pass(Room::kNone, [&] {
      disk_->synced_bytes_[path_] = target()->GetFileSize(options, context);
      return IOStatus::OK();
    });
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* context) override {
    return Sync(options, context);
  }
  IOStatus Close(const IOOptions& options, IODebugContext* context) override {
    return disk_->Pass(Room::kNone, [&] { return target()->Close(options, context); });
  }

 private:
  const std::string path_;
  StallingDisk* const disk_;
};

class StallingDisk::Directory final : public rocksdb::FSDirectory {
 public:
  explicit Directory(StallingDisk* disk) : disk_(disk) {}

  IOStatus Fsync(const IOOptions& /*options*/, IODebugContext* /*context*/) override {
    return disk_->Pass(Room::kNone, [] { return IOStatus::OK(); });
  }

 private:
  StallingDisk* const disk_;
};

void StallingDisk::Set(State state, std::uint64_t calls_before) {
  const std::lock_guard lock(mutex_);
  state_ = state;
  calls_before_ = calls_before;
  changed_.notify_all();
}

IOStatus StallingDisk::Pass(Room room, const std::function<IOStatus()>& call) {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return calls_before_ > 0 || state_ != State::kStalls; });
  if (calls_before_ > 0) {
    --calls_before_;
  } else if (state_ == State::kFull && room == Room::kNeeded) {
    return IOStatus::NoSpace("as the test wants it");
  }
  return call();
}

void StallingDisk::CutPower(const std::string& dir, const std::string& image, Random& random) {
  const std::lock_guard lock(mutex_);
  std::filesystem::create_directories(image);
  for (const auto& file : std::filesystem::directory_iterator(dir)) {
    const std::filesystem::path name = file.path().filename();
    // The other files are changed past this file system, and a start needs none of them.
    const bool is_manifest = name == "CURRENT" || name.string().starts_with("MANIFEST-");
    if (!is_manifest && name.extension() != ".sst" && name.extension() != ".log") continue;
    std::filesystem::copy_file(file, image / name);
    const auto synced = synced_bytes_.find(file.path());
    if (synced == synced_bytes_.end() || random.OneIn(3)) continue;
    const std::uint64_t more = random.Below(file.file_size() - synced->second + 1);
    std::filesystem::resize_file(image / name, synced->second + (random.OneIn(2) ? 0 : more));
  }
}

IOStatus StallingDisk::NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                       std::unique_ptr<rocksdb::FSWritableFile>* file,
                                       IODebugContext* context) {
  return Pass(Room::kNeeded, [&] {
    IOStatus status = target()->NewWritableFile(path, options, file, context);
    if (status.ok()) *file = std::make_unique<File>(std::move(*file), path, this);
    synced_bytes_[path] = 0;
    return status;
  });
}

IOStatus StallingDisk::NewDirectory(const std::string& /*path*/, const IOOptions& /*options*/,
                                    std::unique_ptr<rocksdb::FSDirectory>* directory,
                                    IODebugContext* /*context*/) {
  *directory = std::make_unique<Directory>(this);
  return IOStatus::OK();
}

IOStatus StallingDisk::CreateDirIfMissing(const std::string& path, const IOOptions& options,
                                          IODebugContext* context) {
  return Pass(Room::kNone, [&] { return target()->CreateDirIfMissing(path, options, context); });
}

IOStatus StallingDisk::RenameFile(const std::string& from, const std::string& to,
                                  const IOOptions& options, IODebugContext* context) {
  return Pass(Room::kNone, [&] {
    synced_bytes_.erase(to);
    if (auto moved = synced_bytes_.extract(from)) synced_bytes_[to] = moved.mapped();
    return target()->RenameFile(from, to, options, context);
  });
}

IOStatus StallingDisk::LinkFile(const std::string& from, const std::string& to,
                                const IOOptions& options, IODebugContext* context) {
  return Pass(Room::kNone, [&] { return target()->LinkFile(from, to, options, context); });
}

IOStatus StallingDisk::DeleteFile(const std::string& path, const IOOptions& options,
                                  IODebugContext* context) {
  return Pass(Room::kNone, [&] {
    synced_bytes_.erase(path);
    return target()->DeleteFile(path, options, context);
  });
}

IOStatus StallingDisk::GetChildren(const std::string& dir, const IOOptions& options,
                                   std::vector<std::string>* names, IODebugContext* context) {
  return Pass(Room::kNone, [&] { return target()->GetChildren(dir, options, names, context); });
}

}  // namespace ringfort::rocks
