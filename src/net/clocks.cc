// The only place that reads a clock of the machine.
#include "net/clocks.h"

#include <time.h>

#include "base/check.h"

namespace ringfort::net {
namespace {

Duration ReadClock(clockid_t clock) {
  timespec now{};
  RF_CHECK(clock_gettime(clock, &now) == 0);
  return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
}

}  // namespace

MonotonicTime MonotonicNow() {
  return MonotonicTime(ReadClock(CLOCK_BOOTTIME));
}

Duration ThreadCpuTime() {
  return ReadClock(CLOCK_THREAD_CPUTIME_ID);
}

std::chrono::system_clock::time_point SystemWallClock::Now() const {
  return std::chrono::system_clock::now();
}

}  // namespace ringfort::net
