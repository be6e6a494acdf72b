// Binding and accepting; what happens on an accepted connection is in server_session.cc.
#include "net/server.h"

#include <utility>

#include "base/check.h"
#include "net/event_loop.h"
#include "net/listen.h"
#include "net/server_session.h"

namespace ringfort::net {
namespace {

/// How long to wait when the machine has no descriptor or memory left for one more connection.
constexpr Duration kAcceptPause = std::chrono::milliseconds(100);
/// How often to look whether a connection has ended while there are too many.
constexpr Duration kPlacePause = std::chrono::milliseconds(10);

}  // namespace

void RequestHandler::OnPoints(IncomingPointRequests batch) {
  std::vector<IncomingRequest> requests;
  for (std::size_t i = 0; i < batch.points.size(); ++i) requests.push_back(batch.Unpack(i));
  OnRequests(requests);
}

Listener::Listener(std::vector<EventLoop*> loops, ListenerHooks hooks,
                   const ListenerOptions& options)
    : loops_(std::move(loops)), shared_(options, std::move(hooks)) {
  for (EventLoop* loop : loops_) {
    shared_.queues[loop] = std::make_shared<FairQueue>(loop, options.turn_bytes);
  }
}

Result<std::unique_ptr<Listener>> Listener::Open(const std::string& address,
                                                 std::vector<EventLoop*> loops, ListenerHooks hooks,
                                                 const ListenerOptions& options) {
  RF_CHECK(!loops.empty());
  std::unique_ptr<Listener> listener(new Listener(std::move(loops), std::move(hooks), options));
  asio::io_context& context = listener->loops_.front()->context();
  auto acceptors = ListenOn(&context, address);
  if (!acceptors.ok()) return acceptors.status();
  for (Tcp::acceptor& acceptor : *acceptors) {
    listener->ports_.push_back(
        std::make_unique<Port>(Port{std::move(acceptor), asio::steady_timer(context)}));
  }
  ErrorCode unknown;  // What listens has a port.
  listener->port_ = listener->ports_.front()->acceptor.local_endpoint(unknown).port();
  listener->accepting_ = listener->ports_.size();
  for (const auto& port : listener->ports_) {
    asio::co_spawn(context, listener->AcceptAll(port.get()), kRethrow);
  }
  return listener;
}

Listener::~Listener() {
  Stop({Code::kCancelled, "the node is shutting down; ask another"});
}

void Listener::StopAccepting() {
  std::unique_lock lock(mutex_);
  if (accepting_ == 0) return;
  asio::post(loops_.front()->context(), [this] {
    for (const auto& port : ports_) {
      ErrorCode ignored;  // Closed either way.
      port->acceptor.close(ignored);
      port->retry.cancel();
    }
  });
  changed_.wait(lock, [this] { return accepting_ == 0; });
}

void Listener::Stop(const Status& why) {
  StopAccepting();
  shared_.group.Shutdown(why);
}

/// What comes meanwhile waits in the kernel.
asio::awaitable<void> Listener::AwaitPlace(Port* port) {
  bool told = false;
  while (port->acceptor.is_open() && shared_.group.size() >= shared_.options.connections_max) {
    if (!std::exchange(told, true)) {
      shared_.hooks.on_event(
          std::to_string(shared_.options.connections_max) +
          " connections are open, as many as may be: no other is taken until one "
          "has ended (raise the limit of open files, or find out who opens them)");
    }
    port->retry.expires_after(kPlacePause);
    const auto [cancelled] = co_await port->retry.async_wait(kAwait);
    static_cast<void>(cancelled);
  }
}

asio::awaitable<void> Listener::AcceptAll(Port* port) {
  while (port->acceptor.is_open()) {
    EventLoop* loop = loops_[next_loop_++ % loops_.size()];
    auto [error, socket] = co_await port->acceptor.async_accept(loop->context(), kAwait);
    if (!port->acceptor.is_open()) break;
    if (error) {
      // The client may have gone again already; or the machine is short of something. Either way
      // the node goes on, without spinning.
      shared_.hooks.on_event("cannot accept a connection: " + error.message() +
                             " (if it goes on, raise the limit of open files)");
      port->retry.expires_after(kAcceptPause);
      const auto [cancelled] = co_await port->retry.async_wait(kAwait);
      static_cast<void>(cancelled);
      continue;
    }
    co_await AwaitPlace(port);
    if (!port->acceptor.is_open()) break;
    Accepted(loop, std::move(socket));
  }
  const std::lock_guard lock(mutex_);
  --accepting_;
  changed_.notify_all();
}

void Listener::Accepted(EventLoop* loop, Tcp::socket socket) {
  shared_.counters.accepted.fetch_add(1, std::memory_order_relaxed);
  {
    const std::lock_guard lock(mutex_);
    ++accepting_;
  }
  asio::post(loop->context(), [this, loop, socket = std::move(socket)]() mutable {
    BeginSession(&shared_, loop, std::move(socket));
    const std::lock_guard lock(mutex_);
    --accepting_;
    changed_.notify_all();
  });
}

}  // namespace ringfort::net
