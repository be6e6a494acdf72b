// This process as the kernel sees it.
#include <sys/resource.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <system_error>

#include "monitor/metrics.h"

namespace ringfort::monitor {

ProcessFigures ReadProcess() {
  ProcessFigures figures;
  struct rusage usage{};
  if (::getrusage(RUSAGE_SELF, &usage) == 0) {
    for (const timeval& part : {usage.ru_utime, usage.ru_stime}) {
      figures.cpu_seconds +=
          static_cast<double>(part.tv_sec) + static_cast<double>(part.tv_usec) / 1e6;
    }
  }
  std::uint64_t all_pages = 0;
  std::uint64_t resident_pages = 0;
  std::ifstream("/proc/self/statm") >> all_pages >> resident_pages;
  figures.resident_bytes = resident_pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  std::error_code unknown;  // What cannot be counted is 0.
  const auto entries = [&unknown](const char* directory) {
    const std::filesystem::directory_iterator all(directory, unknown);
    return static_cast<std::uint64_t>(std::distance(begin(all), end(all)));
  };
  figures.open_descriptors = entries("/proc/self/fd");
  figures.threads = entries("/proc/self/task");
  struct rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) figures.descriptors_max = limit.rlim_cur;
  return figures;
}

}  // namespace ringfort::monitor
