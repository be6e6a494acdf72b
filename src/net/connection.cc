// How a connection begins and ends.
#include "net/connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <utility>

#include "base/check.h"
#include "net/connection_group.h"
#include "net/connection_io.h"
#include "net/event_loop.h"
#include "wire/status_codec.h"

namespace ringfort::net {
namespace {

/// How long the other side has to read a Goodbye and close.
constexpr Duration kLingerMax = std::chrono::milliseconds(500);
/// A connection whose other machine answers nothing for so long is broken.
constexpr int kUnheardMaxSeconds = 15;

/// A whole frame may take so many times as long as one of its bytes.
constexpr int kWholeFrameParts = 3;

CloseReason ByOwner(Status why) {
  return {CloseReason::Kind::kOwner, std::move(why)};
}

/// Asio ties a socket to one context; its descriptor can go to another.
ErrorCode Reassign(Tcp::socket* from, Tcp::socket* to) {
  ErrorCode error;
  const Tcp protocol = from->local_endpoint(error).protocol();
  if (error) return error;
  const int descriptor = from->release(error);
  if (error) return error;
  to->assign(protocol, descriptor, error);
  if (error) ::close(descriptor);
  return error;
}

}  // namespace

Connection::Connection(EventLoop* loop, ConnectionGroup* group, std::shared_ptr<Handler> handler,
                       const Options& options)
    : loop_(loop),
      group_(group),
      options_(options),
      handler_(std::move(handler)),
      progress_(options.patience),
      frames_(options.read_buffer_bytes, options.memory),
      outbox_(options.outbox, options.memory) {}

Connection::~Connection() = default;

// --- Beginning -----------------------------------------------------------------------------------

bool Connection::Begin() {
  RF_CHECK(loop_->on_thread() && life_ == Life::kNew);
  life_ = Life::kDialing;
  if (!group_->Add(shared_from_this())) return false;
  io_ = std::make_unique<Io>(loop_->context());
  reading_ = true;
  return true;
}

bool Connection::BeginWith(Tcp::socket socket) {
  if (!Begin()) {
    EndLife(ByOwner({Code::kCancelled, "this side is shutting down"}), false);
    return false;
  }
  io_->socket = std::move(socket);
  SetSocketOptions();
  life_ = Life::kOpen;
  return true;
}

void Connection::Adopt(Tcp::socket socket) {
  if (!BeginWith(std::move(socket))) return;
  handler_->OnOpen(shared_from_this());
  asio::co_spawn(loop_->context(), ReadAll(shared_from_this(), /*is_secured=*/false), kRethrow);
}

// A new object, for tasks and timers of the old loop still name this one.
void Connection::MoveTo(EventLoop* loop, std::shared_ptr<Handler> handler) {
  Tcp::socket socket(loop->context());
  if (const ErrorCode error = Reassign(&io_->socket, &socket)) return CloseNow(ReasonFor(error));
  auto next = std::make_shared<Connection>(loop, group_, std::move(handler), options_);
  next->remote_ = remote_;
  next->encrypted_ = encrypted_;
  next->shown_ = shown_;
  if (!next->frames_.TakeRestOf(frames_)) {
    return CloseNow(ByOwner({Code::kOverloaded, "no memory for what came behind the hello"}));
  }
  Pause();  // So it stays in the group, and a Shutdown waits, until the next one has begun.
  asio::post(loop->context(), [self = shared_from_this(), next, socket = std::move(socket),
                               tls = std::move(io_->tls)]() mutable {
    if (next->BeginWith(std::move(socket))) {
      next->io_->tls = std::move(tls);
      const std::shared_ptr<Handler> opened = next->handler_;  // It may close in the call.
      opened->OnOpen(next);
      asio::co_spawn(next->loop_->context(), next->ReadAll(next, /*is_secured=*/true), kRethrow);
    } else {
      next->frames_.Release();
    }
    self->Resume();
  });
  CloseNow(ByOwner({Code::kCancelled, "it goes on on another loop"}));
}

void Connection::Dial(Address address, Duration timeout, Duration answer_max) {
  remote_ = address.ToString();
  if (!Begin()) {
    loop_->Post([self = shared_from_this()] {
      self->EndLife(ByOwner({Code::kCancelled, "this side is shutting down"}), false);
    });
    return;
  }
  io_->dialer.emplace(&loop_->context(), &loop_->names(), options_.segment_bytes_max);
  SetDeadline(timeout, /*status=*/{});  // That depends on how far it has come by then.
  asio::co_spawn(loop_->context(), DialAndRead(shared_from_this(), std::move(address), answer_max),
                 kRethrow);
}

Status Connection::WhyDialIsLate() const {
  if (io_->dialer->waits_for_name()) {
    return {Code::kUnavailable, "no name server has told in time where " + remote_ +
                                    " is; check the name, and the servers in /etc/resolv.conf"};
  }
  if (securing_) {
    return {Code::kUnavailable, remote_ +
                                    " accepts connections but does not finish a TLS handshake; "
                                    "check what runs there"};
  }
  return {Code::kUnavailable, "no connection to " + remote_ +
                                  " in time; check that the machine is up and that no firewall is "
                                  "in between"};
}

void Connection::SetSocketOptions() {
  ErrorCode error;
  const Tcp::endpoint remote = io_->socket.remote_endpoint(error);
  if (!error) remote_ = Address{remote.address().to_string(), remote.port()}.ToString();
  // Each of these only tunes; a socket that refuses one is about to fail anyway.
  io_->socket.set_option(Tcp::no_delay(true), error);
  const auto set = [this](int level, int name, int value) {
    ::setsockopt(io_->socket.native_handle(), level, name, &value, sizeof(value));
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, kUnheardMaxSeconds / 3);
  set(IPPROTO_TCP, TCP_KEEPINTVL, kUnheardMaxSeconds / 3);
  set(IPPROTO_TCP, TCP_KEEPCNT, 2);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, kUnheardMaxSeconds * 1000);
}

