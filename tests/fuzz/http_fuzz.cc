// Any bytes to a real HTTP port, which a stranger reaches before any right is checked. No crash, no
// request beyond the bounds, and the connection ends when the stranger has no more to say.
#include <algorithm>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/check.h"
#include "net/asio.h"
#include "net/clocks.h"
#include "net/http_server.h"

namespace ringfort::fuzz {
namespace {

constexpr std::size_t kSentBytesMax = std::size_t{256} << 10;
constexpr std::size_t kHeadBytesMax = std::size_t{32} << 10;

/// The bounds lie far beyond a fuzzer's inputs: 0xff, N and M stand for the N bytes before them
/// again and again, about M KiB in all.
std::string Stretch(std::string_view input) {
  std::string bytes;
  for (std::size_t i = 0; i < input.size(); ++i) {
    if (input[i] != '\xff' || i + 2 >= input.size()) {
      bytes += input[i];
      continue;
    }
    const std::size_t length = std::min<std::size_t>(std::uint8_t(input[++i]), bytes.size());
    const std::size_t end =
        std::min(kSentBytesMax, bytes.size() + (std::size_t{std::uint8_t(input[++i])} << 10));
    std::string piece = bytes.substr(bytes.size() - length);
    while (!piece.empty() && bytes.size() + 16 * piece.size() < end) piece += piece;  // For speed.
    while (!piece.empty() && bytes.size() < end) bytes += piece;
  }
  return bytes;
}

void Handle(const net::HttpRequest& request, const net::HttpServer::Reply& reply) {
  RF_CHECK(request.body.size() <= net::HttpServer::kBodyBytesMax);
  RF_CHECK(request.path.size() + request.query.size() + request.host.size() +
               request.token.size() <=
           kHeadBytesMax);
  RF_CHECK(!request.encrypted && !request.shown);
  reply({.body = "ok\n"});
}

void Say(const std::string& bytes) {
  static const auto server = net::HttpServer::Open("127.0.0.1:0", Handle).value();
  static net::asio::io_context context;
  net::Tcp::socket socket(context);
  socket.connect({net::asio::ip::address_v4::loopback(), server->port()});
  net::ErrorCode ignored;  // The server may close at any byte.
  net::asio::write(socket, net::asio::buffer(bytes), ignored);
  socket.shutdown(net::Tcp::socket::shutdown_send, ignored);
  const MonotonicTime said_at = net::MonotonicNow();
  std::string answers;
  net::asio::read(socket, net::asio::dynamic_buffer(answers), ignored);
  RF_CHECK(answers.empty() || answers.starts_with("HTTP/1.1 ")) << answers.substr(0, 100);
  RF_CHECK(net::MonotonicNow() - said_at < net::HttpServer::kClientTimeout);
}

}  // namespace
}  // namespace ringfort::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ringfort::fuzz::Say(ringfort::fuzz::Stretch({reinterpret_cast<const char*>(data), size}));
  return 0;
}
