// A node's one port: takes connections of clients and peers, finds out who they are, and hands over
// what they send.
#pragma once

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "base/byte_budget.h"
#include "env/requester.h"
#include "env/transport.h"
#include "net/address.h"
#include "net/allowance.h"
#include "net/connection.h"
#include "net/connection_group.h"
#include "net/dial_ledger.h"
#include "net/fair_queue.h"
#include "net/handshake.h"
#include "net/handshakes.h"
#include "net/places.h"
#include "net/trust.h"
#include "ringfort/client.pb.h"
#include "wire/point_request.h"

namespace ringfort::net {

/// Takes the answers to one client's requests. Keep it as long as an answer is due. Thread-safe.
class Responder {
 public:
  virtual ~Responder() = default;
  /// Answers one request, in any order; again, or when the client has left: nothing. A
  /// response over the frame limit goes out as a kTooLarge error, and one for which there is no
  /// room as a kOverloaded error.
  virtual void Send(std::uint64_t request_id, const proto::Response& response) = 0;
  /// The same for a point get.
  virtual void Send(std::uint64_t request_id, const wire::GotEntry& got) = 0;
};

/// Who asks.
struct Caller {
  std::shared_ptr<Responder> responder;
  std::shared_ptr<const env::Requester> requester;
  /// Equal for all connections from one address; of IPv6, from one network of 64 bits. Never 0.
  std::uint64_t address = 0;
  /// Null: nobody has to say who he is.
  std::shared_ptr<const auth::Identity> who;
};

struct IncomingRequest : Caller {
  /// Names the request to its responder; not the number that the client chose.
  std::uint64_t request_id = 0;
  proto::Request request;
};

/// Their ids are as IncomingRequest::request_id.
struct IncomingPointRequests : Caller {
  wire::PointRequests points;

  [[nodiscard]] IncomingRequest Unpack(std::size_t i) const {
    return {*this, points.IdOf(i), wire::RequestOf(points[i])};
  }
};

class RequestHandler {
 public:
  virtual ~RequestHandler() = default;
  /// Requests of one client that came together; take from the batch by moving. Called on the loop
  /// of the connection, so on several threads at a time. Must not block. Each request is to be
  /// answered.
  virtual void OnRequests(std::span<IncomingRequest> batch) = 0;
  /// The same for its point requests. Writes of both kinds come in the order in which they were
  /// sent. Unless it is overridden, they go to OnRequests.
  virtual void OnPoints(IncomingPointRequests batch);
};

/// What decides over incoming peers and takes what they say: PeerLinks. All but control_loop() is
/// called on that loop.
class PeerGate {
 public:
  /// Names a connection that was let in. Never 0.
  using Admission = DialLedger::Admission;

  virtual ~PeerGate() = default;
  [[nodiscard]] virtual EventLoop* control_loop() const = 0;
  /// Not ok: the peer is refused with that; kCancelled where that is no news for an operator.
  virtual Result<Admission> Admit(const PeerHello& hello,
                                  const std::shared_ptr<Connection>& connection) = 0;
  /// Messages of a connection that was replaced come all the same: they are the gate's to drop.
  virtual void OnPeerMessage(const PeerHello& from, Admission admission,
                             std::string_view message) = 0;
  /// The connection has ended.
  virtual void OnPeerClosed(const PeerHello& from, Admission admission) = 0;
};

/// What a listener has seen since it began. Each is exact, none is consistent with another.
struct ListenerCounters {
  std::atomic<std::uint64_t> accepted{0};
  std::atomic<std::uint64_t> closed_malformed{0};
  std::atomic<std::uint64_t> closed_oversized{0};
  std::atomic<std::uint64_t> closed_wrong_cluster{0};
  /// A peer showed a lower boot number than before: an old copy of a directory [identity.boot].
  std::atomic<std::uint64_t> closed_old_boot{0};
  /// Clients for which there was no place.
  std::atomic<std::uint64_t> closed_too_many{0};
  /// No TLS came to be, or somebody did not prove who he is.
  std::atomic<std::uint64_t> closed_untrusted{0};
  /// Clients that did not read their answers.
  std::atomic<std::uint64_t> closed_slow_reader{0};
  /// Clients that began a frame and did not finish it.
  std::atomic<std::uint64_t> closed_half_frame{0};
  std::atomic<std::uint64_t> handshake_timeouts{0};
  std::atomic<std::uint64_t> requests{0};
  std::atomic<std::uint64_t> requests_overloaded{0};
  /// Of clients that asked for more than ListenerOptions::rate_limits.
  std::atomic<std::uint64_t> requests_limited{0};
  std::atomic<std::uint64_t> requests_unreadable{0};
  /// Now, not since the beginning.
  std::atomic<std::uint64_t> open_connections{0};
  std::atomic<std::uint64_t> client_connections{0};
  Traffic traffic;
};

struct ListenerOptions {
  /// Of all who are no peers. A client for which there is no place is told kOverloaded.
  Places::Limits places;
  /// Peers and those that are being closed among them. While there are so many, no other is taken.
  std::size_t connections_max = 12'000;
  /// As Connection::Options::strangers_linger_up_to. The rest of `connections_max` is for peers.
  std::size_t strangers_linger_up_to = 11'000;
  Duration handshake_timeout = std::chrono::seconds(5);
  /// Per client, of requests that are not answered yet. One more is answered kOverloaded.
  std::size_t in_flight_max = 16'384;
  std::size_t in_flight_bytes_max = std::size_t{64} << 20;
  /// Per client, of answers that it has not read. What is more than that is answered kOverloaded.
  std::size_t outbox_bytes_max = std::size_t{64} << 20;
  /// Of all clients together: requests that arrive or are not answered yet, and answers that were
  /// not read. Small answers for which that has no room take an eighth more, at least 16 MiB.
  std::uint64_t client_bytes_max = std::uint64_t{1} << 30;
  /// Of each client: who he has proved to be, else where he is. Not of operators.
  RateLimits rate_limits = {};
  /// What one client hands to a loop in a turn while there are others. A request counts for its
  /// bytes and 512 more.
  std::size_t turn_bytes = std::size_t{16} << 10;
  /// How long a client may leave a frame unfinished, or take no byte of its answers.
  Duration stuck_max = std::chrono::seconds(20);
};

/// What a listener works for. All of it outlives the listener; all functions are thread-safe.
struct ListenerHooks {
  /// Asked at each handshake.
  std::function<LocalIdentity()> identity;
  RequestHandler* requests = nullptr;
  PeerGate* peers = nullptr;
  /// What the others have to prove.
  Trust trust = {};
  /// One line about a connection that was refused or closed for cause. Not limited in rate.
  std::function<void(const std::string& line)> on_event;
  /// The same about a token that was taken: who minted it, and for whom. May be null.
  std::function<void(const std::string& line)> on_token = nullptr;
  /// The other side, at HOST:PORT, did not prove who it is. May be null.
  std::function<void(const std::string& remote)> on_untrusted = nullptr;
  /// Whether somebody may operate the cluster now: he has no rate limits. Null: nobody.
  std::function<bool(const auth::Identity& who)> is_operator = nullptr;
};

/// Everything that a listener's connections need of it.
struct ListenerShared {
  static constexpr std::uint64_t kReserveBytesMin = std::uint64_t{16} << 20;

