#include "tools/chaos/own_nodes.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/use_future.hpp>
#include <csignal>
#include <fstream>
#include <iterator>
#include <thread>
#include <utility>

#include "tools/chaos/clock.h"
#include "tools/chaos/free_port.h"

namespace ringfort::chaos {
namespace {

constexpr const char* kShim = "libringfort_machine_shim.so";

}  // namespace

Result<std::unique_ptr<OwnNodes>> OwnNodes::Make(OwnNodesOptions options) {
  if (options.programs.string().find_first_of(":;") != std::string::npos) {
    return Status(Code::kInvalidArgument,
                  "no library can be loaded from " + options.programs.string() +
                      ", for it has ':' or ';' in its name (name a link to it with --programs)");
  }
  for (const char* program : {"ringfortd", "ringfortctl", kShim}) {
    if (!std::filesystem::exists(options.programs / program)) {
      return Status(Code::kNotFound, (options.programs / program).string() +
                                         " is not there (build it, or name the folder of the "
                                         "programs with --programs=DIR)");
    }
  }
  std::unique_ptr<OwnNodes> nodes(new OwnNodes(std::move(options)));
  if (Status status = nodes->Prepare(); !status.ok()) return status;
  return nodes;
}

OwnNodes::~OwnNodes() {
  for (auto& [id, node] : nodes_) {
    node.process.reset();
    if (node.disk) node.disk->Unmount();
  }
}

Status OwnNodes::Prepare() {
  std::error_code error;
  std::filesystem::create_directories(options_.dir, error);
  if (error) {
    return {Code::kIoError, "cannot make " + options_.dir.string() + ": " + error.message()};
  }
  const std::uint32_t last = options_.nodes + options_.spares;
  for (std::uint32_t id = 1; id <= last; ++id) {
    Node& node = nodes_[id];
    node.port = FreePort();
    if (options_.power_disks) {
      constexpr std::uint64_t kDiskBytes = std::uint64_t{4}
                                           << 30;  // Of which few are ever written.
      const std::string name = "disk-" + std::to_string(id);
      Result<PowerDisk> disk =
          PowerDisk::Make(options_.dir / (name + ".img"), options_.dir / name, kDiskBytes);
      if (!disk.ok()) return disk.status();
      node.disk = *std::move(disk);
    }
    node.machine =
        std::make_unique<Machine>((options_.dir / ("machine-" + std::to_string(id))).string());
  }
  if (options_.separate_machines) {
    machines_ = std::make_unique<SeparateMachines>(last, options_.dir.string());
    network_ = machines_.get();
  } else if (Status opened = OpenRelay(last); !opened.ok()) {
    return opened;
  }
  WriteConfig();
  if (!options_.secure) return Status::Ok();
  auto certificates =
      Certificates::Make(options_.programs / "ringfortctl", options_.dir / "certs", last);
  if (!certificates.ok()) return certificates.status();
  certificates_.emplace(*std::move(certificates));
  return Status::Ok();
}

Status OwnNodes::OpenRelay(std::uint32_t last) {
  relay_ = std::make_unique<Relay>();
  network_ = relay_.get();
  for (std::uint32_t from = 1; from <= last; ++from) {
    for (std::uint32_t to = 1; to <= last; ++to) {
      if (from == to) continue;
      const Result<std::string> door = relay_->Open(from, to, nodes_[to].port);
      if (!door.ok()) return door.status();
      std::string& via = nodes_[from].peer_via;
      via += (via.empty() ? "--peer_via=" : ",") + std::to_string(to) + "=" + *door;
    }
  }
  return Status::Ok();
}

void OwnNodes::WriteConfig() const {
  std::ofstream config(options_.dir / "cluster.textproto");
  config << "cluster_name: \"chaos\"\nshards: " << options_.shards << "\n";
  for (std::uint32_t node = 1; node <= options_.nodes; ++node) {
    config << "nodes { id: " << node << " address: \"" << AddressOf(node) << "\" zone: \"zone-"
           << node << "\" }\n";
  }
}

std::string OwnNodes::AddressOf(std::uint32_t node) const {
  const std::string port = std::to_string(nodes_.at(node).port);
  return (machines_ == nullptr ? "127.0.0.1" : SeparateMachines::AddressOf(node)) + ":" + port;
}

std::filesystem::path OwnNodes::DataDir(std::uint32_t node) const {
  const std::string id = std::to_string(node);
  return options_.power_disks ? options_.dir / ("disk-" + id) / "node"
                              : options_.dir / ("node-" + id);
}

std::filesystem::path OwnNodes::LogFile(std::uint32_t node) const {
  return options_.dir / ("node-" + std::to_string(node) + ".log");
}

std::vector<std::string> OwnNodes::seeds() const {
  std::vector<std::string> seeds;
  for (std::uint32_t node = 1; node <= options_.nodes; ++node) seeds.push_back(AddressOf(node));
  return seeds;
}

std::string OwnNodes::tls() const {
  return certificates_ ? certificates_->OfOperator() : "";
}

void OwnNodes::Start(std::uint32_t id, const std::vector<std::string>& flags) {
  const std::lock_guard lock(mutex_);
  Node& node = Find(id);
  Notice(id, &node);
  if (node.process != nullptr) return;
  std::vector<std::string> words;
  if (machines_ != nullptr) words = machines_->RunOn(id);
  std::ranges::move(node.machine->RunWith(options_.programs / kShim), std::back_inserter(words));
  words.insert(
      words.end(),
      {(options_.server.empty() ? options_.programs / "ringfortd" : options_.server).string(),
       "--node=" + std::to_string(id), "--data_dir=" + DataDir(id).string(),
       "--nodes_on_machine=" + std::to_string(options_.nodes + options_.spares)});
  if (certificates_) {
    words.push_back("--tls=" + certificates_->OfNode(id));
  } else if (machines_ != nullptr && options_.server.empty()) {
    words.emplace_back("--insecure");  // Nobody else reaches the addresses of these machines.
  }
  if (options_.mixed_loops && id % 2 == 0) words.emplace_back("--io_threads=3");
  if (!node.peer_via.empty()) words.push_back(node.peer_via);
  if (id <= options_.nodes) {
    words.push_back("--config=" + (options_.dir / "cluster.textproto").string());
  } else {
    std::string seeds;
    for (const std::string& seed : this->seeds()) seeds += (seeds.empty() ? "" : ",") + seed;
    words.insert(words.end(), {"--join=" + seeds, "--listen=" + AddressOf(id),
                               "--zone=zone-" + std::to_string(id)});
  }
  words.append_range(options_.flags);
  words.append_range(flags);
  network_->OnListening(id, true);
  node.process = boost::asio::post(starter_, boost::asio::use_future([&] {
                                     return std::make_unique<Process>(words, LogFile(id).string());
                                   }))
                     .get();
}

void OwnNodes::Notice(std::uint32_t id, Node* node) {
  if (node->process == nullptr) return;
  const std::optional<int> code = node->process->Wait(std::chrono::milliseconds(0));
  if (!code) return;
  node->ended = code;
  node->process.reset();
  network_->OnListening(id, false);
}

void OwnNodes::Kill(std::uint32_t id) {
  const std::lock_guard lock(mutex_);
  Node& node = Find(id);
  Notice(id, &node);
  if (node.process == nullptr) return;
  node.process->Kill();
  node.process.reset();
  network_->OnListening(id, false);
}

std::optional<int> OwnNodes::Stop(std::uint32_t id, std::chrono::milliseconds limit) {
  const pid_t asked = pid(id);
  if (asked == 0) return 0;
  ::kill(asked, SIGTERM);
  for (const auto end = Clock::now() + limit; Clock::now() < end;) {
    if (const std::optional<int> code = EndedByItself(id)) return code;
    std::this_thread::sleep_for(std::chrono::milliseconds(5));  // Between two looks.
  }
  Kill(id);
  return std::nullopt;
}

Status OwnNodes::CutPower(const std::vector<std::uint32_t>& nodes) {
  Status all;
  for (const std::uint32_t id : nodes) {
    if (Status cut = Find(id).disk->CutPower(); !cut.ok()) all = cut;
  }
  for (const std::uint32_t id : nodes) {
    Kill(id);
    EndedByItself(id);  // Its disk may have ended it a moment before.
  }
  return all;
}

Status OwnNodes::RestorePower(const std::vector<std::uint32_t>& nodes) {
  Status all;
  for (const std::uint32_t id : nodes) {
    if (Status restored = Find(id).disk->Restore(); !restored.ok()) all = restored;
  }
  return all;
}

void OwnNodes::Freeze(std::uint32_t id) {
  const std::lock_guard lock(mutex_);
  if (const Node& node = Find(id); node.process != nullptr) node.process->Signal(SIGSTOP);
}

void OwnNodes::Thaw(std::uint32_t id) {
  const std::lock_guard lock(mutex_);
  if (const Node& node = Find(id); node.process != nullptr) node.process->Signal(SIGCONT);
}

std::optional<int> OwnNodes::EndedByItself(std::uint32_t id) {
  const std::lock_guard lock(mutex_);
  Node& node = Find(id);
  Notice(id, &node);
  return std::exchange(node.ended, std::nullopt);
}

pid_t OwnNodes::pid(std::uint32_t id) {
  const std::lock_guard lock(mutex_);
  const Node& node = Find(id);
  return node.process == nullptr ? 0 : node.process->pid();
}

std::string OwnNodes::LastLine(std::uint32_t node) const {
  return LastLineOf(LogFile(node).string());
}

}  // namespace ringfort::chaos
