#include "net/http_server.h"

#include <algorithm>
#include <boost/asio/ssl/stream.hpp>
#include <boost/beast/core/detect_ssl.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http.hpp>
#include <future>
#include <map>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>

#include "net/address.h"
#include "net/clocks.h"
#include "net/http_buffer.h"
#include "net/listen.h"

namespace ringfort::net {
namespace {

namespace beast = boost::beast;
namespace http = boost::beast::http;

using TlsStream = asio::ssl::stream<beast::tcp_stream>;

constexpr std::uint32_t kHeaderBytesMax = 8 << 10;
/// Holds all of a header, or of a trailer; a body passes through in pieces. Far below 64 KiB (see
/// ShrinkingBuffer).
constexpr std::size_t kBufferBytesMax = std::size_t{2} * kHeaderBytesMax;
/// When the machine has no descriptor left.
constexpr Duration kAcceptPause = std::chrono::milliseconds(20);
/// Until a connection that was closed is gone.
constexpr Duration kRoomPause = std::chrono::milliseconds(1);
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

/// What holds a connection.
class HttpServer::Guest {
 public:
  virtual ~Guest() = default;
  virtual void Drop() = 0;
  /// kForever while the handler works for it.
  [[nodiscard]] MonotonicTime idle_since() const { return idle_since_; }

 protected:
  void set_idle_since(MonotonicTime since) { idle_since_ = since; }

