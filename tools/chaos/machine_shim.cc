// Preloaded into a node, this is its machine's disk and clocks with the faults of
// machine_faults.h. It is not linked with anything of ours.
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <map>
#include <mutex>
#include <new>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tools/chaos/machine_faults.h"

namespace {

using ringfort::chaos::MachineFaults;

// By system calls alone: the clock is read before the program has begun.
MachineFaults* Map() {
  const char* const file = std::getenv(ringfort::chaos::kMachineFile);
  const int fd = file == nullptr ? -1 : ::open(file, O_RDONLY | O_CLOEXEC);
  if (fd < 0) return nullptr;
  void* const memory = ::mmap(nullptr, sizeof(MachineFaults), PROT_READ, MAP_SHARED, fd, 0);
  ::close(fd);
  return memory == MAP_FAILED ? nullptr : static_cast<MachineFaults*>(memory);
}

const MachineFaults* Faults() {
  static MachineFaults* const faults = Map();
  return faults;
}

template <typename Call>
Call Next(const char* name) {
  return reinterpret_cast<Call>(::dlsym(RTLD_NEXT, name));
}

bool PathHolds(int fd, const char* part) {
  char link[64];
  char path[4096] = "";
  std::snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  const ssize_t length = ::readlink(link, path, sizeof path - 1);
  return length > 0 && std::strstr(path, part) != nullptr;
}

bool Concerns(const MachineFaults& faults, int fd) {
  return PathHolds(fd, faults.part);
}

ssize_t RealWrite(int fd, const void* bytes, std::size_t count, off_t offset) {
  return ::syscall(SYS_pwrite64, fd, bytes, count, offset);
}

/// What was written and not synced: it is lost with the process. A system may write back any part
/// of it at any time. Here that happens by chance, and as soon as somebody looks at the file.
class HeldWrites {
 public:
  static HeldWrites& Get() {
    // Never destroyed: files are closed until the process has ended. In no memory of an allocator:
    // that closes files while it starts.
    alignas(HeldWrites) static std::byte place[sizeof(HeldWrites)];
    static auto* const held = new (place) HeldWrites;
    return *held;
  }

  /// Whether writes matter to this.
  [[nodiscard]] bool is_on() const {
    const MachineFaults* const faults = Faults();
    return bytes_ != 0 || (faults != nullptr && faults->holds_writes != 0);
  }

  /// False: it has to be written now.
  bool Hold(int fd, const void* bytes, std::size_t count, off_t offset) {
    if (!is_on()) return false;
    const std::lock_guard lock(mutex_);
    const File file = FileOf(fd);
    if (Faults()->holds_writes == 0 || file == File() || bytes_ > kBytesMax) {
      Write(file);
      return false;
    }
    std::vector<Piece>& pieces = files_[file];
    const auto end = offset + static_cast<off_t>(count);
    const bool first = std::none_of(pieces.begin(), pieces.end(), [&](const Piece& piece) {
      return piece.offset < end && offset < piece.offset + static_cast<off_t>(piece.bytes.size());
    });
    // Before others that were written earlier: a crash leaves holes.
    if (first && ++writes_ % kWrittenBack == 0) return false;
    pieces.push_back({fd, offset, std::string(static_cast<const char*>(bytes), count)});
    bytes_ += count;
    return true;
  }

  /// Writes what is held of that file, in its order. False, with errno: it failed.
  bool LetGo(int fd) {
    if (bytes_ == 0) return true;
    const std::lock_guard lock(mutex_);
    return Write(FileOf(fd));
  }
  void LetGo(const struct stat& found) {
    if (bytes_ == 0) return;
    const std::lock_guard lock(mutex_);
    Write({found.st_dev, found.st_ino});
  }

 private:
  using File = std::pair<dev_t, ino_t>;
  struct Piece {
    /// Open until it is let go.
    int fd;
    off_t offset;
    std::string bytes;
  };
  static constexpr std::uint64_t kWrittenBack = 5;
  static constexpr std::size_t kBytesMax = std::size_t{64} << 20;

