// What each thread of ours does first.
#pragma once

#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdint>
#include <utility>

namespace ringfort {

/// How long a thread may run while others wait. Of those that are ready, the kernel takes the one
/// with the shorter slice first (decision 0038).
enum class TimeSlice : std::uint64_t {
  kClient = 100'000,        ///< In nanoseconds; the shortest that the kernel takes.
  kNode = 400'000,          ///< About one turn of a busy loop.
  kBackground = 3'000'000,  ///< No request waits for it.
};

/// For the calling thread. Linux has that since 6.12 (EEVDF, sched_setattr); before, nothing
/// changes.
inline void PreferSlice(TimeSlice slice) {
  // struct sched_attr, in its first version: glibc has none, and the kernel's header does not go
  // together with glibc's.
  struct {
    std::uint32_t size, policy;
    std::uint64_t flags;
    std::int32_t nice;
    std::uint32_t priority;
    std::uint64_t runtime_ns, deadline_ns, period_ns;
  } attributes{};
  if (::syscall(SYS_sched_getattr, 0, &attributes, sizeof(attributes), 0) != 0) return;
  if (attributes.policy != 0) return;  // Somebody has chosen another way for the process.
  attributes.runtime_ns = std::to_underlying(slice);
  static_cast<void>(::syscall(SYS_sched_setattr, 0, &attributes, 0));
}

/// `name`, of at most 15 characters, is for who looks at the process: top -H, ps -T, a debugger.
inline void StartThread(const char* name, TimeSlice slice = TimeSlice::kNode) {
  pthread_setname_np(pthread_self(), name);
  PreferSlice(slice);
}

}  // namespace ringfort
