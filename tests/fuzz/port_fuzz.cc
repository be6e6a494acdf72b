// Requests of any sizes to a node's real port, which has little memory for them. Each gets one
// answer, its own or a refusal. When the client has left, at any point, all memory is back.
#include <algorithm>
#include <boost/asio/write.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "base/check.h"
#include "net/clocks.h"
#include "net/event_loop.h"
#include "net/frame_reader.h"
#include "net/server.h"
#include "tests/fuzz/goal.h"
#include "tests/fuzz/sizes.h"

namespace ringfort::fuzz {
namespace {

constexpr Duration kPatience = std::chrono::seconds(10);
constexpr std::size_t kRequestsMax = 24;

Goal refuses("a request is refused for want of memory");
Goal answers_large("a large put is answered");

/// Requests name themselves by their shard, and the size of their answer by their map version.
class Echo final : public net::RequestHandler {
 public:
  explicit Echo(net::EventLoop* other) : other_(other) {}

  void OnRequests(std::span<net::IncomingRequest> batch) override {
    for (net::IncomingRequest& one : batch) {
      const bool is_late = one.request.shard() % 2 == 1;
      auto answer = [one = std::move(one)] { Answer(one); };
      is_late ? other_->Post(std::move(answer)) : answer();
    }
  }

 private:
  static void Answer(const net::IncomingRequest& one) {
    const std::uint32_t id = one.request.shard();
    for (const proto::Operation& put : one.request.write().operations()) {
      RF_CHECK(put.value() == Payload(id, put.value().size()));
    }
    proto::Response response;
    proto::Entry* entry = response.mutable_got()->add_entries();
    entry->set_version(id);
    entry->set_value(std::string(Payload(id, one.request.map_version())));
    one.responder->Send(one.request_id, response);
  }

  net::EventLoop* const other_;
};

/// For the life of the process.
struct Port {
  Port() {
    net::ListenerHooks hooks;
    hooks.identity = [] {
      return net::LocalIdentity{"fuzz", {}, {NodeId(1), {1, 1}, BootNumber(1)}};
    };
    hooks.requests = &echo;
    hooks.on_event = [](const std::string& /*line*/) {};
    net::ListenerOptions options;
    options.in_flight_max = 8;
    options.client_bytes_max = options.outbox_bytes_max = std::size_t{192} << 10;
    listener = net::Listener::Open("127.0.0.1:0", {&loop}, hooks, options).value();
  }

  net::EventLoop loop;
  net::EventLoop other;
  Echo echo{&other};
  std::unique_ptr<net::Listener> listener;
};

using Requests = std::map<std::uint64_t, proto::Request>;

/// Gets and puts, as point requests and not.
proto::Request AnyRequest(FuzzedDataProvider& input, std::uint32_t id) {
  proto::Request request;
  request.set_shard(id);
  request.set_map_version(AnySize(input));
  if (input.ConsumeBool()) {
    request.mutable_get()->add_keys()->set_shard_key("key");
    return request;
  }
  proto::Operation* put = request.mutable_write()->add_operations();
  put->mutable_key()->set_shard_key("key");
  put->set_value(std::string(Payload(id, AnySize(input))));
  request.mutable_write()->set_return_previous(input.ConsumeBool());
  return request;
}

void Judge(const wire::Frame& frame, Requests* open) {
  if (frame.type == wire::FrameType::kHelloReply) return;
  const auto asked = open->extract(frame.request_id);
  RF_CHECK(frame.type == wire::FrameType::kResponse && !asked.empty()) << frame.request_id;
  proto::Response response;
  RF_CHECK(response.ParseFromString(std::string(frame.payload)));
  if (response.has_error()) {
    RF_CHECK(response.error().code() == static_cast<std::uint32_t>(Code::kOverloaded))
        << response.error().message();
    return refuses.Reach();
  }
  const proto::Entry& entry = response.got().entries(0);
  RF_CHECK(entry.version() == asked.key());
  RF_CHECK(entry.value() == Payload(asked.key(), asked.mapped().map_version()));
  answers_large.Reach(asked.mapped().ByteSizeLong() > wire::kInlineValueBytesMax);
}

/// It reads while it writes: a node stops reading from a client that does not.
void Exchange(std::uint16_t port, std::string_view stream, Requests open, bool leaves_early) {
  net::asio::io_context context;
  net::Tcp::socket socket(context);
  socket.connect({net::asio::ip::address_v4::loopback(), port});
  socket.set_option(net::Tcp::no_delay(true));
  socket.set_option(net::Tcp::socket::linger(true, 0));  // Or the ports would run out.
  net::FrameReader reader(std::size_t{64} << 10, nullptr);
  bool is_written = false;
  bool reads = false;
  bool is_greeted = false;
  net::asio::async_write(socket, net::asio::buffer(stream), [&](net::ErrorCode error, std::size_t) {
    RF_CHECK(!error) << error.message();
    is_written = true;
  });
  while (!is_written || !is_greeted || (!leaves_early && !open.empty())) {
    if (!std::exchange(reads, true)) {
      const std::span<char> room = reader.Room();
      socket.async_read_some(net::asio::buffer(room.data(), room.size()),
                             [&](net::ErrorCode error, std::size_t bytes) {
                               RF_CHECK(!error) << error.message();
                               reader.OnRead(bytes);
                               RF_CHECK(reader.Cut(SIZE_MAX, limits::kFrameMax).ok());
                               for (const wire::Frame& frame : reader.frames()) Judge(frame, &open);
                               is_greeted = true;
                               reads = false;
                             });
    }
    context.restart();
    RF_CHECK(context.run_one_for(kPatience) == 1) << open.size() << " requests have no answer";
  }
}

void Ask(FuzzedDataProvider input) {
  static const Port* const port = new Port;  // Its threads outlive the end of main.
  const bool leaves_early = input.ConsumeBool();
  const std::size_t unsent = leaves_early ? AnySize(input) : 0;
  std::string stream;
  RF_CHECK(wire::AppendFrame(&stream, wire::FrameType::kHello, 0, net::MakeClientHello({}, {})));
  const std::size_t hello_bytes = stream.size();
  Requests open;
  for (std::uint32_t id = 1; id <= kRequestsMax && input.remaining_bytes() > 0; ++id) {
    open[id] = AnyRequest(input, id);
    RF_CHECK(wire::AppendFrame(&stream, wire::FrameType::kRequest, id, open[id]));
  }
  stream.resize(stream.size() - std::min(unsent, stream.size() - hello_bytes));
  Exchange(port->listener->port(), stream, std::move(open), leaves_early);

  const MonotonicTime end = net::MonotonicNow() + kPatience;
  while (port->listener->counters().open_connections > 0 || port->listener->client_bytes() > 0) {
    RF_CHECK(net::MonotonicNow() < end) << port->listener->client_bytes() << " bytes are held";
    std::this_thread::yield();
  }
}

}  // namespace
}  // namespace ringfort::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ringfort::fuzz::Ask({data, size});
  return 0;
}
