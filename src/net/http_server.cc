#include "net/http_server.h"

#include <algorithm>
#include <boost/asio/ssl/stream.hpp>
#include <boost/beast/core/detect_ssl.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http.hpp>
#include <future>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>

#include "net/listen.h"

namespace ringfort::net {
namespace {

namespace beast = boost::beast;
namespace http = boost::beast::http;

using TlsStream = asio::ssl::stream<beast::tcp_stream>;

constexpr std::uint32_t kHeaderBytesMax = 8 << 10;
/// When the machine has no descriptor left, or when there are too many connections.
constexpr Duration kAcceptPause = std::chrono::milliseconds(20);
/// Between two connections with TLS: their signatures take an eighth of a processor at most.
constexpr Duration kHandshakePause = std::chrono::milliseconds(5);

std::string_view View(beast::string_view text) {
  return {text.data(), text.size()};
}

HttpRequest RequestOf(http::request<http::string_body>&& from) {
  const std::string_view target = View(from.target());
  const std::size_t mark = std::min(target.find('?'), target.size());
  HttpRequest request;
  request.path = std::string(target.substr(0, mark));
  request.query = std::string(target.substr(std::min(mark + 1, target.size())));
  request.is_post = from.method() == http::verb::post;
  request.host = std::string(View(from[http::field::host]));
  request.is_marked = from.find(kPageMark) != from.end();
  const auto site = from.find("Sec-Fetch-Site");
  request.is_foreign = site != from.end() && View(site->value()).ends_with("-site");
  constexpr std::string_view kBearer = "Bearer ";
  const std::string_view proof = View(from[http::field::authorization]);
  if (proof.starts_with(kBearer)) request.token = std::string(proof.substr(kBearer.size()));
  request.body = std::move(from.body());
  return request;
}

}  // namespace

/// One connection, with one request at a time.
template <typename Stream>
class HttpServer::Session : public std::enable_shared_from_this<Session<Stream>> {
 public:
  /// Counted by who made it. `buffer` holds what was read already.
  Session(HttpServer* server, Stream stream, beast::flat_buffer buffer)
      : server_(server), stream_(std::move(stream)), buffer_(std::move(buffer)) {}
  ~Session() { server_->sessions_.fetch_sub(1, std::memory_order_relaxed); }
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  void Begin() {
    if constexpr (std::is_same_v<Stream, TlsStream>) {
      SetDeadline();
      stream_.async_handshake(TlsStream::server, buffer_.data(),
                              [self = this->shared_from_this()](ErrorCode error, std::size_t used) {
                                self->buffer_.consume(used);
                                if (!error) self->OnSecure();
                              });
    } else {
      Read();
    }
  }

  /// The other side speaks plainly where it must not.
  void RefusePlain() {
    Write({.status = 400, .body = "this port speaks HTTPS (write https:// before its address)\n"});
  }

 private:
  void SetDeadline() { beast::get_lowest_layer(stream_).expires_after(kClientTimeout); }

  void OnSecure() {
    Result<std::optional<auth::Identity>> shown = tls::ShownIn(stream_.native_handle());
    if (!shown.ok()) return Write({.status = 401, .body = shown.status().message() + "\n"});
    shown_ = *std::move(shown);
    Read();
  }

  void Read() {
    parser_.emplace();
    parser_->header_limit(kHeaderBytesMax);
    parser_->body_limit(kBodyBytesMax);
    SetDeadline();
    http::async_read(stream_, buffer_, *parser_,
                     [self = this->shared_from_this()](ErrorCode error, std::size_t /*bytes*/) {
                       self->OnRead(error);
                     });
  }

  void OnRead(ErrorCode error) {
    if (error == http::error::end_of_stream || error == beast::error::timeout) return Close();
    if (error && error.category() != http::make_error_code(http::error::bad_method).category()) {
      return;  // The connection broke.
    }
    if (error) {
      keep_alive_ = false;
      return Write({.status = 400, .body = "cannot read the request: " + error.message() + "\n"});
    }
    keep_alive_ = parser_->get().keep_alive();
    const http::verb method = parser_->get().method();
    is_head_ = method == http::verb::head;
    if (method != http::verb::get && method != http::verb::post && !is_head_) {
      return Write({.status = 405, .body = "only GET and POST are answered here\n"});
    }
    HttpRequest request = RequestOf(parser_->release());
    request.encrypted = std::is_same_v<Stream, TlsStream>;
    request.shown = shown_;
    if (!server_->handler_) {
      return Write({.status = 503, .body = "the node is stopping (ask another)\n"});
    }
    server_->handler_(request, [self = this->shared_from_this()](HttpAnswer answer) {
      self->server_->loop_.Post(
          [self, answer = std::move(answer)]() mutable { self->Write(std::move(answer)); });
    });
  }

