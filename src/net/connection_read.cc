// How a connection reads: a coroutine that the socket wakes, or whoever polls it.
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "base/pieces.h"
#include "env/transport.h"
#include "net/connection_io.h"
#include "net/event_loop.h"

namespace ringfort::net {
namespace {

bool HasOtherSideClosed(Tcp::socket& socket) {
  pollfd asked{.fd = socket.native_handle(), .events = POLLRDHUP, .revents = 0};
  return ::poll(&asked, 1, /*timeout=*/0) == 1;
}

}  // namespace

asio::awaitable<void> Connection::ReadLoop() {
  while (true) {
    while (!closed() && Deliver()) {
      if (paused_) co_await WaitUntilResumed();
      frame_began_at_ = loop_->Now();
    }
    if (!closed() && HasBegunFrame()) {
      read_at_ = loop_->Now();
      WatchStuck();
    }
    if (!io_->socket.is_open()) co_return;
    if (life_ == Life::kLingering) frames_.Clear();
    std::span<char> room = frames_.Room();
    if (room.empty()) {
      const std::uint64_t request_id = frames_.PassOver();
      const std::shared_ptr<Handler> handler = handler_;  // It may close in the call.
      handler->OnPassedOver(request_id);
      continue;
    }
    ErrorCode error;
    std::size_t bytes = io_->tls == nullptr ? 0 : Decrypt(room, &error);
    while (bytes == 0 && !error) {
      if (IsInCrowd()) frames_.Trim();
      // Not async_read_some, which begins with a receive that mostly finds nothing.
      std::tie(error) = co_await io_->socket.async_wait(Tcp::socket::wait_read, kAwait);
      // The last heartbeat of a process that has ended would renew a promise [liveness.polled].
      if (!error && is_polled_ && HasOtherSideClosed(io_->socket)) error = asio::error::eof;
      if (error) break;
      if (asker_ && IsInCrowd()) {
        read_at_ = loop_->Now();
        co_await WaitForOtherClients();
        frame_began_at_ += loop_->Now() - read_at_;  // The wait was this side's.
      }
      room = frames_.Room();  // Anew, after a Trim or a Poll.
      bytes = TakeArrived(room, &error);
    }
    if (error) {
      if (closed()) {
        ShutSocket();
      } else {
        CloseNow(ReasonFor(error));
      }
      co_return;
    }
    if (life_ == Life::kLingering) continue;  // Read only to be thrown away.
    if (closed()) co_return;
    if (!HasBegunFrame()) frame_began_at_ = loop_->Now();
    const bool passed_over = frames_.passes_over();
    OnRead(bytes);
    if (passed_over && !frames_.passes_over()) frame_began_at_ = loop_->Now();  // The next one.
  }
}

// Beside ReadLoop, which waits for the socket and keeps nothing over that wait.
void Connection::Poll() {
  RF_CHECK(trusted_ || closed());
  if (closed()) return;
  if (!std::exchange(is_polled_, true)) SetLowWaterMark(env::kPolledBytesMax);
  ErrorCode error;
  std::size_t bytes = TakeArrived(frames_.Room(), &error);
  while (bytes > 0) {
    OnRead(bytes);
    while (!closed() && Deliver()) RF_CHECK(!paused_);
    bytes = closed() || io_->tls == nullptr ? 0 : Decrypt(frames_.Room(), &error);
  }
  if (error) CloseNow(ReasonFor(error));  // A socket tells its error once.
}

void Connection::EndPolling() {
  if (!closed() && std::exchange(is_polled_, false)) SetLowWaterMark(1);
}

// The kernel wakes the reader at once where so many bytes are there already. A socket that refuses
// is about to fail, and that wakes it, too.
void Connection::SetLowWaterMark(int bytes) {
  ErrorCode ignored;
  io_->socket.set_option(Tcp::socket::receive_low_watermark(bytes), ignored);
}

std::size_t Connection::TakeArrived(std::span<char> room, ErrorCode* error) {
  if (io_->tls == nullptr) return Receive(room.first(std::min(room.size(), kPieceBytes)), error);
  *error = TakeEncrypted();
  return *error ? 0 : Decrypt(room, error);
}

void Connection::OnRead(std::size_t bytes) {
  frames_.OnRead(bytes);
  if (options_.traffic == nullptr) return;
  options_.traffic->bytes_in.fetch_add(bytes, std::memory_order_relaxed);
}

std::size_t Connection::Receive(std::span<char> room, ErrorCode* error) {
  const ssize_t size = ::recv(io_->socket.native_handle(), room.data(), room.size(), MSG_DONTWAIT);
  if (size == 0) *error = asio::error::eof;
  if (size < 0 && errno != EAGAIN && errno != EINTR) {
    *error = {errno, boost::system::system_category()};
  }
  if (size == kPieceBytes) YieldProcessor();
  return static_cast<std::size_t>(std::max<ssize_t>(size, 0));
}

bool Connection::Deliver() {
  Status malformed = handshake_done_
                         ? frames_.Cut(SIZE_MAX, limits::kFrameMax)
                         : frames_.Cut(/*frames_max=*/1, limits::kFrameBeforeHandshakeMax);
  if (!frames_.frames().empty()) {
    // The handler may replace itself, or close, in the call.
    const std::shared_ptr<Handler> handler = handler_;
    handler->OnFrames(frames_.frames());
    return true;
  }
  if (!malformed.ok()) {
    const auto kind = malformed.code() == Code::kTooLarge ? CloseReason::Kind::kOversized
                                                          : CloseReason::Kind::kMalformed;
    CloseGently({kind, std::move(malformed)});
  }
  return false;
}

asio::awaitable<void> Connection::WaitUntilResumed() {
  while (paused_) {
    // Ends with an error, as meant, when Resume() cancels it.
    const auto [cancelled] = co_await io_->resumed.async_wait(kAwait);
    static_cast<void>(cancelled);
  }
}

asio::awaitable<void> Connection::WaitForOtherClients() {
  const auto enqueue = [this](auto go_on) { loop_->PostFor(*asker_, std::move(go_on)); };
  return asio::async_initiate<const asio::use_awaitable_t<>&, void()>(enqueue, asio::use_awaitable);
}

void Connection::Resume() {
  loop_->Post([self = shared_from_this()] {
    self->paused_ = false;
    self->read_at_ = self->frame_began_at_ = self->loop_->Now();  // The pause was this side's.
    if (self->io_ != nullptr) self->io_->resumed.cancel();
  });
}

}  // namespace ringfort::net
