// Nodes that a run starts for itself, each with a machine and a network that can be faulty.
#pragma once

#include <boost/asio/thread_pool.hpp>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "ringfort/client.h"
#include "tools/chaos/certificates.h"
#include "tools/chaos/machine_faults.h"
#include "tools/chaos/nodes.h"
#include "tools/chaos/power.h"
#include "tools/chaos/process.h"
#include "tools/chaos/relay.h"
#include "tools/chaos/separate_machines.h"

namespace ringfort::chaos {

struct OwnNodesOptions {
  std::uint32_t nodes = 3;
  /// Nodes with higher ids that may join.
  std::uint32_t spares = 0;
  std::uint32_t shards = 16;
  /// Of ringfortd and the library of machine_shim.cc.
  std::filesystem::path programs;
  /// The ringfortd to start; empty: that of `programs`.
  std::filesystem::path server = {};
  /// For configs, logs and data. Made where it is not there.
  std::filesystem::path dir;
  /// Each node has a network namespace of its own: SeparateMachines::Enter was ok. Else a relay is
  /// between them.
  bool separate_machines = false;
  /// Each node has a disk that can lose power: PrepareForPowerLoss was ok.
  bool power_disks = false;
  /// They talk TLS, and so must their clients.
  bool secure = false;
  /// Nodes with an even id have three event loops, however few processors the machine has.
  bool mixed_loops = false;
  /// More flags for every node.
  std::vector<std::string> flags = {};
};

/// Thread-safe. Ends its processes when it goes; the directory stays.
class OwnNodes final : public Nodes {
 public:
  /// Starts nothing. kNotFound: a program is missing.
  static Result<std::unique_ptr<OwnNodes>> Make(OwnNodesOptions options);
  ~OwnNodes() override;
  OwnNodes(const OwnNodes&) = delete;
  OwnNodes& operator=(const OwnNodes&) = delete;

  [[nodiscard]] std::uint32_t count() const override { return options_.nodes; }
  [[nodiscard]] std::uint32_t spares() const override { return options_.spares; }
  [[nodiscard]] std::vector<std::string> seeds() const override;
  [[nodiscard]] std::string tls() const override;
  /// Null: not OwnNodesOptions::secure. One thread at a time.
  [[nodiscard]] Certificates* certificates() { return certificates_ ? &*certificates_ : nullptr; }
  [[nodiscard]] Network& network() { return *network_; }
  [[nodiscard]] Machine& machine(std::uint32_t node) { return *Find(node).machine; }
  [[nodiscard]] std::filesystem::path DataDir(std::uint32_t node) const;

  using Nodes::Start;
  /// A spare joins.
  void Start(std::uint32_t node, const std::vector<std::string>& flags) override;
  void Kill(std::uint32_t node) override;
  std::optional<int> Stop(std::uint32_t node, std::chrono::milliseconds limit) override;
  void Freeze(std::uint32_t node) override;
  void Thaw(std::uint32_t node) override;
  std::optional<int> EndedByItself(std::uint32_t node) override;
  [[nodiscard]] pid_t pid(std::uint32_t node) override;
  [[nodiscard]] std::string LastLine(std::uint32_t node) const override;

  /// What their disks had not synced is gone, and the processes too.
  Status CutPower(const std::vector<std::uint32_t>& nodes);
  /// Their disks are there again.
  Status RestorePower(const std::vector<std::uint32_t>& nodes);

 private:
  struct Node {
    std::uint16_t port = 0;
    std::unique_ptr<Machine> machine;
    std::string peer_via;
    std::optional<PowerDisk> disk;
    /// Null: it does not run, or its end was taken notice of.
    std::unique_ptr<Process> process;
    /// It ended by itself, which nobody has asked about yet.
    std::optional<int> ended;
  };

  explicit OwnNodes(OwnNodesOptions options) : options_(std::move(options)) {}
  Status Prepare();
  Status OpenRelay(std::uint32_t last);
  void WriteConfig() const;
  /// Takes notice of a process that has ended by itself. With mutex_.
  void Notice(std::uint32_t id, Node* node);
  [[nodiscard]] Node& Find(std::uint32_t node) { return nodes_.at(node); }
  [[nodiscard]] std::string AddressOf(std::uint32_t node) const;
  [[nodiscard]] std::filesystem::path LogFile(std::uint32_t node) const;

  const OwnNodesOptions options_;
  /// Starts all processes: the kernel ends them with the thread that did, and this one lasts.
  boost::asio::thread_pool starter_{1};
  std::optional<Certificates> certificates_;
  std::unique_ptr<SeparateMachines> machines_;
  std::unique_ptr<Relay> relay_;
  /// One of these two.
  Network* network_ = nullptr;
  std::mutex mutex_;
  /// The processes with mutex_; all else stays as Make made it.
  std::map<std::uint32_t, Node> nodes_;
};

}  // namespace ringfort::chaos
