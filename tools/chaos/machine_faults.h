// What is wrong with a node's machine: its disk and its clocks. The tool and a library that is
// preloaded into the node (machine_shim.cc) map one small file, so that a fault begins and ends at
// once and needs no rights.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

namespace ringfort::chaos {

/// The environment's variable that names the file.
inline constexpr const char* kMachineFile = "RINGFORT_CHAOS_MACHINE";

/// The file's content. All zero: nothing is wrong. scripts/measuring/faulty_disk.py knows where
/// the fields up to `disk_is_full` are.
struct MachineFaults {
  /// How much longer each read of a table takes, if it may wait.
  std::atomic<std::uint32_t> read_delay_us;
  /// Syncs of files and directories whose path holds `part`: 0 work, kStalls do not end before this
  /// changes, else fail with this errno. Written after `part`.
  std::atomic<std::int32_t> sync_fault;
  static constexpr std::int32_t kStalls = -1;
  /// How much longer each sync takes, of any file.
  std::atomic<std::uint32_t> sync_delay_us;
  char part[256];
  /// File systems say that nothing is free.
  std::atomic<std::uint32_t> disk_is_full;
  /// What is written to the node's log and data stays in its memory until it is synced, but for
  /// some of it: kill -9 is a loss of power then.
  std::atomic<std::uint32_t> holds_writes;

  std::atomic<std::int64_t> wall_ahead_ns;
  /// Of the monotonic clocks: they were so far ahead at that moment, and gains so much since then.
  struct Drift {
    std::int64_t since_ns;
    std::int64_t ahead_ns;
    std::int64_t per_million;
  };
  Drift drifts[2];
  /// Which of them counts.
  std::atomic<std::uint32_t> drift;
};

/// The tool's side of the file, for one node. One thread at a time.
class Machine {
 public:
  /// Makes the file, and aborts where that is impossible.
  explicit Machine(std::string file);
  ~Machine();
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  /// The words that run a program on this machine, to stand before its own. `shim`: the library
  /// that is preloaded, with no ':' or ';' in its path.
  [[nodiscard]] std::vector<std::string> RunWith(const std::filesystem::path& shim) const;

  /// `part` of a path, such as "log/"; empty: all.
  void StallSyncs(const std::string& part) { SetSyncs(part, MachineFaults::kStalls); }
  void FailSyncs(const std::string& part, int error) { SetSyncs(part, error); }
  void SlowSyncs(std::chrono::microseconds longer) {
    faults_->sync_delay_us = static_cast<std::uint32_t>(longer.count());
  }
  /// Of tables.
  void SlowReads(std::chrono::microseconds longer) {
    faults_->read_delay_us = static_cast<std::uint32_t>(longer.count());
  }
  void FillDisk() { faults_->disk_is_full = 1; }
  /// Until MendDisk. A node that is killed meanwhile has lost what it had not synced.
  void HoldWrites() { faults_->holds_writes = 1; }
  void MendDisk();

  void SetWallClock(std::chrono::nanoseconds ahead) { faults_->wall_ahead_ns = ahead.count(); }
  /// Faster or slower from now on, without a jump.
  void SetDrift(std::int64_t per_million);

 private:
  void SetSyncs(const std::string& part, std::int32_t fault);

  const std::string file_;
  MachineFaults* faults_ = nullptr;
};

}  // namespace ringfort::chaos