  void Write(HttpAnswer answer) {
    response_ = {};
    response_.result(answer.status);
    response_.version(11);
    response_.set(http::field::content_type, answer.content_type);
    response_.set(http::field::cache_control, "no-store");
    // What the pages show is text of clients and nodes: none of it is a program.
    response_.set("Content-Security-Policy",
                  "default-src 'self'; script-src 'self' 'unsafe-inline'; style-src 'self' "
                  "'unsafe-inline'; img-src data:; frame-ancestors 'none'");
    response_.set("X-Content-Type-Options", "nosniff");
    if (answer.status == 401) response_.set(http::field::www_authenticate, "Bearer");
    response_.keep_alive(keep_alive_);
    response_.content_length(answer.body.size());
    if (!is_head_) response_.body() = std::move(answer.body);
    SetDeadline();
    http::async_write(stream_, response_,
                      [self = this->shared_from_this()](ErrorCode error, std::size_t /*bytes*/) {
                        if (error) return;
                        self->keep_alive_ ? self->Read() : self->Close();
                      });
  }

  void Close() {
    if constexpr (std::is_same_v<Stream, TlsStream>) {
      SetDeadline();
      stream_.async_shutdown([self = this->shared_from_this()](ErrorCode /*ended either way*/) {});
    } else {
      ErrorCode ignored;  // Closed either way.
      stream_.socket().shutdown(Tcp::socket::shutdown_send, ignored);
    }
  }

  HttpServer* const server_;
  Stream stream_;
  beast::flat_buffer buffer_;
  std::optional<auth::Identity> shown_;
  std::optional<http::request_parser<http::string_body>> parser_;
  http::response<http::string_body> response_;
  bool keep_alive_ = false;
  bool is_head_ = false;
};

/// A connection that may speak TLS, and has to.
class HttpServer::Greeting : public std::enable_shared_from_this<Greeting> {
 public:
  Greeting(HttpServer* server, Tcp::socket socket) : server_(server), stream_(std::move(socket)) {}

  void Begin() {
    stream_.expires_after(kClientTimeout);
    beast::async_detect_ssl(stream_, buffer_,
                            [self = shared_from_this()](ErrorCode error, bool speaks_tls) {
                              self->OnDetected(error, speaks_tls);
                            });
  }

 private:
  void OnDetected(ErrorCode error, bool speaks_tls) {
    if (error) {
      server_->sessions_.fetch_sub(1, std::memory_order_relaxed);
    } else if (speaks_tls) {
      const auto credentials = server_->keyring_->current();
      std::make_shared<Session<TlsStream>>(
          server_, TlsStream(std::move(stream_), credentials->NewSession()), std::move(buffer_))
          ->Begin();
    } else {
      std::make_shared<Session<beast::tcp_stream>>(server_, std::move(stream_), std::move(buffer_))
          ->RefusePlain();
    }
  }

  HttpServer* const server_;
  beast::tcp_stream stream_;
  beast::flat_buffer buffer_{kHeaderBytesMax + kBodyBytesMax};
};

Result<std::unique_ptr<HttpServer>> HttpServer::Open(const std::string& address, Handler handler,
                                                     std::shared_ptr<tls::Keyring> keyring) {
  std::unique_ptr<HttpServer> server(new HttpServer(std::move(handler), std::move(keyring)));
  auto acceptors = ListenOn(&server->loop_.context(), address);
  if (!acceptors.ok()) return acceptors.status();
  server->acceptors_ = *std::move(acceptors);
  ErrorCode unknown;  // What listens has a port.
  server->port_ = server->acceptors_.front().local_endpoint(unknown).port();
  for (Tcp::acceptor& acceptor : server->acceptors_) {
    asio::co_spawn(server->loop_.context(), server->AcceptAll(&acceptor), kRethrow);
  }
  return server;
}

HttpServer::~HttpServer() {
  loop_.Stop();
  acceptors_.clear();  // Before the loop, whose sockets they are.
}

void HttpServer::TakeNoMore() {
  std::promise<void> taken;
  loop_.Post([&] {
    handler_ = nullptr;
    taken.set_value();
  });
  taken.get_future().wait();
}

asio::awaitable<void> HttpServer::AcceptAll(Tcp::acceptor* acceptor) {
  asio::steady_timer pause(loop_.context());
  while (true) {
    while (sessions_.load(std::memory_order_relaxed) >= kConnectionsMax) {
      pause.expires_after(kAcceptPause);
      co_await pause.async_wait(kAwait);
    }
    auto [error, socket] = co_await acceptor->async_accept(kAwait);
    if (error) {
      pause.expires_after(kAcceptPause);
      co_await pause.async_wait(kAwait);
      continue;
    }
    sessions_.fetch_add(1, std::memory_order_relaxed);
    if (keyring_ != nullptr) {
      std::make_shared<Greeting>(this, std::move(socket))->Begin();
      pause.expires_after(kHandshakePause);
      co_await pause.async_wait(kAwait);
    } else {
      std::make_shared<Session<beast::tcp_stream>>(
          this, beast::tcp_stream(std::move(socket)),
          beast::flat_buffer(kHeaderBytesMax + kBodyBytesMax))
          ->Begin();
    }
  }
}

}  // namespace ringfort::net
