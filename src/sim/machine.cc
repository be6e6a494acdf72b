#include "sim/machine.h"

#include <chrono>
#include <utility>

#include "base/check.h"

namespace ringfort::sim {

namespace {

constexpr Duration kDiskWrite = std::chrono::microseconds(200);
constexpr std::uint64_t kDiskBytes = std::uint64_t{1} << 40;

}  // namespace

struct Machine::Running {
  Running(Events* events, Links* links, const DriftingClock* clock, NodeId id, Random random)
      : state{id.value()},
        loop(events, &state, clock, random.Fork()),
        pool(events, &state, random.Fork()),
        transport(links, id) {}

  Process state;
  SimLoop loop;
  SimPool pool;
  LinksTransport transport;
  std::unique_ptr<node::Node> node;
};

Machine::Machine(Events* events, Links* links, const ring::ClusterConfig* config, NodeId id,
                 Random random)
    : events_(events),
      links_(links),
      config_(config),
      id_(id),
      random_(random),
      clock_(events, Duration(0), 0),
      wall_(events),
      log_({.relaxed = false,
            .when_written =
                [this](env::Task task) {
                  events_->After(kDiskWrite, &running_->state, "disk", std::move(task));
                },
            .now = [this] { return clock_.Now(); }}) {
  const Incarnation incarnation{random_.Next(), random_.Next()};
  identity_.stored = NewIdentity(id, config->cluster_name, incarnation).SerializeAsString();
}

Machine::~Machine() {
  Kill();
}

void Machine::Start() {
  if (running_ != nullptr) return;
  proto::Identity identity;
  RF_CHECK(identity.ParseFromString(identity_.stored));
  CountBoot(&identity, random_.Next() | 1);
  identity_.stored = identity.SerializeAsString();
  running_ = std::make_unique<Running>(events_, links_, &clock_, id_, random_.Fork());
  running_->node =
      std::make_unique<node::Node>(node::NodeOptions(), *config_, identity, Services());
  node::Node* const node = running_->node.get();
  links_->Attach({node->self(), AddressOf(id_), &running_->state, node,
                  [node] { return node->has_record(); }});
  node->SetRoom(storage::DiskRoom::kEnough, kDiskBytes);
  node->Start();
}

void Machine::Kill() {
  if (running_ == nullptr) return;
  links_->Detach(id_);
  running_->state.alive = false;
  events_->Forget(&running_->state);
  // The log's callbacks point into the node.
  log_.ForgetUnsynced(Unsynced::kLost);
  running_->node.reset();
  events_->Forget(&running_->state);  // What the node's end has posted.
  running_.reset();
  shards_.Crash();
}

Listener Machine::listener() const {
  if (running_ == nullptr) return {};
  return {&running_->state, running_->node.get()};
}

node::NodeServices Machine::Services() {
  node::NodeServices services;
  services.loops = {&running_->loop};
  services.pool = services.apply_pool = services.log_pool = services.chunk_pool =
      services.shard_pool = services.checksum_pool = &running_->pool;
  services.transport = &running_->transport;
  services.log = &log_;
  services.shards = &shards_;
  services.identity = &identity_;
  services.wall = &wall_;
  services.on_fatal = [this](const Status& status) {
    RF_CHECK(false) << "node " << id_.value() << " of the test's cluster: " << status.ToString();
  };
  services.on_removed = [] {};  // A test's cluster keeps its nodes.
  services.log_line = [](const std::string& /*line*/) {};
  services.draw_secret = [this] { return random_.Next(); };
  services.counters = [] { return std::vector<std::pair<std::string, std::uint64_t>>(); };
  return services;
}

}  // namespace ringfort::sim
