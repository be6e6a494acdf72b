// The connections between clients and nodes, in memory.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/ids.h"
#include "base/random.h"
#include "client/channel.h"
#include "node/node.h"
#include "sim/events.h"

namespace ringfort::sim {

/// HOST:PORT of a node, as the config of such a cluster names it.
std::string AddressOf(NodeId node);

/// Gives the node a request as its port would: a point request goes a way of its own.
void HandAsPortDoes(node::Node* node, node::Incoming incoming);

/// The process that runs at a node's address; null, both: none does.
struct Listener {
  const Process* process = nullptr;
  node::Node* node = nullptr;
};

/// Where a client finds the nodes.
struct ClientWorld {
  Events* events;
  /// Whether all is lost that goes from the one to the other; nodes and clients by their number.
  std::function<bool(std::uint32_t from, std::uint32_t to)> is_cut;
  std::function<Listener(NodeId)> at;
  /// A node let a request fall without an answer though it lives.
  std::function<void(const std::string&)> complain;
};

/// One client's. Outlived by `world` and by the client's process.
class ClientDialer final : public client::Dialer {
 public:
  ClientDialer(ClientWorld world, const Process* process, Random random);
  ~ClientDialer() override;
  std::unique_ptr<client::Channel> Open(const std::string& address) override;

  struct Wire;

 private:
  const std::shared_ptr<Wire> wire_;
};

}  // namespace ringfort::sim
