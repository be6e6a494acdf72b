#include "server/control_group.h"

#include <algorithm>
#include <fstream>
#include <vector>

namespace ringfort::server {
namespace {

/// The numbers that the file begins with. "max" and -1 are none.
std::vector<std::uint64_t> ReadNumbers(const std::string& path) {
  std::ifstream file(path);
  std::vector<std::uint64_t> numbers;
  for (std::int64_t number = 0; file >> number && number > 0;) {
    numbers.push_back(static_cast<std::uint64_t>(number));
  }
  return numbers;
}

/// Of the process's groups with that controller, and of all above them. The file has lines
/// "ID:CONTROLLERS:PATH", with no controllers in version 2.
std::vector<std::string> DirectoriesOf(const std::string& controller, const std::string& root) {
  std::vector<std::string> directories;
  std::ifstream file(root + "/proc/self/cgroup");
  for (std::string line; std::getline(file, line);) {
    const std::size_t first = line.find(':');
    const std::size_t second = line.find(':', first + 1);
    if (first == std::string::npos || second == std::string::npos) continue;
    const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    std::string mount = root + "/sys/fs/cgroup";
    if (controllers != ",,") {
      if (!controllers.contains("," + controller + ",")) continue;
      mount += "/" + controller;
    }
    std::string group = line.substr(second + 1);
    while (true) {
      directories.push_back(mount + group);
      const std::size_t slash = group.rfind('/');
      if (slash == std::string::npos) break;
      group.resize(slash);
    }
  }
  return directories;
}

}  // namespace

std::uint64_t GroupMemory(const std::string& root) {
  std::uint64_t least = kUnlimited;
  for (const std::string& directory : DirectoriesOf("memory", root)) {
    for (const char* file : {"/memory.max", "/memory.limit_in_bytes"}) {
      const std::vector<std::uint64_t> limit = ReadNumbers(directory + file);
      if (!limit.empty()) least = std::min(least, limit.front());
    }
  }
  return least;
}

std::uint64_t GroupProcessors(const std::string& root) {
  std::uint64_t least = kUnlimited;
  for (const std::string& directory : DirectoriesOf("cpu", root)) {
    std::vector<std::uint64_t> quota_and_period;
    for (const char* file : {"/cpu.max", "/cpu.cfs_quota_us", "/cpu.cfs_period_us"}) {
      for (const std::uint64_t us : ReadNumbers(directory + file)) quota_and_period.push_back(us);
    }
    if (quota_and_period.size() != 2) continue;
    least = std::min(least, (quota_and_period[0] - 1) / quota_and_period[1] + 1);
  }
  return least;
}

}  // namespace ringfort::server
