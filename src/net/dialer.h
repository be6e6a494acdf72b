// From an address to a connected socket.
#pragma once

#include <memory>
#include <string>

#include "base/time.h"
#include "net/address.h"
#include "net/asio.h"
#include "net/names.h"

namespace ringfort::net {

/// One dial. Of the thread of its io_context; outlives the coroutine.
class Dialer {
 public:
  /// Both outlive it. `segment_bytes_max`: TCP_MAXSEG; 0 leaves it to the kernel.
  Dialer(asio::io_context* context, Names* names, int segment_bytes_max = 0)
      : context_(context),
        names_(names),
        segment_bytes_max_(segment_bytes_max),
        socket_(*context) {}

  /// Tries the addresses that the name leads to, one after the other, each on a socket of its own
  /// and no longer than `answer_max`: the kernel would wait a second before it sends a SYN again,
  /// and longer each time. A name that led anywhere before is not waited for.
  asio::awaitable<ErrorCode> Connect(Address address, Duration answer_max);
  /// Connect() ends with an error soon.
  void Cancel();
  /// Connect() has no address to try yet.
  [[nodiscard]] bool waits_for_name() const { return answered_ != nullptr; }
  /// Once Connect() has succeeded.
  Tcp::socket TakeSocket() { return std::move(socket_); }

 private:
  asio::awaitable<Names::Known> Find(std::string host);
  asio::awaitable<ErrorCode> ConnectTo(Tcp::endpoint endpoint, Duration answer_max);
  /// Makes it socket_, or closes it.
  ErrorCode Adopt(const Tcp& protocol, int descriptor);

  asio::io_context* const context_;
  Names* const names_;
  const int segment_bytes_max_;
  Tcp::socket socket_;
  /// Never fires: cancelled when the name is looked up, or the dial given up. Null: none waits.
  std::shared_ptr<asio::steady_timer> answered_;
  bool cancelled_ = false;
};

}  // namespace ringfort::net
