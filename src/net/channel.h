// The client's side of a link to one node: many requests in flight on one connection.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/random.h"
#include "net/address.h"
#include "net/connection.h"
#include "net/event_loop.h"
#include "net/handshake.h"
#include "net/slot_table.h"
#include "net/trust.h"
#include "ringfort/client.pb.h"
#include "ringfort/status.h"
#include "wire/exchange.h"

namespace ringfort::net {

/// Dials when it is first used, and again after the connection broke, with a short, growing pause
/// in which calls fail at once with the error of the last dial. Has no deadline for a call: that is
/// the caller's, who gives one up with Cancel(). All of it is for the thread of its loop, but
/// construction. Made by std::make_shared; ended by Close().
class Channel final : public Connection::Handler, public std::enable_shared_from_this<Channel> {
 public:
  struct Options {
    /// What is known of the cluster; either may be empty.
    std::string cluster_name;
    ClusterId cluster_id;
    /// Name resolution and connecting, and then the handshake, each.
    Duration connect_timeout = std::chrono::seconds(1);
    std::size_t in_flight_max = 16'384;
    /// Of requests that the socket has not taken yet.
    std::size_t outbox_bytes_max = std::size_t{64} << 20;
    /// Shifts the pauses between dials.
    std::uint64_t seed = 0;
    /// Null: without TLS.
    std::shared_ptr<tls::Keyring> keyring = nullptr;
    /// With TLS: do without it where the node does not speak it.
    bool may_be_plain = false;
    /// With TLS: a token that is good now, which proves who asks in place of a certificate; null:
    /// none. Asked for each connection, and every few seconds while it is used.
    std::function<std::string()> token = nullptr;
  };

  /// Of a node that asks another one.
  static Options OptionsOf(const Trust& trust) {
    Options options;
    options.keyring = trust.keyring;
    options.may_be_plain = trust.unproved_peers;
    return options;
  }

  /// A status where no response came; its effect is kNotApplied when the request has certainly not
  /// left this process, kUnknown otherwise (also for reads: the channel does not know what it
  /// carries). A response may hold an error of its own.
  using Completion = std::function<void(wire::Answer&&)>;

  /// `group` outlives the channel's connections: see Connection.
  Channel(EventLoop* loop, ConnectionGroup* group, Address address, Options options);

  /// The completion is called exactly once, on the loop, never inside Call, unless the call is
  /// cancelled. Returns the call's number, 0 when the call has failed already.
  std::uint64_t Call(wire::RequestView request, Completion done);
  /// Forgets the call: its completion is not called any more. Whether a write happened stays open.
  /// False: too late, it has ended; its completion was called, or is about to be.
  bool Cancel(std::uint64_t call);
  /// Fails all calls with `why`, and every later one with kCancelled.
  void Close(const Status& why);

  /// Gives the connection up if the other machine has acknowledged nothing of it for so long,
  /// though bytes wait. Its calls fail later, never inside.
  void BreakOffIfUnheardFor(Duration time);

  /// Only that node is to answer from now on: a connection to another is given up, and dialed anew.
  void Expect(NodeId node);

  /// What the node's hello said, when a connection was ever up.
  [[nodiscard]] const std::optional<RemoteIdentity>& remote() const { return remote_; }
  [[nodiscard]] bool connected() const { return state_ == State::kUp; }
  [[nodiscard]] std::uint64_t received_bytes() const {
    return connection_ == nullptr ? 0 : connection_->received_bytes();
  }
  [[nodiscard]] std::size_t in_flight() const { return calls_.size(); }
  [[nodiscard]] const Address& address() const { return address_; }

  void OnOpen(const std::shared_ptr<Connection>& connection) override;
  void OnFrames(std::span<const wire::Frame> frames) override;
  void OnClosed(const CloseReason& reason) override;

 private:
  enum class State : std::uint8_t { kIdle, kDialing, kUp };
  struct OneCall {
    /// Where the request begins among all bytes sent into the connection.
    std::uint64_t begin = 0;
    wire::RequestView::Form form{};
    Completion done;
  };

  void Dial();
  [[nodiscard]] proto::Hello MakeHello();
  /// Shows another token in time.
  void RenewToken();
  /// Another node is there than the one that is expected.
  [[nodiscard]] bool IsMisdirected() const {
    return expected_ != NodeId() && remote_ && remote_->node.node != expected_;
  }
  [[nodiscard]] Status Misdirected() const;
  void TakeReply(const wire::Frame& frame);
  void TakeResponse(const wire::Frame& frame);
  void TakeGoodbye(const wire::Frame& frame);
  void BreakOff(Status why);
  /// Completes a call that was refused here, from the loop's queue.
  void FailLater(Completion done, Status why);

  EventLoop* const loop_;
  ConnectionGroup* const group_;
  const Address address_;
  const Options options_;
  Random random_;

  State state_ = State::kIdle;
  /// 0: whoever is there.
  NodeId expected_;
  /// Close() was called.
  bool closed_ = false;
  std::shared_ptr<Connection> connection_;
  SlotTable<OneCall> calls_;
  /// Requests that wait for the handshake, as frames.
  std::string backlog_;
  std::optional<RemoteIdentity> remote_;

  /// Calls fail with last_error_ until then.
  MonotonicTime dial_again_ = kNever;
  Duration pause_;
  Status last_error_;
  /// With Options::may_be_plain: the next dial does without TLS.
  bool plainly_ = false;
  /// Not ok: so a dial has failed, with TLS or without, and the calls wait for the other way.
  Status first_way_;
  std::string token_;
  MonotonicTime token_asked_at_ = kNever;
  /// What the other side said on leaving; more telling than that it left.
  Status goodbye_;
};

}  // namespace ringfort::net
