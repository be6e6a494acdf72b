#include "tls/files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

namespace ringfort::tls {
namespace {

constexpr std::size_t kFileBytesMax = std::size_t{1} << 20;

class Descriptor {
 public:
  explicit Descriptor(int number) : number_(number) {}
  ~Descriptor() {
    if (number_ >= 0) ::close(number_);
  }
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  [[nodiscard]] int number() const { return number_; }

 private:
  const int number_;
};

Status Failed(const std::string& what, const std::string& path) {
  const Code code = errno == ENOENT ? Code::kNotFound : Code::kIoError;
  return {code, "cannot " + what + " " + path + ": " + std::strerror(errno)};
}

/// What root hands to another user comes by a group, as a Kubernetes secret does with `fsGroup`.
Status CheckPrivate(const std::string& path, const struct stat& found) {
  const bool is_handed_over = found.st_uid == 0 && ::geteuid() != 0;
  if ((found.st_mode & (is_handed_over ? 037 : 077)) == 0) return Status::Ok();
  return {Code::kPermissionDenied,
          is_handed_over
              ? path + " is open to others than root and the readers of its group (chmod 640 " +
                    path + "; in Kubernetes: defaultMode 0440, and fsGroup)"
              : path + " can be read by others than its owner (chmod 600 " + path + ")"};
}

Result<std::string> Read(const std::string& path, bool secret) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat found{};
  if (file.number() < 0 || ::fstat(file.number(), &found) != 0) return Failed("read", path);
  if (secret) {
    if (Status kept = CheckPrivate(path, found); !kept.ok()) return kept;
  }
  std::string text;
  std::string part(std::size_t{16} << 10, '\0');
  while (text.size() <= kFileBytesMax) {
    const ssize_t bytes = ::read(file.number(), part.data(), part.size());
    if (bytes < 0 && errno == EINTR) continue;
    if (bytes < 0) return Failed("read", path);
    if (bytes == 0) return text;
    text.append(part, 0, static_cast<std::size_t>(bytes));
  }
  return Status(Code::kInvalidArgument, path + " has more than 1 MiB (is it the right file?)");
}

}  // namespace

Result<std::string> ReadFile(const std::string& path) {
  return Read(path, false);
}

Result<std::string> ReadSecret(const std::string& path) {
  return Read(path, true);
}

Status WriteNewFile(const std::string& path, std::string_view text, bool secret) {
  const Descriptor file(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, secret ? 0600 : 0644));
  if (file.number() < 0) return Failed("make", path);
  while (!text.empty()) {
    const ssize_t bytes = ::write(file.number(), text.data(), text.size());
    if (bytes < 0 && errno == EINTR) continue;
    if (bytes < 0) return Failed("write", path);
    text.remove_prefix(static_cast<std::size_t>(bytes));
  }
  return ::fsync(file.number()) == 0 ? Status::Ok() : Failed("sync", path);
}

}  // namespace ringfort::tls