 private:
  MonotonicTime idle_since_ = MonotonicNow();
};

template <typename Kind, typename... Arguments>
std::shared_ptr<Kind> HttpServer::AddGuest(std::uint64_t address, Arguments&&... arguments) {
  auto guest = std::make_shared<Kind>(this, std::forward<Arguments>(arguments)...);
  guests_.emplace_back(address, guest);
  return guest;
}

/// One connection, with one request at a time.
template <typename Stream>
class HttpServer::Session final : public Guest,
                                  public std::enable_shared_from_this<Session<Stream>> {
 public:
  /// `buffer` holds what was read already.
  Session(HttpServer* server, Stream stream, ShrinkingBuffer buffer)
      : server_(server), stream_(std::move(stream)), buffer_(std::move(buffer)) {}

  void Drop() override { beast::get_lowest_layer(stream_).close(); }

  void Begin() {
    if constexpr (std::is_same_v<Stream, TlsStream>) {
      SetDeadline();
      stream_.async_handshake(TlsStream::server, buffer_.data(),
                              [self = this->shared_from_this()](ErrorCode error, std::size_t used) {
                                self->buffer_.reusable().consume(used);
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

  /// The node's files may have changed since the handshake began.
  bool IsStillTaken() {
    if constexpr (std::is_same_v<Stream, TlsStream>) {
      const auto current = server_->keyring_->current();
      if (std::exchange(taken_by_, current) != current)
        return current->StillTakes(stream_.native_handle());
    }
    return true;
  }

  void Read() {
    parser_.emplace();
    parser_->header_limit(kHeaderBytesMax);
    parser_->body_limit(kBodyBytesMax);
    SetDeadline();
    http::async_read_header(
        stream_, buffer_, *parser_,
        [self = this->shared_from_this()](ErrorCode error, std::size_t /*bytes*/) {
          error ? self->OnRead(error) : self->ReadBody();
        });
  }

  void ReadBody() {
    buffer_.max_size(kBufferBytesMax);
    http::async_read(stream_, buffer_.reusable(), *parser_,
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
    if (!IsStillTaken()) {
      keep_alive_ = false;
      return Write(
          {.status = 401, .body = "the certificate that was shown is not taken any more\n"});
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
    set_idle_since(kForever);
    server_->handler_(request, [self = this->shared_from_this()](HttpAnswer answer) {
      self->server_->loop_.Post(
          [self, answer = std::move(answer)]() mutable { self->Write(std::move(answer)); });
    });
  }

  void Write(HttpAnswer answer) {
    set_idle_since(MonotonicNow());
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
  ShrinkingBuffer buffer_;
  std::optional<auth::Identity> shown_;
  std::shared_ptr<const tls::Credentials> taken_by_;
  std::optional<http::request_parser<http::string_body>> parser_;
  http::response<http::string_body> response_;
  bool keep_alive_ = false;
  bool is_head_ = false;
};

/// A connection that may speak TLS, and has to.
class HttpServer::Greeting final : public Guest, public std::enable_shared_from_this<Greeting> {
 public:
  Greeting(HttpServer* server, std::uint64_t address, Tcp::socket socket)
      : server_(server), address_(address), stream_(std::move(socket)) {}

  void Drop() override { stream_.close(); }

  void Begin() {
    stream_.expires_after(kClientTimeout);
    beast::async_detect_ssl(stream_, buffer_,
                            [self = shared_from_this()](ErrorCode error, bool speaks_tls) {
                              self->OnDetected(error, speaks_tls);
                            });
  }

 private:
  void OnDetected(ErrorCode error, bool speaks_tls) {
    if (error) return;
    if (speaks_tls) {
      const auto credentials = server_->keyring_->current();
      server_
          ->AddGuest<Session<TlsStream>>(address_,
                                         TlsStream(std::move(stream_), credentials->NewSession()),
                                         std::move(buffer_))
          ->Begin();
    } else {
      server_
          ->AddGuest<Session<beast::tcp_stream>>(address_, std::move(stream_), std::move(buffer_))
          ->RefusePlain();
    }
  }

  HttpServer* const server_;
  const std::uint64_t address_;
  beast::tcp_stream stream_;
  ShrinkingBuffer buffer_{kBufferBytesMax};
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

void HttpServer::Repeat(Duration pause, env::Task task) {
  loop_.Post([this, pause, task = std::move(task)] mutable {
    loop_.RunAt(NextMultiple(loop_.Now(), pause), [this, pause, task = std::move(task)] mutable {
      task();
      Repeat(pause, std::move(task));
    });
  });
}

bool HttpServer::MakeRoom() {
  std::erase_if(guests_, [](const auto& one) { return one.second.expired(); });
  if (guests_.size() + acceptors_.size() < kConnectionsMax) return true;  // Each may hold one.
  std::map<std::uint64_t, int> counts;
  for (const auto& [address, guest] : guests_) ++counts[address];
  std::map<std::pair<int, MonotonicTime>, std::shared_ptr<Guest>> first_to_go;
  for (const auto& [address, guest] : guests_) {
    const std::shared_ptr<Guest> held = guest.lock();
    if (held == nullptr || held->idle_since() == kForever) continue;
    first_to_go[{-counts[address], held->idle_since()}] = held;
  }
  if (!first_to_go.empty()) first_to_go.begin()->second->Drop();
  return false;
}

asio::awaitable<void> HttpServer::AcceptAll(Tcp::acceptor* acceptor) {
  asio::steady_timer pause(loop_.context());
  while (true) {
    auto [error, socket] = co_await acceptor->async_accept(kAwait);
    if (error) {
      pause.expires_after(kAcceptPause);
      co_await pause.async_wait(kAwait);
      continue;
    }
    while (!MakeRoom()) {
      pause.expires_after(kRoomPause);
      co_await pause.async_wait(kAwait);
    }
    const Tcp::endpoint from = socket.remote_endpoint(error);  // If it is gone, its read fails.
    const std::uint64_t address =
        NetworkNumber(Address{from.address().to_string(), from.port()}.ToString());
    if (keyring_ != nullptr) {
      AddGuest<Greeting>(address, address, std::move(socket))->Begin();
      pause.expires_after(kHandshakePause);
      co_await pause.async_wait(kAwait);
    } else {
      AddGuest<Session<beast::tcp_stream>>(address, beast::tcp_stream(std::move(socket)),
                                           ShrinkingBuffer(kBufferBytesMax))
          ->Begin();
    }
  }
}

}  // namespace ringfort::net
