#include "tools/ctl/data/output_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <utility>

#include "base/descriptors.h"

namespace ringfort::ctl {
namespace {

constexpr mode_t kModeBits = 07777;
/// What earlier exports left that were killed stays: it may be somebody's.
constexpr int kNamesMax = 100;

std::filesystem::path DirectoryOf(std::filesystem::path path) {
  return path.remove_filename() / ".";
}

/// The rule of Linux's fs.protected_symlinks, which does not guard who reads a link himself.
bool MayBeATrap(const std::filesystem::path& path, const struct stat& link) {
  constexpr mode_t kShared = S_ISVTX | S_IWOTH;
  struct stat directory{};
  if (link.st_uid == ::geteuid()) return false;
  if (::stat(DirectoryOf(path).c_str(), &directory) != 0) return true;
  return (directory.st_mode & kShared) == kShared && directory.st_uid != link.st_uid;
}

/// What a link names, also where nothing is there yet; else the path.
Result<std::string> Behind(std::filesystem::path path) {
  constexpr int kLinksMax = 40;  // As in Linux.
  for (int links = 0; links < kLinksMax; ++links) {
    struct stat link{};
    if (::lstat(path.c_str(), &link) != 0 || !S_ISLNK(link.st_mode)) break;
    if (MayBeATrap(path, link)) {
      return Status(Code::kIoError, path.string() +
                                        " is a link of another user, in a directory that all may "
                                        "write to (give another place)");
    }
    std::error_code is_gone;
    const std::filesystem::path target = std::filesystem::read_symlink(path, is_gone);
    if (is_gone) break;
    path = path.parent_path() / target;
  }
  return path.string();
}

/// Else a new name may not outlast a loss of power. False, with errno, where that fails. A
/// directory that may only be written to cannot be opened, and some cannot be synced.
bool SyncDirectoryOf(const std::string& path) {
  const int file = ::open(DirectoryOf(path).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (file < 0) return errno == EACCES;
  const int error = ::fsync(file) == 0 ? 0 : errno;
  ::close(file);
  errno = error;
  return error == 0 || error == EINVAL || error == EROFS;
}

}  // namespace

Result<OutputFile> OutputFile::Open(const std::string& path) {
  OutputFile output(STDOUT_FILENO, path);
  if (output.is_standard_output()) return output;
  output.file_ = -1;
  Result<std::string> behind = Behind(path);
  if (!behind.ok()) return behind.status();
  struct stat there{};
  const bool is_there = ::stat(path.c_str(), &there) == 0;
  if (!is_there && errno == ELOOP) return output.Error("cannot be opened", errno);
  Status status;
  // A file without a name is reached by /dev/fd.
  if (is_there && (!S_ISREG(there.st_mode) || there.st_nlink == 0)) {
    status = output.OpenInPlace();
  } else {
    output.path_ = *std::move(behind);
    status = output.OpenBeside(is_there ? std::optional(there) : std::nullopt);
  }
  if (!status.ok()) return status;
  return output;
}

Status OutputFile::OpenInPlace() {
  // A pipe that nobody reads would be waited for without a word.
  file_ = ::open(path_.c_str(), O_WRONLY | O_TRUNC | O_CLOEXEC | O_NONBLOCK);
  if (file_ >= 0) return Status::Ok();
  if (errno != ENXIO) return Error("cannot be opened", errno);
  return {Code::kIoError, path_ + " is a pipe that nobody reads (start its reader first)"};
}

Status OutputFile::OpenBeside(const std::optional<struct stat>& before) {
  for (int i = 1; i <= kNamesMax && file_ < 0; ++i) {
    partial_path_ = path_ + ".partial" + (i == 1 ? "" : "-" + std::to_string(i));
    file_ = ::open(partial_path_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                   before ? before->st_mode & kModeBits : 0666);
    if (file_ < 0 && errno != EEXIST) break;
  }
  if (file_ < 0) return Error("cannot be made", errno);
  if (!before) return Status::Ok();
  // Only root may give a file away. With another owner the old mode could let others read it.
  const bool same_owner = ::fchown(file_, before->st_uid, before->st_gid) == 0;
  const mode_t mode = before->st_mode & kModeBits & (same_owner ? kModeBits : mode_t{0700});
  return ::fchmod(file_, mode) == 0 ? Status::Ok() : Error("cannot get its mode", errno);
}

OutputFile::OutputFile(OutputFile&& other) noexcept
    : file_(std::exchange(other.file_, -1)),
      path_(std::move(other.path_)),
      partial_path_(std::move(other.partial_path_)) {}

OutputFile::~OutputFile() {
  if (file_ < 0 || is_standard_output()) return;
  ::close(file_);
  if (!partial_path_.empty()) ::unlink(partial_path_.c_str());
}

Status OutputFile::Error(std::string_view doing, int error) const {
  const std::string name = is_standard_output() ? "standard output" : written_path();
  return {Code::kIoError, name + " " + std::string(doing) + ": " + std::strerror(error) +
                              " (give a place with room that may be written to)"};
}

Status OutputFile::Write(std::string_view bytes) {
  return WriteAll(file_, bytes) ? Status::Ok() : Error("cannot be written", errno);
}

void OutputFile::KeepWhatWasThere() {
  if (!partial_path_.empty() && ::access(path_.c_str(), F_OK) == 0) path_ += ".incomplete";
}

Status OutputFile::Finish() {
  if (is_standard_output()) return Status::Ok();
  // Some places, such as a pipe's, cannot be synced: what was written there is all there is.
  if (::fsync(file_) != 0 && errno != EINVAL && errno != EROFS) {
    return Error("cannot be synced", errno);
  }
  if (!partial_path_.empty() && ::rename(partial_path_.c_str(), path_.c_str()) != 0) {
    return Error("cannot be renamed", errno);
  }
  ::close(std::exchange(file_, -1));
  if (partial_path_.empty() || SyncDirectoryOf(path_)) return Status::Ok();
  partial_path_.clear();
  return Error("is written, but its directory cannot be synced", errno);
}

}  // namespace ringfort::ctl
