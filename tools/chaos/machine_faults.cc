#include "tools/chaos/machine_faults.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "tools/chaos/clock.h"

namespace ringfort::chaos {

Machine::Machine(std::string file) : file_(std::move(file)) {
  const int fd = ::open(file_.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  RF_CHECK(fd >= 0 && ::ftruncate(fd, sizeof(MachineFaults)) == 0) << "cannot make " << file_;
  void* const memory =
      ::mmap(nullptr, sizeof(MachineFaults), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  ::close(fd);
  RF_CHECK(memory != MAP_FAILED) << "cannot map " << file_;
  faults_ = static_cast<MachineFaults*>(memory);
}

Machine::~Machine() {
  ::munmap(faults_, sizeof(MachineFaults));
}

std::vector<std::string> Machine::RunWith(const std::filesystem::path& shim) const {
  std::string folders = shim.parent_path().string();
  const char* const own = std::getenv("LD_LIBRARY_PATH");
  if (own != nullptr && *own != '\0') folders += std::string(":") + own;
  return {"/usr/bin/env",
          // A sanitizer's runtime wants to come first, and does not care for what the shim plays.
          "ASAN_OPTIONS=verify_asan_link_order=0",
          // A space would cut a path in LD_PRELOAD in two.
          "LD_LIBRARY_PATH=" + folders, "LD_PRELOAD=" + shim.filename().string(),
          std::string(kMachineFile) + "=" + file_};
}

void Machine::SetSyncs(const std::string& part, std::int32_t fault) {
  RF_CHECK(part.size() < sizeof faults_->part);
  std::memcpy(faults_->part, part.c_str(), part.size() + 1);
  faults_->sync_fault = fault;
}

void Machine::MendDisk() {
  faults_->sync_fault = 0;
  faults_->sync_delay_us = 0;
  faults_->read_delay_us = 0;
  faults_->disk_is_full = 0;
  faults_->holds_writes = 0;
}

void Machine::SetDrift(std::int64_t per_million) {
  const std::int64_t now = NowNs();
  const std::uint32_t current = faults_->drift;
  const MachineFaults::Drift& before = faults_->drifts[current];
  const std::int64_t gained = (now - before.since_ns) * before.per_million / 1'000'000;
  faults_->drifts[1 - current] = {now, before.ahead_ns + gained, per_million};
  faults_->drift = 1 - current;
}

}  // namespace ringfort::chaos