  ListenerShared(const ListenerOptions& options, ListenerHooks hooks)
      : options(options),
        hooks(std::move(hooks)),
        client_memory(std::make_shared<ByteBudget>(options.client_bytes_max)),
        reserve_memory(std::max(options.client_bytes_max / 8, kReserveBytesMin)),
        places(options.places),
        allowances(options.rate_limits) {}

  /// Operators have none. `who` is null where nobody has to say who he is.
  [[nodiscard]] bool HasLimits(const auth::Identity* who) const {
    return who == nullptr || !hooks.is_operator || !hooks.is_operator(*who);
  }

  const ListenerOptions options;
  const ListenerHooks hooks;
  const std::shared_ptr<ByteBudget> client_memory;
  /// As OutboxBound::reserve.
  ByteBudget reserve_memory;
  Places places;
  Allowances allowances;
  /// One for each loop.
  std::map<const EventLoop*, std::shared_ptr<FairQueue>> queues;
  Handshakes handshakes;
  ListenerCounters counters;
  ConnectionGroup group;
};

class Listener {
 public:
  /// Listens on "HOST:PORT" as ListenOn does, and spreads what it accepts over `loops` in turn.
  /// Peers move on to the gate's loop. The loops outlive it.
  static Result<std::unique_ptr<Listener>> Open(const std::string& address,
                                                std::vector<EventLoop*> loops, ListenerHooks hooks,
                                                const ListenerOptions& options = {});
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;
  /// Stops.
  ~Listener();

  /// Takes no new connection; when it returns the port is closed. Not on a loop. Again: nothing.
  void StopAccepting();
  /// Stops accepting, says goodbye with `why` to all, and returns when no callback can come any
  /// more. Not on a loop. Again: nothing.
  void Stop(const Status& why);

  /// Closes connections whose other side shows what these credentials do not take.
  void Recheck(const std::shared_ptr<const tls::Credentials>& credentials) {
    shared_.group.Recheck(credentials);
  }

  /// The port that it listens on, also where 0 was asked for.
  [[nodiscard]] std::uint16_t port() const { return port_; }
  [[nodiscard]] const ListenerCounters& counters() const { return shared_.counters; }
  /// What all clients together take of ListenerOptions::client_bytes_max.
  [[nodiscard]] std::uint64_t client_bytes() const { return shared_.client_memory->used(); }

 private:
  struct Port {
    Tcp::acceptor acceptor;
    asio::steady_timer retry;
  };

  Listener(std::vector<EventLoop*> loops, ListenerHooks hooks, const ListenerOptions& options);
  asio::awaitable<void> AcceptAll(Port* port);
  asio::awaitable<void> AwaitPlace(Port* port);
  void Accepted(EventLoop* loop, Tcp::socket socket);

  const std::vector<EventLoop*> loops_;
  ListenerShared shared_;
  std::uint16_t port_ = 0;

  // Of the first loop.
  /// One for each address.
  std::vector<std::unique_ptr<Port>> ports_;
  std::size_t next_loop_ = 0;

  std::mutex mutex_;
  std::condition_variable changed_;
  // With mutex_: how many coroutines and posted tasks still touch this.
  std::size_t accepting_ = 0;
};

}  // namespace ringfort::net