asio::awaitable<void> Connection::DialAndRead(std::shared_ptr<Connection> self, Address address,
                                              Duration answer_max) {
  const ErrorCode error = co_await io_->dialer->Connect(std::move(address), answer_max);
  // A dial can fail before it waits for anything, and so inside Dial(): for want of a descriptor,
  // or of a name that is known not to exist.
  if (error) co_await asio::post(loop_->context(), asio::use_awaitable);
  if (!closed() && error) {
    CloseNow(ReasonFor(error));
  } else if (!closed()) {
    io_->socket = io_->dialer->TakeSocket();
    SetSocketOptions();
    const bool secured = co_await Secure(/*dialed=*/true);
    if (secured) {
      ClearDeadline();
      life_ = Life::kOpen;
      handler_->OnOpen(self);
      StartWrite();
      co_await ReadLoop();
    }
  }
  reading_ = false;
  LetGo();
}

asio::awaitable<void> Connection::ReadAll(std::shared_ptr<Connection> self, bool is_secured) {
  if (!is_secured) is_secured = co_await Secure(/*dialed=*/false);
  if (is_secured) co_await ReadLoop();
  reading_ = false;
  self->LetGo();
}

void Connection::set_trusted() {
  trusted_ = true;
  frames_.LeaveBudget();
  const std::lock_guard lock(mutex_);
  outbox_.LeaveBudget();
}

void Connection::set_handshake_done() {
  handshake_done_ = true;
  ClearDeadline();
}

void Connection::ClearDeadline() {
  ++deadline_number_;
  if (io_ != nullptr) io_->deadline.cancel();
}

void Connection::SetDeadline(Duration timeout, Status status) {
  deadline_status_ = std::move(status);
  io_->deadline.expires_after(timeout);
  const std::uint64_t number = ++deadline_number_;
  io_->deadline.async_wait([self = shared_from_this(), number](ErrorCode cancelled) {
    // The number tells when it was cleared, or set anew, with this call already on its way.
    if (cancelled || number != self->deadline_number_) return;
    if (self->life_ == Life::kLingering) {
      self->ShutSocket();
    } else if (self->life_ == Life::kDialing) {
      self->CloseNow({CloseReason::Kind::kTimedOut, self->WhyDialIsLate()});
    } else {
      self->CloseNow({CloseReason::Kind::kTimedOut, self->deadline_status_});
    }
  });
}

// --- A side that is stuck ------------------------------------------------------------------------

void Connection::WatchStuck() {
  if (options_.stuck_max == Duration::zero() || trusted_ || closed() || io_->watching_stuck) return;
  io_->watching_stuck = true;
  io_->look_for_stuck.expires_after(options_.stuck_max / 4);
  io_->look_for_stuck.async_wait([self = shared_from_this()](ErrorCode cancelled) {
    if (!cancelled) self->LookAtStuck();
  });
}

void Connection::LookAtStuck() {
  if (closed()) return;
  io_->watching_stuck = false;
  if (trusted_) return;
  const MonotonicTime now = loop_->Now();
  const bool frame_stuck =
      HasBegunFrame() && (now - read_at_ > options_.stuck_max ||
                          now - frame_began_at_ > kWholeFrameParts * options_.stuck_max);
  if (frame_stuck) {
    return CloseNow({CloseReason::Kind::kStuck,
                     {Code::kDeadlineExceeded, "it has begun a frame and does not finish it"}});
  }
  // The kernel takes more only once a third of its buffer is free, and that may have megabytes.
  const auto state = writing_ ? ReadTcpState(io_->socket.native_handle()) : std::nullopt;
  if (state && state->acknowledged_bytes > acknowledged_bytes_) {
    acknowledged_bytes_ = state->acknowledged_bytes;
    written_at_ = now;
  }
  if (writing_ && now - written_at_ > options_.stuck_max) {
    return CloseNow(ByOwner({Code::kOverloaded, "the client does not read its answers"}));
  }
  if (writing_ || HasBegunFrame()) WatchStuck();
}

