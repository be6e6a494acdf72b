#include "sim/client_wire.h"

#include <utility>

#include "base/check.h"
#include "ringfort/limits.h"
#include "sim/loops.h"
#include "wire/frame.h"

namespace ringfort::sim {

using namespace std::chrono_literals;  // NOLINT: durations

std::string AddressOf(NodeId node) {
  return "node-" + std::to_string(node.value()) + ":7000";
}

namespace {

class OnePoint final : public node::IncomingPoints {
 public:
  OnePoint(const wire::PointRequest& point, node::Incoming incoming)
      : incoming_(std::move(incoming)) {
    points_.Add(0, point);
  }
  [[nodiscard]] const wire::PointRequests& points() const override { return points_; }
  [[nodiscard]] const auth::Identity* who() const override { return incoming_.who.get(); }
  std::shared_ptr<IncomingPoints> TakePart(std::span<const std::size_t> /*places*/) override {
    return std::make_shared<OnePoint>(points_[0], std::move(incoming_));
  }
  void Answer(std::size_t i, const wire::GotEntry& got) override { TakeAnswer(i)(got); }
  wire::TakeEntry TakeAnswer(std::size_t /*i*/) override {
    return [reply = incoming_.reply](const wire::GotEntry& got) { reply(wire::ResponseOf(got)); };
  }
  replica::Reply TakeReply(std::size_t /*i*/) override { return incoming_.reply; }
  node::Incoming Unpack(std::size_t /*i*/) override { return std::move(incoming_); }

 private:
  wire::PointRequests points_;
  node::Incoming incoming_;
};

}  // namespace

void HandAsPortDoes(node::Node* node, node::Incoming incoming) {
  const std::string bytes = incoming.request.SerializeAsString();
  if (const std::optional<wire::PointRequest> point = wire::DecodePointRequest(bytes)) {
    return node->HandlePoints(std::make_shared<OnePoint>(*point, std::move(incoming)));
  }
  std::vector<node::Incoming> batch;
  batch.push_back(std::move(incoming));
  node->Handle(std::move(batch));
}

struct ClientDialer::Wire {
  Wire(ClientWorld world, const Process* process, Random random)
      : world(std::move(world)), process(process), random(random) {}

  Duration Delay() {
    return random.OneIn(100) ? Between(random, 1ms, 60ms) : Between(random, 50us, 1ms);
  }

  const ClientWorld world;
  const Process* const process;
  Random random;
  bool closed = false;
};

namespace {

using Done = client::Channel::Done;

/// The requests in flight of one channel, shared with what is under way.
struct Flights {
  std::map<client::Channel::RequestId, Done> waiting;
};

/// One request on its way to a node and back. When the node's process dies, so does the last copy
/// of its reply: the connection is lost then.
class Flight : public std::enable_shared_from_this<Flight> {
 public:
  using Wire = ClientDialer::Wire;

  Flight(std::shared_ptr<Wire> wire, std::weak_ptr<Flights> flights, NodeId node,
         client::Channel::RequestId id, wire::RequestView request)
      : wire_(std::move(wire)),
        flights_(std::move(flights)),
        node_(node),
        id_(id),
        form_(request.form()),
        request_(request.ToMessage()) {
    if (request_.ByteSizeLong() > limits::kFrameMax - wire::kFrameHeaderBytes) {
      wire_->world.complain("a client sends a request that no frame carries");
    }
  }

  void Depart(Duration wait) {
    wire_->world.events->After(wait, nullptr, "request",
                               [flight = shared_from_this()] { flight->Arrive(); });
  }

 private:
  struct Lost {
    explicit Lost(std::shared_ptr<Flight> flight) : flight(std::move(flight)) {}
    Lost(const Lost&) = delete;
    Lost& operator=(const Lost&) = delete;
    ~Lost() {
      if (!answered) flight->OnLost();
    }
    std::shared_ptr<Flight> flight;
    bool answered = false;
  };

