// A small HTTP/1.1 server for operators' tools and pages, on a thread of its own, so that nobody
// who asks takes a request's time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "auth/identity.h"
#include "net/asio.h"
#include "net/event_loop.h"
#include "ringfort/status.h"
#include "tls/credentials.h"

namespace ringfort::net {

struct HttpRequest {
  /// Without the query: "/metrics".
  std::string path;
  /// What stands behind the question mark; may be empty.
  std::string query;
  /// POST; else GET or HEAD.
  bool is_post = false;
  /// Of a POST; at most HttpServer::kBodyBytesMax.
  std::string body = {};
  /// What the client calls this server, with the port: "127.0.0.1:7111".
  std::string host = {};
  /// Of "Authorization: Bearer ..."; may be empty.
  std::string token = {};
  /// It has the header kPageMark, which no page of another site can send without being asked for
  /// it.
  bool is_marked = false;
  /// A browser has sent it for a page of another site, which cannot read the answer.
  bool is_foreign = false;
  /// It came by TLS; and whose certificate was shown there, if one was.
  bool encrypted = false;
  std::optional<auth::Identity> shown = std::nullopt;
};

inline constexpr const char* kPageMark = "X-Ringfort";

struct HttpAnswer {
  unsigned status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body = {};
};

class HttpServer {
 public:
  /// Called once; on any thread.
  using Reply = std::function<void(HttpAnswer)>;
  /// Called on the server's thread, which it must not block for long.
  using Handler = std::function<void(const HttpRequest&, Reply)>;

  /// For one more, the oldest idle connection of the address with the most is closed.
  static constexpr std::size_t kConnectionsMax = 64;
  /// How long a client may take to ask, or to read its answer.
  static constexpr Duration kClientTimeout = std::chrono::seconds(10);
  static constexpr std::size_t kBodyBytesMax = std::size_t{64} << 10;

  /// Listens as ListenOn does. Blocks while the name is looked up. With `keyring` it speaks HTTPS,
  /// and nothing else.
  static Result<std::unique_ptr<HttpServer>> Open(const std::string& address, Handler handler,
                                                  std::shared_ptr<tls::Keyring> keyring = nullptr);
  /// Nobody may still hold a Reply.
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  /// From when it returns on, the handler is not called: who asks is told that the node is
  /// stopping. Replies may still come.
  void TakeNoMore();

  /// Runs the task on the server's thread at each multiple of `pause`, for as long as the server is
  /// there.
  void Repeat(Duration pause, env::Task task);

  /// The port that it listens on, also where 0 was asked for.
  [[nodiscard]] std::uint16_t port() const { return port_; }

 private:
  class Guest;
  template <typename Stream>
  class Session;
  class Greeting;

  HttpServer(Handler handler, std::shared_ptr<tls::Keyring> keyring)
      : handler_(std::move(handler)), keyring_(std::move(keyring)) {}
  asio::awaitable<void> AcceptAll(Tcp::acceptor* acceptor);
  /// Whether there is room for one more; if not, begins to make some.
  bool MakeRoom();
  template <typename Kind, typename... Arguments>
  std::shared_ptr<Kind> AddGuest(std::uint64_t address, Arguments&&... arguments);

  std::uint16_t port_ = 0;
  // Of the loop.
  Handler handler_;
  const std::shared_ptr<tls::Keyring> keyring_;
  std::vector<Tcp::acceptor> acceptors_;
  /// With their addresses; the oldest first.
  std::vector<std::pair<std::uint64_t, std::weak_ptr<Guest>>> guests_;
  /// The first to go: what is under way on it refers to the others.
  EventLoop loop_{"http"};
};

}  // namespace ringfort::net