  /// None: it is not one of the node's files of data.
  static File FileOf(int fd) {
    struct stat found{};
    const bool regular = ::fstatat(fd, "", &found, AT_EMPTY_PATH) == 0 && S_ISREG(found.st_mode);
    const bool appends = (::fcntl(fd, F_GETFL) & O_APPEND) != 0;
    const bool ours = regular && !appends && (PathHolds(fd, "/log/") || PathHolds(fd, "/data/"));
    return ours ? File(found.st_dev, found.st_ino) : File();
  }

  bool Write(const File& file) {
    const auto found = files_.find(file);
    if (found == files_.end()) return true;
    const std::vector<Piece> pieces = std::move(found->second);
    files_.erase(found);
    for (const Piece& piece : pieces) {
      bytes_ -= piece.bytes.size();
      for (std::size_t done = 0; done < piece.bytes.size();) {
        const ssize_t put =
            RealWrite(piece.fd, piece.bytes.data() + done, piece.bytes.size() - done,
                      piece.offset + static_cast<off_t>(done));
        if (put <= 0) return false;
        done += static_cast<std::size_t>(put);
      }
    }
    return true;
  }

  std::mutex mutex_;
  std::map<File, std::vector<Piece>> files_;
  std::uint64_t writes_ = 0;
  std::atomic<std::size_t> bytes_{0};
};

int SyncBy(const char* call, int fd) {
  const MachineFaults* const faults = Faults();
  if (faults != nullptr) {
    const std::uint32_t longer = faults->sync_delay_us;
    if (longer != 0) std::this_thread::sleep_for(std::chrono::microseconds(longer));
    while (faults->sync_fault == MachineFaults::kStalls && Concerns(*faults, fd)) {
      std::this_thread::sleep_for(std::chrono::milliseconds(5));  // The stall itself.
    }
    const std::int32_t error = faults->sync_fault;
    if (error > 0 && Concerns(*faults, fd)) {
      errno = error;
      return -1;
    }
  }
  if (!HeldWrites::Get().LetGo(fd)) return -1;
  return Next<int (*)(int)>(call)(fd);
}

int ReadClock(clockid_t clock, timespec* time) {
  // Not through dlsym, which allocates: an allocator reads the clock while it starts.
  return static_cast<int>(::syscall(SYS_clock_gettime, clock, time));
}

void Add(std::int64_t nanoseconds, timespec* time) {
  constexpr std::int64_t kSecond = 1'000'000'000;
  const std::int64_t sum = time->tv_sec * kSecond + time->tv_nsec + nanoseconds;
  time->tv_sec = sum / kSecond;
  time->tv_nsec = sum % kSecond;
}

template <typename Space>
int SpaceBy(int result, Space* space) {
  const MachineFaults* const faults = Faults();
  if (result == 0 && faults != nullptr && faults->disk_is_full != 0) {
    space->f_bavail = 0;
    space->f_bfree = 0;
  }
  return result;
}

}  // namespace

