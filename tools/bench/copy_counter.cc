// Preloaded by `scripts/bench copies`: counts the bytes that a process copies or fills, in calls of
// 1,000 bytes or more. The sum is the first eight bytes of the file that RINGFORT_COPY_COUNTER
// names.
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstdlib>

namespace {

constexpr std::size_t kCountedBytesMin = 1000;

std::atomic<std::uint64_t>* MapSum() {
  const char* const path = std::getenv("RINGFORT_COPY_COUNTER");
  const int fd = path == nullptr ? -1 : ::open(path, O_RDWR | O_CLOEXEC);
  if (fd < 0) return nullptr;
  void* const mapped =
      ::mmap(nullptr, sizeof(std::uint64_t), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  ::close(fd);
  return mapped == MAP_FAILED ? nullptr : static_cast<std::atomic<std::uint64_t>*>(mapped);
}

/// Null, too, while the libraries before this one start.
std::atomic<std::uint64_t>* const kSum = MapSum();

void Count(std::size_t bytes) {
  if (bytes >= kCountedBytesMin && kSum != nullptr)
    kSum->fetch_add(bytes, std::memory_order_relaxed);
}

}  // namespace

extern "C" {

// The C library's own, by their second names. To look the first ones up would take a copy.
void* LibraryMove(void* to, const void* from, std::size_t bytes,
                  std::size_t room) asm("__memmove_chk");
void* LibraryFill(void* to, int byte, std::size_t bytes, std::size_t room) asm("__memset_chk");

[[gnu::visibility("default")]] void* memmove(void* to, const void* from,
                                             std::size_t bytes) noexcept {
  Count(bytes);
  return LibraryMove(to, from, bytes, bytes);
}

[[gnu::visibility("default"), gnu::alias("memmove")]] void* memcpy(void* to, const void* from,
                                                                   std::size_t bytes) noexcept;

[[gnu::visibility("default")]] void* memset(void* to, int byte, std::size_t bytes) noexcept {
  Count(bytes);
  return LibraryFill(to, byte, bytes, bytes);
}

}  // extern "C"
