// The data API for programs that use Boost.Asio: each call takes a completion token, and so is a
// callback, a future or a coroutine from one function.
//
//   #include <ringfort/asio.h>
//
//   boost::asio::awaitable<void> Greet(ringfort::Client& client) {
//     ringfort::Result<ringfort::Found> found =
//         co_await ringfort::AsyncGet(client, {"user:17", "name"}, {}, boost::asio::use_awaitable);
//   }
//   std::future<ringfort::Result<ringfort::Version>> put =
//       ringfort::AsyncPut(client, "k", "v", {}, boost::asio::use_future);
//
// Handlers run on their associated executor, never inside the call; those without one run on the
// client's thread and must not block it (where a call is refused at once, on a thread of Asio's
// own). A handler that waits keeps its executor's context running. The client's thread uses that
// executor until a moment after the handler. So the context of a strand must outlive the client,
// and so must one that is ended by stop().
//
// The client outlives the call; arguments are copied. A handler with a cancellation slot cancels
// the call: it ends by kCancelled, and its effect says whether a write may have happened.
#pragma once

#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/associated_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/cancellation_type.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>

#include "ringfort/client.h"

namespace ringfort {
namespace internal {

/// A call's handler, which may be moved only, and what is needed to complete it elsewhere.
template <typename T, typename Handler>
class Waiting {
 public:
  explicit Waiting(Handler handler)
      : handler_(std::move(handler)), work_(boost::asio::get_associated_executor(handler_)) {}

  /// The call has returned. On the thread that made it.
  void Started() { inside_call_ = false; }

  void Complete(T value) {
    auto complete = [handler = std::move(handler_), value = std::move(value)]() mutable {
      std::move(handler)(std::move(value));
    };
    const auto executor = work_.get_executor();
    // Only the thread that made the call can still be inside it.
    if (std::this_thread::get_id() == made_by_ && inside_call_) {
      boost::asio::post(executor, std::move(complete));
    } else {
      boost::asio::dispatch(executor, std::move(complete));
    }
    work_.reset();
  }

