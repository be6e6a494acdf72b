#include "tools/chaos/separate_machines.h"

#include <sched.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <thread>

#include "base/check.h"
#include "tools/chaos/clock.h"

namespace ringfort::chaos {
namespace {

std::string NamespaceOf(const std::string& process) {
  return "/proc/" + process + "/ns/net";
}

std::string NamespaceOf(const Process& process) {
  return NamespaceOf(std::to_string(process.pid()));
}

}  // namespace

bool Unshare(int namespaces) {
  if (::unshare(namespaces) == 0) return true;
  const uid_t uid = ::geteuid();
  const gid_t gid = ::getegid();
  if (::unshare(CLONE_NEWUSER | namespaces) != 0) return false;
  std::ofstream("/proc/self/setgroups") << "deny";
  std::ofstream("/proc/self/gid_map") << "0 " << gid << " 1";
  std::ofstream("/proc/self/uid_map") << "0 " << uid << " 1";
  return ::geteuid() == 0;
}

std::string SeparateMachines::Enter() {
  if (!Unshare(CLONE_NEWNET)) {
    return std::string("this process may not make network namespaces: ") + std::strerror(errno) +
           " (run the test as root, or allow user namespaces)";
  }
  // Only root has these in his path.
  const char* const path = std::getenv("PATH");
  ::setenv("PATH", (std::string(path == nullptr ? "/usr/bin" : path) + ":/usr/sbin:/sbin").c_str(),
           1);
  for (const char* tool : {"ip -Version", "nft --version", "nsenter --version"}) {
    const std::string command = std::string(tool) + " >/dev/null";
    RF_CHECK(std::system(command.c_str()) == 0) << tool << " does not run: run scripts/setup";
  }
  if (std::system("ip link add probe type bridge && ip link del probe") != 0 ||
      std::system("nft add table netdev probe && nft delete table netdev probe") != 0) {
    return "this kernel has no bridges, or nf_tables cannot drop packets at their ports";
  }
  return "";
}

SeparateMachines::SeparateMachines(std::uint32_t machines, const std::string& dir) : dir_(dir) {
  MustRun("ip link set lo up");
  MustRun("ip link add switch type bridge");
  MustRun("ip address add " + AddressOf(254) + "/24 dev switch");
  MustRun("ip link set switch up");
  const std::filesystem::path own = std::filesystem::read_symlink(NamespaceOf("thread-self"));
  for (std::uint32_t machine = 1; machine <= machines; ++machine) {
    machines_.push_back(std::make_unique<Process>(
        std::vector<std::string>{"/usr/bin/unshare", "--net", "sleep", "infinity"},
        dir_ + "/machines.log"));
    const Process& process = *machines_.back();
    const auto end = Clock::now() + std::chrono::seconds(10);
    std::error_code gone;
    for (auto its = own; gone || its == own;
         its = std::filesystem::read_symlink(NamespaceOf(process), gone)) {
      RF_CHECK(Clock::now() < end) << process.Output();
      std::this_thread::sleep_for(std::chrono::milliseconds(2));  // It starts.
    }
    const std::string port = "port" + std::to_string(machine);
    MustRun("ip link add " + port + " type veth peer name eth0 netns " +
            std::to_string(process.pid()));
    MustRun("ip link set " + port + " master switch up");
    const std::string there = "nsenter --net=" + NamespaceOf(process) + " ip ";
    MustRun(there + "link set lo up");
    MustRun(there + "address add " + AddressOf(machine) + "/24 dev eth0");
    MustRun(there + "link set eth0 up");
  }
}

std::string SeparateMachines::AddressOf(std::uint32_t machine) {
  return "10.77.0." + std::to_string(machine);
}

std::vector<std::string> SeparateMachines::RunOn(std::uint32_t machine) const {
  return {"/usr/bin/nsenter", "--net=" + NamespaceOf(*machines_.at(machine - 1))};
}

void SeparateMachines::Set(const std::vector<Way>& ways, const LinkState& state) {
  std::map<std::uint32_t, std::vector<std::uint32_t>> by_sender;
  for (const auto& [from, to] : ways) by_sender[from].push_back(to);
  const std::string file = dir_ + "/links.nft";
  std::ofstream rules(file);
  // One transaction: no packet sees a moment without rules.
  rules << "add table netdev links\ndelete table netdev links\ntable netdev links {\n";
  for (const auto& [from, receivers] : by_sender) {
    rules << "chain from" << from << " { type filter hook ingress device \"port" << from
          << "\" priority 0; policy accept;\n";
    for (const std::uint32_t to : receivers) {
      rules << "ip daddr " << AddressOf(to) << " " << VerdictOn(state) << "\n";
    }
    rules << "}\n";
  }
  rules << "}\n";
  rules.close();
  MustRun("nft -f " + file);
}

std::string SeparateMachines::VerdictOn(const LinkState& state) {
  if (state.cut) return "drop";
  if (state.loss_percent > 0) {
    return "numgen random mod 100 < " + std::to_string(state.loss_percent) + " drop";
  }
  const std::string name = "late";
  if (slow_wire_ == nullptr) {
    slow_wire_ = std::make_unique<SlowWire>(name);
    MustRun("ip link set " + name + " master switch up");
    // What comes from it was sent elsewhere, and it gets only what the rules send there.
    MustRun("bridge link set dev " + name +
            " learning off flood off mcast_flood off bcast_flood off");
  }
  slow_wire_->Set(state.delay, state.jitter);
  return "fwd to \"" + name + "\"";
}

void SeparateMachines::Reset(std::uint32_t node, std::uint32_t other) {
  MustRun("nsenter --net=" + NamespaceOf(*machines_.at(node - 1)) + " ss --kill dst " +
          AddressOf(other) + " >" + dir_ + "/reset.log 2>&1");
}

void SeparateMachines::MustRun(const std::string& command) {
  RF_CHECK(std::system(command.c_str()) == 0) << "failed: " << command;
}

}  // namespace ringfort::chaos
