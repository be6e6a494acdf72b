// The sockets behind one HOST:PORT of this machine.
#pragma once

#include <string>
#include <vector>

#include "net/asio.h"
#include "ringfort/status.h"

namespace ringfort::net {

/// Listens on every address of this machine that the name in "HOST:PORT" leads to; those of other
/// machines are passed over. Port 0 draws a free one, the same on all. kIoError, with what to do,
/// where there is none, or where one of them is taken. Blocks while the name is looked up.
Result<std::vector<Tcp::acceptor>> ListenOn(asio::io_context* context, const std::string& address);

/// Whether ListenOn would succeed now.
Status CheckListen(const std::string& address);
/// Of two that each pass CheckListen: whether a process cannot listen on both.
bool ShareAPort(const std::string& one, const std::string& other);

/// Whether only this machine reaches who listens there.
Result<bool> IsLocalOnly(const std::string& address);

}  // namespace ringfort::net