 private:
  Handler handler_;
  boost::asio::executor_work_guard<boost::asio::associated_executor_t<Handler>> work_;
  const std::thread::id made_by_ = std::this_thread::get_id();
  bool inside_call_ = true;
};

/// Runs `start` with the options and the token's handler as a Callback<T>. Where the handler can be
/// cancelled, that stops the call, as does a stop token that the options bring.
template <typename T, typename Token, typename Options, typename Start>
auto Initiate(Token&& token, Options options, Start start) {
  return boost::asio::async_initiate<Token, void(T)>(
      [options = std::move(options), start = std::move(start)](auto handler) mutable {
        auto slot = boost::asio::get_associated_cancellation_slot(handler);
        std::shared_ptr<std::stop_callback<std::function<void()>>> link;
        if (slot.is_connected()) {
          std::stop_source source;
          if (options.stop.stop_possible()) {
            link = std::make_shared<std::stop_callback<std::function<void()>>>(
                options.stop, [source]() mutable { source.request_stop(); });
          }
          options.stop = source.get_token();
          slot.assign([source](boost::asio::cancellation_type /*of any kind*/) mutable {
            source.request_stop();
          });
        }
        auto waiting = std::make_shared<Waiting<T, decltype(handler)>>(std::move(handler));
        start(options,
              Callback<T>([waiting, link](T value) { waiting->Complete(std::move(value)); }));
        waiting->Started();
      },
      token);
}

}  // namespace internal

template <typename Token>
auto AsyncGet(Client& client, Key key, GetOptions options, Token&& token) {
  using Answer = Result<Found>;
  return internal::Initiate<Answer>(
      std::forward<Token>(token), std::move(options),
      [&client, key = std::move(key)](const auto& how, Callback<Answer> callback) {
        client.AsyncGet(key, how, std::move(callback));
      });
}

template <typename Token>
auto AsyncMultiGet(Client& client, std::vector<Key> keys, GetOptions options, Token&& token) {
  using Answer = std::vector<Result<Found>>;
  return internal::Initiate<Answer>(
      std::forward<Token>(token), std::move(options),
      [&client, keys = std::move(keys)](const auto& how, Callback<Answer> callback) {
        client.AsyncMultiGet(keys, how, std::move(callback));
      });
}

template <typename Token>
auto AsyncPut(Client& client, Key key, std::string value, PutOptions options, Token&& token) {
  using Answer = Result<Version>;
  return internal::Initiate<Answer>(std::forward<Token>(token), std::move(options),
                                    [&client, key = std::move(key), value = std::move(value)](
                                        const auto& how, Callback<Answer> callback) {
                                      client.AsyncPut(key, value, how, std::move(callback));
                                    });
}

template <typename Token>
auto AsyncDelete(Client& client, Key key, DeleteOptions options, Token&& token) {
  using Answer = Result<Version>;
  return internal::Initiate<Answer>(
      std::forward<Token>(token), std::move(options),
      [&client, key = std::move(key)](const auto& how, Callback<Answer> callback) {
        client.AsyncDelete(key, how, std::move(callback));
      });
}

template <typename Token>
auto AsyncDeleteRange(Client& client, std::string shard_key, ScanRange range, CallOptions options,
                      Token&& token) {
  using Answer = Result<Version>;
  return internal::Initiate<Answer>(
      std::forward<Token>(token), std::move(options),
      [&client, shard_key = std::move(shard_key), range = std::move(range)](
          const auto& how, Callback<Answer> callback) {
        client.AsyncDeleteRange(shard_key, range, how, std::move(callback));
      });
}

template <typename Token>
auto AsyncIncrement(Client& client, Key key, std::int64_t by, IncrementOptions options,
                    Token&& token) {
  using Answer = Result<std::int64_t>;
  return internal::Initiate<Answer>(
      std::forward<Token>(token), std::move(options),
      [&client, key = std::move(key), by](const auto& how, Callback<Answer> callback) {
        client.AsyncIncrement(key, by, how, std::move(callback));
      });
}

template <typename Token>
auto AsyncTouch(Client& client, Key key, TimeToLive ttl, CallOptions options, Token&& token) {
  using Answer = Result<Version>;
  return internal::Initiate<Answer>(
      std::forward<Token>(token), std::move(options),
      [&client, key = std::move(key), ttl](const auto& how, Callback<Answer> callback) {
        client.AsyncTouch(key, ttl, how, std::move(callback));
      });
}

template <typename Token>
auto AsyncWrite(Client& client, Batch batch, CallOptions options, Token&& token) {
  using Answer = Result<BatchResult>;
  return internal::Initiate<Answer>(
      std::forward<Token>(token), std::move(options),
      [&client, batch = std::move(batch)](const auto& how, Callback<Answer> callback) {
        client.AsyncWrite(batch, how, std::move(callback));
      });
}

template <typename Token>
auto AsyncPutMany(Client& client, std::vector<Entry> entries, CallOptions options, Token&& token) {
  using Answer = std::vector<Result<Version>>;
  return internal::Initiate<Answer>(
      std::forward<Token>(token), std::move(options),
      [&client, entries = std::move(entries)](const auto& how, Callback<Answer> callback) {
        client.AsyncPutMany(entries, how, std::move(callback));
      });
}

template <typename Token>
auto AsyncDeleteMany(Client& client, std::vector<Key> keys, CallOptions options, Token&& token) {
  using Answer = std::vector<Result<Version>>;
  return internal::Initiate<Answer>(
      std::forward<Token>(token), std::move(options),
      [&client, keys = std::move(keys)](const auto& how, Callback<Answer> callback) {
        client.AsyncDeleteMany(keys, how, std::move(callback));
      });
}

template <typename Token>
auto AsyncScan(Client& client, std::string shard_key, ScanRange range, ScanOptions options,
               Token&& token) {
  using Answer = Result<ScanPage>;
  return internal::Initiate<Answer>(
      std::forward<Token>(token), std::move(options),
      [&client, shard_key = std::move(shard_key), range = std::move(range)](
          const auto& how, Callback<Answer> callback) {
        client.AsyncScan(shard_key, range, how, std::move(callback));
      });
}

template <typename Token>
auto AsyncScanAll(Client& client, std::string resume, ScanOptions options, Token&& token) {
  using Answer = Result<ScanAllPage>;
  return internal::Initiate<Answer>(
      std::forward<Token>(token), std::move(options),
      [&client, resume = std::move(resume)](const auto& how, Callback<Answer> callback) {
        client.AsyncScanAll(resume, how, std::move(callback));
      });
}

}  // namespace ringfort
