// TLS between a connection's socket and its frames: the handshake, then records both ways.
#include <sys/socket.h>

#include <array>
#include <utility>

#include "base/check.h"
#include "base/pieces.h"
#include "net/connection_io.h"
#include "net/event_loop.h"
#include "net/handshakes.h"

namespace ringfort::net {
namespace {

/// With which each TLS connection begins (RFC 8446, section 5.1), and no frame.
constexpr char kTlsHandshake = 22;
/// Of plain bytes in one record, by the same section.
constexpr std::size_t kRecordBytesMax = std::size_t{1} << 14;

std::string NotTakenAnyMore(const std::string& what) {
  return "the " + what + " that was shown is not taken any more";
}

/// Each write to the session ends a record. So parts that are shorter than one are joined first.
void Encrypt(std::span<const iovec> parts, tls::Session* session) {
  if (parts.size() == 1) return session->Write(ViewOf(parts.front()));
  char record[kRecordBytesMax];
  std::size_t filled = 0;
  for (const iovec& part : parts) {
    const std::string_view bytes = ViewOf(part);
    if (filled + bytes.size() > sizeof(record)) session->Write({record, std::exchange(filled, 0)});
    if (bytes.size() >= sizeof(record)) {
      session->Write(bytes);
    } else {
      filled += bytes.copy(record + filled, bytes.size());
    }
  }
  session->Write({record, filled});
}

}  // namespace

asio::awaitable<bool> Connection::SpeaksPlainly() {
  const auto [error] = co_await io_->socket.async_wait(Tcp::socket::wait_read, kAwait);
  char first = kTlsHandshake;
  if (error) co_return false;
  const ssize_t seen = ::recv(io_->socket.native_handle(), &first, 1, MSG_PEEK | MSG_DONTWAIT);
  // Who has left without a word takes no turn of the handshakes.
  co_return seen == 0 || first != kTlsHandshake;
}

asio::awaitable<bool> Connection::WaitForTurn() {
  if (closed()) co_return false;  // It was pushed out while it said nothing.
  if (options_.handshakes == nullptr) co_return true;
  const auto wait = options_.handshakes->TakeTurn(NetworkNumber(remote_), loop_->Now());
  if (!wait) {
    CloseNow({CloseReason::Kind::kUntrusted,
              {Code::kOverloaded, "too many TLS handshakes with " + remote_}});
    co_return false;
  }
  if (*wait > Duration(0)) {
    io_->resumed.expires_after(*wait);
    const auto [ended] = co_await io_->resumed.async_wait(kAwait);
    static_cast<void>(ended);
    io_->resumed.expires_at(asio::steady_timer::time_point::max());
  }
  co_return !closed();
}

asio::awaitable<bool> Connection::Secure(bool dialed) {
  if (options_.credentials == nullptr) co_return true;
  // Until it is known how the other side speaks, nothing is said to it.
  securing_ = true;
  if (!dialed) {
    const bool plainly = co_await SpeaksPlainly();
    if (plainly) {
      securing_ = false;
      StartWrite();
      co_return !closed();
    }
    const bool has_turn = co_await WaitForTurn();
    if (!has_turn) {
      securing_ = false;
      co_return false;
    }
  }
  using Progress = tls::Session::Progress;
  using Side = tls::Session::Side;
  io_->tls =
      std::make_unique<tls::Session>(*options_.credentials, dialed ? Side::kDials : Side::kAccepts);
  ErrorCode error = dialed ? ErrorCode() : TakeEncrypted();
  Progress progress = Progress::kNeedsMore;
  while (!error && progress == Progress::kNeedsMore) {
    if (options_.handshakes == nullptr) {
      progress = io_->tls->Shake();
    } else {
      Pause();
      options_.handshakes->Compute(NetworkNumber(remote_), [self = shared_from_this(), &progress] {
        // Strangers push each other out faster than signatures are made.
        progress = self->IsShut() ? Progress::kFailed : self->io_->tls->Shake();
        self->Resume();
      });
      co_await WaitUntilResumed();
    }
    io_->tls->TakeOutgoing(&io_->encrypted);
    const auto [write_error, written] =
        co_await asio::async_write(io_->socket, asio::buffer(io_->encrypted), kAwait);
    error = write_error;
    if (error || progress != Progress::kNeedsMore) break;
    const auto [read_error] = co_await io_->socket.async_wait(Tcp::socket::wait_read, kAwait);
    error = read_error ? read_error : TakeEncrypted();
  }
  securing_ = false;
  if (closed()) co_return false;
  std::string why = io_->tls->why();
  if (error && why.empty()) {
    // The other side has died, or has no time: that says nothing of who either of the two is.
    CloseNow({CloseReason::Kind::kBroken,
              {Code::kUnavailable,
               "the TLS handshake with " + remote_ + " was cut: " +
                   (error == asio::error::eof ? "it closed the connection" : error.message()) +
                   "; try again"}});
    co_return false;
  }
  auto shown = why.empty() ? io_->tls->Shown() : std::optional<auth::Identity>();
  if (!shown.ok()) why = shown.status().message();
  const auto newer = std::exchange(rechecks_by_, nullptr);
  if (why.empty() && newer != nullptr && !io_->tls->IsTakenBy(*newer))
    why = NotTakenAnyMore("certificate");
  if (!why.empty()) {
    CloseNow(NoTls(why));
    co_return false;
  }
  shown_ = *std::move(shown);
  encrypted_ = true;
  StartWrite();
  co_return true;
}

CloseReason Connection::NoTls(const std::string& why) const {
  return {CloseReason::Kind::kUntrusted,
          {Code::kUnauthenticated, "no TLS with " + remote_ + ": " + why}};
}

ErrorCode Connection::TakeEncrypted() {
  // One for all connections of the loop: nothing stays in it.
  thread_local std::array<char, kPieceBytes> bytes;
  ErrorCode error;
  if (const std::size_t size = Receive(bytes, &error); size > 0) {
    io_->tls->Receive({bytes.data(), size});
  }
  return error;
}

std::size_t Connection::Decrypt(std::span<char> room, ErrorCode* error) {
  const std::size_t bytes = io_->tls->Read(room);
  if (bytes > 0) return bytes;
  if (io_->tls->ended()) *error = asio::error::eof;
  if (io_->tls->failed()) *error = make_error_code(boost::system::errc::protocol_error);
  return 0;
}

bool Connection::EncryptNext() {
  if (io_->unencrypted.empty()) return false;
  io_->unencrypted.WriteFront(kPieceBytes, [this](std::span<const iovec> parts) {
    Encrypt(parts, io_->tls.get());
    return static_cast<ssize_t>(TotalBytes(parts));
  });
  io_->tls->TakeOutgoing(&io_->encrypted);
  unsent_.Add(io_->encrypted);
  return true;
}

void Connection::Recheck(std::shared_ptr<const tls::Credentials> credentials, Duration wait) {
  const std::lock_guard lock(mutex_);
  if (outbox_shut_) return;
  asio::post(loop_->context(), [self = shared_from_this(), by = std::move(credentials), wait] {
    // Who asks on the loop may have read older credentials than those that wait: they stay.
    if (wait == Duration(0) && self->encrypted_) return self->CloseUnlessTakenBy(*by);
    self->rechecks_by_ = by;
    self->loop_->RunAt(self->loop_->Now() + wait, [weak = std::weak_ptr(self)] {
      const auto waited = weak.lock();
      if (waited == nullptr || !waited->encrypted_ || waited->rechecks_by_ == nullptr) return;
      waited->CloseUnlessTakenBy(*std::exchange(waited->rechecks_by_, nullptr));
    });
  });
}

void Connection::RecheckIfOutdated(const tls::Keyring& keyring) {
  RF_CHECK(!encrypted_);
  auto current = keyring.current();
  if (current != options_.credentials) rechecks_by_ = std::move(current);
}

void Connection::CloseUnlessTakenBy(const tls::Credentials& credentials) {
  if (closed() || io_ == nullptr) return;
  const bool takes_certificate = io_->tls->IsTakenBy(credentials);
  if (takes_certificate && handler_->IsTakenBy(credentials)) return;
  CloseGently(
      {CloseReason::Kind::kUntrusted,
       {Code::kUnauthenticated, NotTakenAnyMore(takes_certificate ? "token" : "certificate")}});
}

}  // namespace ringfort::net
