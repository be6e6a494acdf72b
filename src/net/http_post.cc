#include "net/http_post.h"

#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http.hpp>
#include <memory>
#include <string_view>
#include <utility>

#include "net/asio.h"
#include "net/dialer.h"
#include "net/http_buffer.h"

namespace ringfort::net {
namespace {

namespace beast = boost::beast;
namespace http = boost::beast::http;

/// With its header. No more: see ShrinkingBuffer.
constexpr std::size_t kAnswerBytesMax = std::size_t{64} << 10;

struct Post {
  HttpUrl to;
  http::request<http::string_body> request;
  http::response<http::string_body> answer;
  Duration timeout;
  std::function<void(Status)> done;
};

asio::awaitable<void> Run(EventLoop* loop, std::shared_ptr<Post> post) {
  const auto failed = [&post](const std::string& why) {
    post->done({Code::kUnavailable, post->to.address.ToString() + ": " + why});
  };
  Dialer dialer(&loop->context(), &loop->names());
  const ErrorCode dialed = co_await dialer.Connect(post->to.address, post->timeout);
  if (dialed) {
    failed(dialed.message());
    co_return;
  }
  beast::tcp_stream stream(dialer.TakeSocket());
  stream.expires_after(post->timeout);
  const auto [write_error, written] = co_await http::async_write(stream, post->request, kAwait);
  if (write_error) {
    failed(write_error.message());
    co_return;
  }
  ShrinkingBuffer buffer(kAnswerBytesMax);
  const auto [read_error, read] = co_await http::async_read(stream, buffer, post->answer, kAwait);
  if (read_error) {
    failed(read_error.message());
  } else if (post->answer.result_int() / 100 != 2) {
    failed("it answers " + std::to_string(post->answer.result_int()));
  } else {
    post->done({});
  }
}

}  // namespace

Result<HttpUrl> ParseHttpUrl(const std::string& url, const std::string& path) {
  constexpr std::string_view kScheme = "http://";
  const Status wrong(Code::kInvalidArgument, url + " is no address (write http://HOST:PORT)");
  if (!url.starts_with(kScheme)) return wrong;
  const std::string rest = url.substr(kScheme.size());
  const std::size_t slash = std::min(rest.find('/'), rest.size());
  const Result<Address> address = ParseAddress(rest.substr(0, slash));
  if (!address.ok() || address->port == 0) return wrong;
  const std::string given = rest.substr(slash);
  return HttpUrl{*address, given.empty() || given == "/" ? path : given};
}

void HttpPost(EventLoop* loop, const HttpUrl& to, std::string content_type, std::string body,
              Duration timeout, std::function<void(Status)> done) {
  auto post = std::make_shared<Post>();
  post->to = to;
  post->request.method(http::verb::post);
  post->request.target(to.path);
  post->request.version(11);
  post->request.set(http::field::host, to.address.ToString());
  post->request.set(http::field::content_type, content_type);
  post->request.keep_alive(false);
  post->request.body() = std::move(body);
  post->request.prepare_payload();
  post->timeout = timeout;
  post->done = std::move(done);
  loop->Post([loop, post] { asio::co_spawn(loop->context(), Run(loop, post), kRethrow); });
}

}  // namespace ringfort::net