extern "C" {

[[gnu::visibility("default")]] ssize_t pwrite(int fd, const void* bytes, std::size_t count,
                                              off_t offset) {
  if (HeldWrites::Get().Hold(fd, bytes, count, offset)) return static_cast<ssize_t>(count);
  return RealWrite(fd, bytes, count, offset);
}

[[gnu::visibility("default")]] ssize_t pwritev(int fd, const iovec* parts, int count,
                                               off_t offset) {
  std::string joined;
  for (const iovec& part : std::span(parts, static_cast<std::size_t>(count))) {
    joined.append(static_cast<const char*>(part.iov_base), part.iov_len);
  }
  return pwrite(fd, joined.data(), joined.size(), offset);
}

[[gnu::visibility("default")]] ssize_t write(int fd, const void* bytes, std::size_t count) {
  // What has no place in it, such as a socket, is not held.
  const off_t offset = HeldWrites::Get().is_on() ? ::lseek(fd, 0, SEEK_CUR) : -1;
  if (offset >= 0 && HeldWrites::Get().Hold(fd, bytes, count, offset)) {
    ::lseek(fd, offset + static_cast<off_t>(count), SEEK_SET);
    return static_cast<ssize_t>(count);
  }
  return ::syscall(SYS_write, fd, bytes, count);
}

[[gnu::visibility("default")]] ssize_t pread(int fd, void* bytes, std::size_t count, off_t offset) {
  const std::chrono::microseconds longer(Faults() == nullptr ? 0 : Faults()->read_delay_us.load());
  if (longer.count() != 0 && PathHolds(fd, ".sst")) std::this_thread::sleep_for(longer);
  HeldWrites::Get().LetGo(fd);
  return ::syscall(SYS_pread64, fd, bytes, count, offset);
}

[[gnu::visibility("default")]] ssize_t read(int fd, void* bytes, std::size_t count) {
  HeldWrites::Get().LetGo(fd);
  return ::syscall(SYS_read, fd, bytes, count);
}

[[gnu::visibility("default")]] int close(int fd) {
  HeldWrites::Get().LetGo(fd);
  return static_cast<int>(::syscall(SYS_close, fd));
}

[[gnu::visibility("default")]] int ftruncate(int fd, off_t bytes) noexcept {
  HeldWrites::Get().LetGo(fd);
  return static_cast<int>(::syscall(SYS_ftruncate, fd, bytes));
}

[[gnu::visibility("default")]] int fallocate(int fd, int mode, off_t offset, off_t bytes) {
  HeldWrites::Get().LetGo(fd);
  return static_cast<int>(::syscall(SYS_fallocate, fd, mode, offset, bytes));
}

[[gnu::visibility("default")]] int fstat(int fd, struct stat* found) noexcept {
  HeldWrites::Get().LetGo(fd);
  return ::fstatat(fd, "", found, AT_EMPTY_PATH);
}

[[gnu::visibility("default")]] int stat(const char* path, struct stat* found) noexcept {
  const int result = ::fstatat(AT_FDCWD, path, found, 0);
  if (result != 0) return result;
  HeldWrites::Get().LetGo(*found);
  return ::fstatat(AT_FDCWD, path, found, 0);
}

[[gnu::visibility("default")]] int fdatasync(int fd) {
  return SyncBy("fdatasync", fd);
}

[[gnu::visibility("default")]] int fsync(int fd) {
  return SyncBy("fsync", fd);
}

[[gnu::visibility("default")]] int statvfs(const char* path, struct statvfs* space) noexcept {
  return SpaceBy(Next<int (*)(const char*, struct statvfs*)>("statvfs")(path, space), space);
}

[[gnu::visibility("default")]] int fstatvfs(int fd, struct statvfs* space) noexcept {
  return SpaceBy(Next<int (*)(int, struct statvfs*)>("fstatvfs")(fd, space), space);
}

[[gnu::visibility("default")]] int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const int result = ReadClock(clock, time);
  const MachineFaults* const faults = result == 0 ? Faults() : nullptr;
  if (faults == nullptr) return result;
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) {
    Add(faults->wall_ahead_ns, time);
  } else if (clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE ||
             clock == CLOCK_BOOTTIME) {
    const MachineFaults::Drift& drift = faults->drifts[faults->drift & 1U];
    timespec monotonic = *time;  // The tool has its moments of this clock.
    if (clock == CLOCK_BOOTTIME) ReadClock(CLOCK_MONOTONIC, &monotonic);
    const std::int64_t now = monotonic.tv_sec * 1'000'000'000 + monotonic.tv_nsec;
    if (drift.since_ns != 0) {
      Add(drift.ahead_ns + (now - drift.since_ns) * drift.per_million / 1'000'000, time);
    }
  }
  return result;
}

}  // extern "C"