// --- Ending --------------------------------------------------------------------------------------

void Connection::Close(Status why) {
  {
    const std::lock_guard lock(mutex_);
    if (outbox_shut_) return;
    if (!loop_->on_thread()) {
      asio::post(loop_->context(), [self = shared_from_this(), why = std::move(why)]() mutable {
        self->CloseNow(ByOwner(std::move(why)));
      });
      return;
    }
  }
  CloseNow(ByOwner(std::move(why)));
}

void Connection::SayGoodbye(Status why) {
  SayGoodbye(ByOwner(std::move(why)));
}

void Connection::SayGoodbye(CloseReason reason) {
  {
    const std::lock_guard lock(mutex_);
    if (outbox_shut_) return;
    if (!loop_->on_thread()) {
      asio::post(loop_->context(),
                 [self = shared_from_this(), reason = std::move(reason)]() mutable {
                   self->CloseGently(std::move(reason));
                 });
      return;
    }
  }
  CloseGently(std::move(reason));
}

void Connection::CloseNow(CloseReason reason) {
  if (closed()) return;
  EndLife(reason, false);
  ShutSocket();
}

void Connection::CloseGently(CloseReason reason) {
  if (closed()) return;
  if (life_ < Life::kOpen || securing_) {
    CloseNow(std::move(reason));
    return;
  }
  const bool may_linger = handshake_done_ || group_->size() <= options_.strangers_linger_up_to;
  SetDeadline(may_linger ? kLingerMax : Duration(0), reason.status);
  EndLife(reason, true);
  StartWrite();
}

void Connection::EndLife(const CloseReason& reason, bool farewell) {
  life_ = farewell ? Life::kLingering : Life::kClosed;
  {
    const std::lock_guard lock(mutex_);
    if (farewell) {
      proto::Goodbye goodbye;
      wire::EncodeStatus(reason.status, goodbye.mutable_error());
      // Over a full outbox the other side learns it from the end of the connection alone.
      static_cast<void>(outbox_.Append(wire::FrameType::kGoodbye, 0, goodbye));
    }
    outbox_shut_ = true;
  }
  const std::shared_ptr<Handler> handler = std::move(handler_);
  handler_ = nullptr;
  handler->OnClosed(reason);
}

void Connection::Lingered() {
  ErrorCode ignored;  // The reader sees whatever is wrong.
  io_->socket.shutdown(Tcp::socket::shutdown_send, ignored);
}

void Connection::ShutSocket() {
  if (life_ == Life::kLingering) life_ = Life::kClosed;
  if (io_ == nullptr) return;
  ErrorCode ignored;  // Closed either way.
  io_->socket.close(ignored);
  if (io_->dialer) io_->dialer->Cancel();
  io_->next_look.cancel();
  io_->look_for_stuck.cancel();
  io_->resumed.cancel();
  ClearDeadline();
}

void Connection::LetGo() {
  if (reading_ || writing_ || life_ != Life::kClosed || io_ == nullptr) return;
  ShutSocket();
  io_.reset();
  frames_.Release();
  {
    const std::lock_guard lock(mutex_);
    outbox_.Release();  // A request that is not answered yet holds this object.
  }
  chunks_.clear();
  FreeIfLarge(&chunks_);
  unsent_ = {};
  // The last step: the group, and then the loop, may go once it is taken.
  group_->Remove(this);
}

CloseReason Connection::ReasonFor(ErrorCode error) const {
  using Kind = CloseReason::Kind;
  if (life_ < Life::kOpen) {
    if (error == asio::error::connection_refused) {
      return {Kind::kRefused,
              {Code::kUnavailable, remote_ + " refused the connection; check that a "
                                             "node runs there"}};
    }
    const char* const next_step = error == asio::error::no_descriptors
                                      ? "; raise this process's limit (ulimit -n)"
                                      : "; check the address";
    return {
        Kind::kUnreachable,
        {Code::kUnavailable, "cannot connect to " + remote_ + ": " + error.message() + next_step}};
  }
  if (error == asio::error::eof) {
    return {Kind::kEnded, {Code::kUnavailable, remote_ + " closed the connection; try again"}};
  }
  const bool tls_failed = io_ != nullptr && io_->tls != nullptr && io_->tls->failed();
  // Who dials learns only after its handshake that it is not believed (RFC 8446, appendix E.1.2).
  if (tls_failed && !handshake_done_) return NoTls(io_->tls->why());
  return {Kind::kBroken,
          {Code::kUnavailable, "the connection to " + remote_ +
                                   " broke: " + (tls_failed ? io_->tls->why() : error.message()) +
                                   "; try again"}};
}

}  // namespace ringfort::net
