#include "net/dialer.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <string>
#include <utility>

namespace ringfort::net {

asio::awaitable<ErrorCode> Dialer::Connect(Address address, Duration answer_max) {
  ErrorCode not_numeric;
  const asio::ip::address ip = asio::ip::make_address(address.host, not_numeric);
  if (!not_numeric) {
    co_return co_await ConnectTo(Tcp::endpoint(ip, address.port), answer_max);
  }
  const Names::Known known = co_await Find(address.host);
  ErrorCode error = known.error ? known.error : ErrorCode(asio::error::host_not_found);
  for (const asio::ip::address& one : known.addresses) {
    if (cancelled_) break;
    error = co_await ConnectTo(Tcp::endpoint(one, address.port), answer_max);
    if (!error) break;
    if (cancelled_) names_->NoteSilent(address.host, one);
  }
  co_return cancelled_ ? ErrorCode(asio::error::operation_aborted) : error;
}

asio::awaitable<Names::Known> Dialer::Find(std::string host) {
  Names::Known known = names_->Ask(host);
  if (!known.addresses.empty() || !known.is_asked) co_return known;
  answered_ =
      std::make_shared<asio::steady_timer>(*context_, asio::steady_timer::time_point::max());
  names_->AwaitAnswer(host, [answered = answered_] { answered->cancel(); });
  const auto [woken] = co_await answered_->async_wait(kAwait);
  static_cast<void>(woken);
  answered_ = nullptr;
  co_return cancelled_ ? Names::Known() : names_->Ask(host);
}

asio::awaitable<ErrorCode> Dialer::ConnectTo(Tcp::endpoint endpoint, Duration answer_max) {
  // Opened here, since Asio's own would stay open in a program that the client's process starts.
  const int opened =
      ::socket(endpoint.protocol().family(), SOCK_STREAM | SOCK_CLOEXEC, IPPROTO_TCP);
  if (opened < 0) co_return ErrorCode(errno, boost::system::system_category());
  if (segment_bytes_max_ != 0) {  // Before the SYN, which tells the other side.
    ::setsockopt(opened, IPPROTO_TCP, TCP_MAXSEG, &segment_bytes_max_, sizeof(segment_bytes_max_));
  }
  if (const ErrorCode refused = Adopt(endpoint.protocol(), opened)) co_return refused;
  bool given_up = false;
  const auto waits = std::make_shared<bool>(true);
  asio::steady_timer timer(*context_, answer_max);
  timer.async_wait([this, &given_up, waits](ErrorCode cancelled) {
    if (cancelled || !*waits) return;  // The coroutine may have gone on already.
    given_up = true;
    ErrorCode ignored;  // Closed either way.
    socket_.close(ignored);
  });
  const auto [error] = co_await socket_.async_connect(endpoint, kAwait);
  *waits = false;
  if (given_up) co_return ErrorCode(asio::error::timed_out);
  if (error) co_return error;
  // Asio would go on asking whether it can write, and so each wait for bytes would wake up twice.
  ErrorCode closed;
  const int connected = socket_.release(closed);
  co_return closed ? closed : Adopt(endpoint.protocol(), connected);
}

ErrorCode Dialer::Adopt(const Tcp& protocol, int descriptor) {
  socket_ = Tcp::socket(*context_);
  ErrorCode refused;
  socket_.assign(protocol, descriptor, refused);
  if (refused) ::close(descriptor);
  return refused;
}

void Dialer::Cancel() {
  cancelled_ = true;
  if (answered_ != nullptr) answered_->cancel();
  ErrorCode ignored;  // Closed either way.
  socket_.close(ignored);
}

}  // namespace ringfort::net
