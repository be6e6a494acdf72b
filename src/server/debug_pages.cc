#include "server/debug_pages.h"

#include <execinfo.h>
#include <fcntl.h>
#include <jemalloc/jemalloc.h>
#include <semaphore.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <memory>
#include <mutex>
#include <sstream>
#include <system_error>
#include <vector>

#include "ringfort/version.h"

// Programs with another allocator go without.
#pragma weak mallctl
#pragma weak malloc_stats_print

namespace ringfort::server {
namespace {

constexpr int kStackSignal = SIGUSR2;
constexpr std::chrono::milliseconds kStackMax{100};
constexpr int kFramesMax = 48;

/// One thread at a time notes here where it is. Of whole process, since a signal has no other way.
struct Capture {
  std::atomic<pid_t> of{0};
  std::array<void*, kFramesMax> frames{};
  std::atomic<int> count{0};
  sem_t done{};
};

Capture& TheCapture() {
  static Capture* const capture = [] {
    auto* made = new Capture();  // Never destroyed: a late signal may come at any time.
    ::sem_init(&made->done, 0, 0);
    // The first call loads a library, which no signal handler may do.
    ::backtrace(made->frames.data(), kFramesMax);
    return made;
  }();
  return *capture;
}

void OnStackSignal(int /*signal*/) {
  const int error = errno;
  Capture& capture = TheCapture();
  const auto self = static_cast<pid_t>(::syscall(SYS_gettid));
  if (pid_t of = self; capture.of.compare_exchange_strong(of, 0)) {
    capture.count = ::backtrace(capture.frames.data(), kFramesMax);
    ::sem_post(&capture.done);
  }
  errno = error;
}

/// Where the thread is, a line a frame.
std::string StackOf(pid_t thread) {
  Capture& capture = TheCapture();
  struct sigaction action{};
  action.sa_handler = OnStackSignal;
  action.sa_flags = SA_RESTART;
  ::sigaction(kStackSignal, &action, nullptr);
  capture.of = thread;
  if (::syscall(SYS_tgkill, ::getpid(), thread, kStackSignal) != 0) {
    capture.of = 0;
    return "    it has ended\n";
  }
  timespec end{};
  ::clock_gettime(CLOCK_REALTIME, &end);
  end.tv_nsec += std::chrono::nanoseconds(kStackMax).count();
  end.tv_sec += end.tv_nsec / 1'000'000'000;
  end.tv_nsec %= 1'000'000'000;
  int waited = 0;
  do {
    waited = ::sem_timedwait(&capture.done, &end);
  } while (waited != 0 && errno == EINTR);
  if (waited != 0) {
    pid_t of = thread;
    if (capture.of.compare_exchange_strong(of, 0))
      return "    it is in the kernel, and stays there\n";
    while (::sem_wait(&capture.done) != 0) {  // It is noting itself just now.
    }
  }
  const std::unique_ptr<char*, void (*)(void*)> names(
      ::backtrace_symbols(capture.frames.data(), capture.count), std::free);
  std::string text;
  // The first ones are the handler's own.
  for (int i = 2; names != nullptr && i < capture.count; ++i) {
    text += std::string("    ") + names.get()[i] + "\n";
  }
  return text;
}

std::string FirstLine(const std::filesystem::path& path) {
  std::ifstream file(path);
  std::string line;
  std::getline(file, line);
  return line;
}

/// "S, 12.3 s of processor time": from /proc/.../stat, whose second field may hold anything.
std::string StateOf(const std::string& stat) {
  std::istringstream fields(stat.substr(std::min(stat.rfind(')') + 2, stat.size())));
  std::vector<std::string> after;
  for (std::string field; fields >> field;) after.push_back(field);
  constexpr std::size_t kUserTicks = 11;
  if (after.size() <= kUserTicks + 1) return "ended";
  const double ticks = std::strtod(after[kUserTicks].c_str(), nullptr) +
                       std::strtod(after[kUserTicks + 1].c_str(), nullptr);
  std::ostringstream text;
  text.precision(1);
  text << std::fixed << after[0] << ", " << ticks / static_cast<double>(::sysconf(_SC_CLK_TCK))
       << " s of processor time";
  return std::move(text).str();
}

template <typename T>
bool Set(const char* name, T value) {
  return ::mallctl != nullptr &&
         ::mallctl(name, nullptr, nullptr, static_cast<void*>(&value), sizeof(value)) == 0;
}

std::size_t Read(const char* name) {
  std::size_t value = 0;
  std::size_t size = sizeof(value);
  return ::mallctl != nullptr && ::mallctl(name, &value, &size, nullptr, 0) == 0 ? value : 0;
}

bool IsSampling() {
  bool active = false;
  std::size_t size = sizeof(active);
  return ::mallctl != nullptr && ::mallctl("prof.active", &active, &size, nullptr, 0) == 0 &&
         active;
}

}  // namespace

std::string ThreadsText() {
  static std::mutex one_at_a_time;
  const std::lock_guard lock(one_at_a_time);
  std::string text = "ringfortd " + std::string(kVersion) +
                     "; what stands in brackets is for: addr2line -Cfie ringfortd +0x...\n\n";
  std::error_code ended;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/task", ended)) {
    const std::string name = entry.path().filename();
    pid_t thread = 0;
    std::from_chars(name.data(), name.data() + name.size(), thread);
    const std::string called = FirstLine(entry.path() / "comm");
    text += name + " " + called + ": " + StateOf(FirstLine(entry.path() / "stat")) + "\n";
    text += called == "jemalloc_bg_thd" ? "    the allocator's own; it takes no signal\n"
                                        : StackOf(thread);
    text += "\n";
  }
  return text;
}

Result<std::string> HeapText(bool ends) {
  if (ends) {
    Set("prof.active", false);
    return std::string("nothing is sampled any more\n");
  }
  if (!IsSampling()) {
    if (!Set("prof.active", true)) {
      return Status(Code::kUnsupported,
                    "this allocator cannot sample (run the node with a jemalloc that can)");
    }
    return std::string(
        "from now on one allocation in 512 KiB is noted; ask again for the profile, and for "
        "/debug/heap?off when it is enough\n");
  }
  const int file = ::memfd_create("heap", MFD_CLOEXEC);
  const std::string path = "/proc/self/fd/" + std::to_string(file);
  const char* name = path.c_str();
  const bool dumped = file >= 0 && Set("prof.dump", name);
  std::ostringstream profile;
  if (dumped) profile << std::ifstream(path).rdbuf();
  if (file >= 0) ::close(file);
  if (!dumped) return Status(Code::kIoError, "the allocator cannot write its profile");
  return std::move(profile).str();
}

std::string AllocatorText() {
  if (::malloc_stats_print == nullptr) return "this allocator tells nothing of itself\n";
  std::string text;
  // Without what it says of each arena and size.
  ::malloc_stats_print(
      [](void* to, const char* part) { static_cast<std::string*>(to)->append(part); }, &text,
      "gblxe");
  return text;
}

std::uint64_t AllocatorFreeBytes() {
  Set("epoch", std::uint64_t{1});  // Has its figures reckoned anew.
  const std::size_t resident = Read("stats.resident");
  return resident - std::min(resident, Read("stats.allocated"));
}

}  // namespace ringfort::server