  void Arrive() {
    if (wire_->closed) return;
    if (wire_->world.is_cut(wire_->process->who, node_.value())) {
      if (++waits_ < 40 && !wire_->random.OneIn(20)) Depart(50ms);  // Else it is never heard of.
      return;
    }
    const Listener listener = wire_->world.at(node_);
    if (listener.node == nullptr) {
      Return(Status(Code::kUnavailable, AddressOf(node_) + " refuses (is the node running?)",
                    Effect::kNotApplied));
      return;
    }
    node_process_ = listener.process;
    auto lost = std::make_shared<Lost>(shared_from_this());
    wire_->world.events->At(wire_->world.events->now(), node_process_, "handle",
                            [node = listener.node, lost, this] {
                              node::Incoming incoming;
                              incoming.request = std::move(request_);
                              incoming.address = wire_->process->who + 1;
                              incoming.reply = [lost, this](proto::Response response) {
                                RF_CHECK(!lost->answered) << "a request is answered twice";
                                lost->answered = true;
                                Return(AsChannelReads(std::move(response)));
                              };
                              HandAsPortDoes(node, std::move(incoming));
                            });
  }

  void OnLost() {
    if (wire_->closed) return;
    if (node_process_->alive) {
      wire_->world.complain("node " + std::to_string(node_.value()) +
                            " forgot a request without an answer");
    }
    Return(Status(Code::kUnavailable, AddressOf(node_) + ": the connection was lost",
                  Effect::kUnknown));
  }

  [[nodiscard]] wire::Answer AsChannelReads(proto::Response response) const {
    if (form_ == wire::RequestView::Form::kMessage) return response;
    wire::Answer answer{proto::Response()};
    RF_CHECK(wire::ReadAnswer(response.SerializeAsString(), form_, &answer));
    return answer;
  }

  void Return(wire::Answer answer) {
    if (wire_->world.is_cut(node_.value(), wire_->process->who)) return;  // Never heard of.
    wire_->world.events->After(
        wire_->Delay(), wire_->process, "answer",
        [flights = flights_, id = id_, answer = std::move(answer)]() mutable {
          const auto here = flights.lock();
          if (here == nullptr) return;
          auto waiting = here->waiting.extract(id);
          if (!waiting.empty()) waiting.mapped()(std::move(answer));
        });
  }

  const std::shared_ptr<Wire> wire_;
  const std::weak_ptr<Flights> flights_;
  const NodeId node_;
  const client::Channel::RequestId id_;
  const wire::RequestView::Form form_;
  proto::Request request_;
  const Process* node_process_ = nullptr;
  int waits_ = 0;
};

class SimChannel final : public client::Channel {
 public:
  SimChannel(std::shared_ptr<ClientDialer::Wire> wire, NodeId node)
      : wire_(std::move(wire)), node_(node) {}

  RequestId Send(wire::RequestView request, Done done) override {
    const RequestId id = ++last_;
    flights_->waiting.emplace(id, std::move(done));
    std::make_shared<Flight>(wire_, flights_, node_, id, request)->Depart(wire_->Delay());
    return id;
  }
  void Expect(NodeId /*node*/) override {}  // Here an address is one node's for ever.
  bool Cancel(RequestId request) override {
    flights_->waiting.erase(request);
    return true;
  }

 private:
  const std::shared_ptr<ClientDialer::Wire> wire_;
  const NodeId node_;
  const std::shared_ptr<Flights> flights_ = std::make_shared<Flights>();
  RequestId last_ = 0;
};

}  // namespace

ClientDialer::ClientDialer(ClientWorld world, const Process* process, Random random)
    : wire_(std::make_shared<Wire>(std::move(world), process, random)) {}

ClientDialer::~ClientDialer() {
  wire_->closed = true;
}

std::unique_ptr<client::Channel> ClientDialer::Open(const std::string& address) {
  const NodeId node(static_cast<std::uint32_t>(std::stoul(address.substr(address.find('-') + 1))));
  return std::make_unique<SimChannel>(wire_, node);
}

}  // namespace ringfort::sim
