// How a connection writes: a chain of completions, since it is begun from outside.
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <utility>

#include "base/pieces.h"
#include "net/connection_io.h"
#include "net/event_loop.h"

namespace ringfort::net {
namespace {

/// How often a connection on which bytes wait is looked at.
constexpr Duration kLookPause = std::chrono::milliseconds(50);
constexpr Duration kHeartbeatsLookPause = 5 * kLookPause;

/// Of one system call. An encrypted piece is a little longer than a piece.
constexpr std::size_t kSendBytesMax = 2 * kPieceBytes;

}  // namespace

template <typename Append>
Sent Connection::Queue(const Append& append) {
  const std::lock_guard lock(mutex_);
  if (outbox_shut_) return Sent::kClosed;
  const Sent sent = append();
  if (sent != Sent::kQueued || writer_awake_) return sent;
  EventLoop* const sender = EventLoop::current();
  sender == nullptr || sender == loop_ ? WakeWriter() : WakeWriterAfter(sender);
  return sent;
}

Sent Connection::Send(wire::FrameType type, std::uint64_t request_id,
                      const google::protobuf::MessageLite& message) {
  return Queue([&] { return outbox_.Append(type, request_id, message); });
}

Sent Connection::Send(wire::FrameType type, std::uint64_t request_id, ByteRope payload) {
  return Queue([&] { return outbox_.Append(type, request_id, std::move(payload)); });
}

Sent Connection::Send(std::uint64_t request_id, const wire::PointRequest& point) {
  return Queue([&] { return outbox_.Append(request_id, point); });
}

Sent Connection::Send(std::uint64_t request_id, const wire::GotEntry& got) {
  return Queue([&] { return outbox_.Append(request_id, got); });
}

Sent Connection::SendReserved(wire::FrameType type, std::uint64_t request_id,
                              const google::protobuf::MessageLite& message) {
  return Queue([&] { return outbox_.AppendReserved(type, request_id, message); });
}

Sent Connection::SendEncoded(std::string_view frames) {
  return Queue([&] { return outbox_.AppendEncoded(frames); });
}

void Connection::WakeWriter() {
  if (writer_awake_) return;
  writer_awake_ = true;
  // With the lock held: once the outbox is shut, no other thread touches the loop through this.
  env::Task flush = [self = shared_from_this()] { self->Flush(); };
  asker_ ? loop_->DeferWriteFor(*asker_, std::move(flush)) : loop_->DeferWrite(std::move(flush));
}

void Connection::WakeWriterAfter(EventLoop* sender) {
  if (std::ranges::contains(wakers_, sender)) return;
  wakers_.push_back(sender);
  sender->DeferWrite([self = shared_from_this(), sender] {
    const std::lock_guard lock(self->mutex_);
    std::erase(self->wakers_, sender);
    const bool is_left = self->outbox_.taken_bytes() < self->outbox_.appended_bytes();
    if (is_left && !self->outbox_shut_) self->WakeWriter();
  });
}

void Connection::Cork() {
  const std::lock_guard lock(mutex_);
  writer_awake_ = true;
}

void Connection::StartWrite() {
  // While dialing, the end of the dial starts the writer.
  if (life_ < Life::kOpen || writing_ || securing_ || io_ == nullptr || !io_->socket.is_open()) {
    return;
  }
  {
    const std::lock_guard lock(mutex_);
    if (!outbox_.Take(&chunks_)) {
      writer_awake_ = false;
      if (life_ == Life::kLingering) Lingered();
      TrimWriter();
      return;
    }
    writer_awake_ = true;
  }
  IoVector& plain = io_->tls == nullptr ? unsent_ : io_->unencrypted;
  for (const ByteRope& chunk : chunks_) {
    chunk.ForEachView([&plain](std::string_view view) { plain.Add(view); });
  }
  EncryptNext();
  Write();
}

void Connection::Write() {
  WatchProgress();
  const bool is_short = unsent_.bytes() < kPieceBytes && io_->unencrypted.empty();
  const ErrorCode sent = SendPiece();
  if (sent || !is_short || !unsent_.empty()) {
    writing_ = true;
    if (options_.stuck_max > Duration::zero()) {
      written_at_ = loop_->Now();
      WatchStuck();
    }
    return WriteLater(sent);
  }
  // Most writes are short, and the socket has room: they need no further turn.
  const std::lock_guard lock(mutex_);
  outbox_.MarkWritten();
  writer_awake_ = false;
  if (outbox_.waiting_bytes() > 0 || life_ == Life::kLingering) {
    WakeWriter();
  } else {
    outbox_.Take(&chunks_);  // Frees what was written: no budget counts it any more.
    TrimWriter();
  }
}

// Not asio::async_write: it gives the kernel only 16 parts at a time.
ErrorCode Connection::SendPiece() {
  // A TLS session that has failed encrypts nothing.
  if (unsent_.empty()) return make_error_code(boost::system::errc::protocol_error);
  ErrorCode error;
  unsent_.WriteFront(kSendBytesMax, [this, &error](std::span<const iovec> parts) {
    msghdr message{};
    message.msg_iov = const_cast<iovec*>(parts.data());  // They are only read.
    message.msg_iovlen = parts.size();
    const ssize_t sent =
        ::sendmsg(io_->socket.native_handle(), &message, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0 && errno != EINTR) error = {errno, boost::system::system_category()};
    if (sent < 0) return sent;
    const auto bytes = static_cast<std::size_t>(sent);
    if (bytes < TotalBytes(parts)) error = asio::error::would_block;
    if (writing_) written_at_ = loop_->Now();
    if (options_.traffic != nullptr) {
      options_.traffic->bytes_out.fetch_add(bytes, std::memory_order_relaxed);
    }
    return sent;
  });
  return error;
}

void Connection::WriteLater(ErrorCode sent) {
  auto go_on = [self = shared_from_this()](ErrorCode error) { self->OnWritable(error); };
  if (sent == asio::error::would_block) {
    return io_->socket.async_wait(Tcp::socket::wait_write, std::move(go_on));
  }
  // A socket tells its error once. The handler must not hear it inside this call.
  loop_->Post([go_on = std::move(go_on), sent] { go_on(sent); });
}

void Connection::OnWritable(ErrorCode error) {
  if (error || unsent_.empty()) return OnWritten(error);
  YieldProcessor();
  WriteLater(SendPiece());
}

void Connection::TrimWriter() {
  if (!IsInCrowd()) return;
  outbox_.Trim();
  FreeIfLarge(&chunks_);
  FreeIfLarge(&unsent_);
  FreeIfLarge(&io_->unencrypted);
  FreeIfLarge(&io_->encrypted);
}

void Connection::OnWritten(ErrorCode error) {
  writing_ = false;
  if (error) {
    if (closed()) {
      ShutSocket();
    } else {
      CloseNow(ReasonFor(error));
    }
    LetGo();
    return;
  }
  if (io_->socket.is_open() && EncryptNext()) {
    YieldProcessor();
    return Write();
  }
  {
    const std::lock_guard lock(mutex_);
    outbox_.MarkWritten();
  }
  StartWrite();
  LetGo();
}

void Connection::WatchProgress() {
  if (!options_.watch_progress || io_->watching) return;
  io_->watching = true;
  const MonotonicTime now = loop_->Now();
  const Duration pause = carries_heartbeats_ ? kHeartbeatsLookPause : kLookPause;
  io_->next_look.expires_after(NextMultiple(now, pause) - now);
  io_->next_look.async_wait([self = shared_from_this()](ErrorCode cancelled) {
    if (!cancelled) self->LookAtProgress();
  });
}

void Connection::LookAtProgress() {
  if (closed()) return;
  io_->watching = false;
  const std::optional<TcpState> state = ReadTcpState(io_->socket.native_handle());
  if (!state) return;  // About to end.
  const bool stalled = progress_.IsStalled(*state, loop_->Now());
  if (state->has_bytes || writing_) WatchProgress();
  if (!stalled) return;
  const std::shared_ptr<Handler> handler = handler_;  // It may close in the call.
  handler->OnStalled();
}

bool Connection::IsUnheardFor(Duration time) const {
  if (life_ != Life::kOpen) return false;
  const std::optional<TcpState> state = ReadTcpState(io_->socket.native_handle());
  return state && state->has_asked_again && state->since_answer >= time;
}

bool Connection::IsShut() const {
  const std::lock_guard lock(mutex_);
  return outbox_shut_;
}

std::uint64_t Connection::appended_bytes() const {
  const std::lock_guard lock(mutex_);
  return outbox_.appended_bytes();
}

std::uint64_t Connection::taken_bytes() const {
  const std::lock_guard lock(mutex_);
  // All that waits leaves before the goodbye.
  return life_ == Life::kLingering ? outbox_.appended_bytes() : outbox_.taken_bytes();
}

std::uint64_t Connection::waiting_bytes() const {
  const std::lock_guard lock(mutex_);
  return outbox_.waiting_bytes();
}

}  // namespace ringfort::net
