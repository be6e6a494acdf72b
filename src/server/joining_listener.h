// A node's port while it asks the cluster to take it in: it says who listens there, and nothing
// else. The cluster dials it before it believes that the node is there (meta/operator_requests.cc).
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "net/event_loop.h"
#include "net/handshake.h"
#include "net/server.h"
#include "ringfort/status.h"

namespace ringfort::server {

/// Listens until it is destroyed. Not on a loop.
class JoiningListener final : private net::RequestHandler, private net::PeerGate {
 public:
  /// `self` says who the node is; of the cluster it need not know anything.
  static Result<std::unique_ptr<JoiningListener>> Open(const std::string& address,
                                                       net::LocalIdentity self, net::Trust trust);

 private:
  JoiningListener() = default;
  void OnRequests(std::span<net::IncomingRequest> batch) override;
  [[nodiscard]] net::EventLoop* control_loop() const override { return &loop_; }
  Result<Admission> Admit(const net::PeerHello& hello,
                          const std::shared_ptr<net::Connection>& connection) override;
  void OnPeerMessage(const net::PeerHello& /*from*/, Admission /*admission*/,
                     std::string_view /*message*/) override {}
  void OnPeerClosed(const net::PeerHello& /*from*/, Admission /*admission*/) override {}

  mutable net::EventLoop loop_{"joining"};
  std::unique_ptr<net::Listener> listener_;
};

}  // namespace ringfort::server
