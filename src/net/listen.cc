#include "net/listen.h"

#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "net/address.h"

namespace ringfort::net {
namespace {

/// The machine lacks the address, or the whole kind of it.
bool IsElsewhere(const ErrorCode& error) {
  return error == boost::system::errc::address_not_available ||
         error == asio::error::address_family_not_supported;
}

Status CannotListen(const std::string& address, const ErrorCode& error) {
  std::string advice = "check the address that the node listens on";
  if (error == asio::error::address_in_use) {
    advice = "another process has the port: stop it, or give this node another port";
  } else if (error == asio::error::access_denied) {
    advice = "ports below 1024 need privileges: take a higher one";
  } else if (IsElsewhere(error)) {
    advice =
        "this machine has no such address: give the node one that it has, or listen on "
        "0.0.0.0 and name apart where others reach it";
  }
  return {Code::kIoError,
          "cannot listen on " + address + ": " + error.message() + " (" + advice + ")"};
}

Result<std::vector<Tcp::endpoint>> EndpointsOf(asio::io_context* context, const std::string& text) {
  const Result<Address> address = ParseAddress(text);
  if (!address.ok()) return address.status();
  ErrorCode error;
  Tcp::resolver resolver(*context);
  const auto found =
      resolver.resolve(address->host, std::to_string(address->port), Tcp::resolver::passive, error);
  if (error) return CannotListen(text, error);
  std::vector<Tcp::endpoint> endpoints;
  for (const auto& entry : found) {
    const bool known = std::ranges::contains(endpoints, entry.endpoint());
    if (!known) endpoints.push_back(entry.endpoint());
  }
  return endpoints;
}

ErrorCode Listen(const Tcp::endpoint& endpoint, Tcp::acceptor* acceptor) {
  ErrorCode error;
  acceptor->open(endpoint.protocol(), error);
  if (!error) acceptor->set_option(Tcp::acceptor::reuse_address(true), error);
  if (!error) acceptor->bind(endpoint, error);
  if (!error) acceptor->listen(SOMAXCONN, error);
  return error;
}

}  // namespace

Result<std::vector<Tcp::acceptor>> ListenOn(asio::io_context* context, const std::string& address) {
  Result<std::vector<Tcp::endpoint>> endpoints = EndpointsOf(context, address);
  if (!endpoints.ok()) return endpoints.status();
  std::vector<Tcp::acceptor> acceptors;
  ErrorCode elsewhere;
  for (Tcp::endpoint endpoint : *endpoints) {
    if (endpoint.port() == 0 && !acceptors.empty()) {
      endpoint.port(acceptors.front().local_endpoint().port());
    }
    Tcp::acceptor acceptor(*context);
    const ErrorCode error = Listen(endpoint, &acceptor);
    if (!error) {
      acceptors.push_back(std::move(acceptor));
    } else if (IsElsewhere(error)) {
      elsewhere = error;
    } else {
      return CannotListen(address, error);
    }
  }
  if (acceptors.empty()) return CannotListen(address, elsewhere);
  return acceptors;
}

Status CheckListen(const std::string& address) {
  asio::io_context context;
  return ListenOn(&context, address).status();
}

bool ShareAPort(const std::string& one, const std::string& other) {
  asio::io_context context;
  const auto held = ListenOn(&context, one);
  return held.ok() && !CheckListen(other).ok();
}

Result<bool> IsLocalOnly(const std::string& address) {
  asio::io_context context;
  const auto endpoints = EndpointsOf(&context, address);
  if (!endpoints.ok()) return endpoints.status();
  return std::ranges::all_of(
      *endpoints, [](const Tcp::endpoint& endpoint) { return endpoint.address().is_loopback(); });
}

}  // namespace ringfort::net
