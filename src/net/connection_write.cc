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

/// A buffer sequence that is cheap to copy, as asio does.
struct BufferList {
  using value_type = asio::const_buffer;
  using const_iterator = const asio::const_buffer*;
  [[nodiscard]] const_iterator begin() const { return first; }
  [[nodiscard]] const_iterator end() const { return last; }
  const_iterator first;
  const_iterator last;
};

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
  write_buffers_.clear();
  if (io_->tls != nullptr) {
    io_->next_chunk = io_->next_byte = 0;
    EncryptNext();
  } else {
    for (const Chunk& chunk : chunks_) {
      write_buffers_.emplace_back(chunk.view().data(), chunk.view().size());
    }
  }
  Write();
}

// Most writes are small, and the socket has room: they need no completion, and so no further turn.
bool Connection::WriteAtOnce() {
  // With TLS, a piece that is shorter than that is the last one.
  if (write_buffers_.size() != 1 || write_buffers_.front().size() >= kPieceBytes) return false;
  asio::const_buffer& buffer = write_buffers_.front();
  const ssize_t sent = ::send(io_->socket.native_handle(), buffer.data(), buffer.size(),
                              MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent < 0 && errno != EAGAIN && errno != EINTR) {
    // A socket tells its error once. The handler must not hear it inside this call.
    const ErrorCode error(errno, boost::system::system_category());
    writing_ = true;
    loop_->Post([self = shared_from_this(), error] { self->OnWritten(error, 0); });
    return true;
  }
  if (sent <= 0) return false;
  CountWritten(static_cast<std::size_t>(sent));
  buffer += static_cast<std::size_t>(sent);
  if (buffer.size() > 0) return false;
  const std::lock_guard lock(mutex_);
  outbox_.MarkWritten();
  writer_awake_ = false;
  if (outbox_.waiting_bytes() > 0 || life_ == Life::kLingering) {
    WakeWriter();
  } else {
    outbox_.Take(&chunks_);  // Frees what was written: no budget counts it any more.
    TrimWriter();
  }
  return true;
}

void Connection::TrimWriter() {
  if (!IsInCrowd()) return;
  outbox_.Trim();
  FreeIfLarge(&chunks_);
  FreeIfLarge(&write_buffers_);
  FreeIfLarge(&io_->encrypted);
}

void Connection::CountWritten(std::size_t bytes) const {
  if (options_.traffic == nullptr) return;
  options_.traffic->bytes_out.fetch_add(bytes, std::memory_order_relaxed);
}

void Connection::Write() {
  WatchProgress();
  if (WriteAtOnce()) return;
  writing_ = true;
  if (options_.stuck_max > Duration::zero()) {
    written_at_ = loop_->Now();
    WatchStuck();
  }
  const BufferList buffers{write_buffers_.data(), write_buffers_.data() + write_buffers_.size()};
  asio::async_write(
      io_->socket, buffers,
      [this, written = std::size_t{0}](ErrorCode error, std::size_t n) mutable -> std::size_t {
        if (error) return 0;
        // Called once more before the first byte: that is no progress.
        if (n != std::exchange(written, n)) {
          written_at_ = loop_->Now();
          YieldProcessor();
        }
        return 2 * kPieceBytes;  // An encrypted piece is a little longer.
      },
      [self = shared_from_this()](ErrorCode error, std::size_t n) { self->OnWritten(error, n); });
}

void Connection::OnWritten(ErrorCode error, std::size_t bytes) {
  writing_ = false;
  CountWritten(bytes);
  if (error) {
    if (closed()) {
      ShutSocket();
    } else {
      CloseNow(ReasonFor(error));
    }
    LetGo();
    return;
  }
  if (io_->tls != nullptr && io_->socket.is_open() && EncryptNext()) {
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
