// What the files of Connection share.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "net/connection.h"
#include "net/dialer.h"
#include "tls/session.h"

namespace ringfort::net {

struct Connection::Io {
  explicit Io(asio::io_context& context)
      : socket(context),
        deadline(context),
        next_look(context),
        look_for_stuck(context),
        resumed(context, asio::steady_timer::time_point::max()) {}

  Tcp::socket socket;
  /// Null: plain bytes.
  std::unique_ptr<tls::Session> tls;
  /// What is being written of it, and what follows of chunks_.
  std::string encrypted;
  IoVector unencrypted;
  std::optional<Dialer> dialer;
  asio::steady_timer deadline;
  asio::steady_timer next_look;
  /// next_look is set.
  bool watching = false;
  asio::steady_timer look_for_stuck;
  bool watching_stuck = false;
  /// Never fires: cancelled to wake the reader.
  asio::steady_timer resumed;
};

}  // namespace ringfort::net
