#include "tests/sim/cluster/hostile_peers.h"

#include <iterator>
#include <utility>

#include "sim/loops.h"
#include "tests/sim/cluster/lies.h"
#include "wire/id_codec.h"
#include "wire/raft_batch.h"

namespace ringfort::sim {

using namespace std::chrono_literals;  // NOLINT: durations

namespace {

constexpr std::size_t kOverheardMax = 16;  // Of a kind.
constexpr std::uint32_t kFirstStranger = 60;

}  // namespace

HostilePeers::HostilePeers(Events* events, Network* network,
                           const std::vector<std::unique_ptr<SimulatedNode>>* nodes, Random random)
    : events_(events),
      network_(network),
      nodes_(nodes),
      random_(random),
      faulty_(static_cast<std::uint32_t>(1 + random_.Below(nodes->size()))) {}

// Some of each kind, by the tag with which it begins: else there would be heartbeats only.
void HostilePeers::Overhear(std::string_view message) {
  if (message.size() < 2) return;
  Kind& kind = overheard_[std::string(message.substr(0, message[0] < 0 ? 2 : 1))];
  ++kind.heard;
  if (kind.messages.size() == kOverheardMax) {
    if (kind.heard % 17 != 0) return;
    kind.messages.pop_front();
  }
  kind.messages.emplace_back(message);
}

std::vector<std::string> HostilePeers::Overheard() const {
  std::vector<std::string> all;
  for (const auto& [tag, kind] : overheard_) {
    all.insert(all.end(), kind.messages.begin(), kind.messages.end());
  }
  return all;
}

void HostilePeers::Start() {
  events_->trace.Say(events_->now(), faulty_.value(), [] { return "is faulty, and lies"; });
  Next();
}

void HostilePeers::Next() {
  const Duration most = random_.OneIn(50) ? 500ms : 10ms;
  events_->After(Between(random_, 100us, most), nullptr, "lie", [this] {
    if (stopped_) return;
    Lie();
    Next();
  });
}

std::string HostilePeers::NextMessage() {
  if (overheard_.empty() || random_.OneIn(3)) return MakeUp(random_).SerializeAsString();
  const auto kind =
      std::next(overheard_.begin(), static_cast<std::ptrdiff_t>(random_.Below(overheard_.size())));
  const std::deque<std::string>& messages = kind->second.messages;
  std::string message = messages[random_.Below(messages.size())];
  for (std::uint64_t left = random_.Below(4); left > 0; --left) message = Bend(message, random_);
  return message;
}

void HostilePeers::MoveToNowhere(const SimulatedNode& node) {
  for (const auto& asked : *nodes_) {
    if (!asked->running()) continue;
    std::vector<node::Incoming> batch(1);
    proto::JoinCluster* join = batch[0].request.mutable_meta()->mutable_join();
    join->set_node(node.id().value());
    join->set_incarnation(wire::EncodeId(node.incarnation()));
    join->set_address("nowhere:1");
    join->set_weight(1);
    join->set_knows_level(features::kNewest.value());
    batch[0].request.set_timeout_ms(1000);
    batch[0].reply = [](const proto::Response& /*response*/) {};
    asked->node().Handle(std::move(batch));
  }
}

void HostilePeers::Lie() {
  SimulatedNode& victim = *(*nodes_)[random_.Below(nodes_->size())];
  if (random_.OneIn(50)) return MoveToNowhere(victim);
  const std::string message = NextMessage();
  if (!victim.running()) return;
  if (victim.id() == faulty_ || random_.OneIn(3)) {
    SayAsStranger(victim.id(), message);
  } else {
    SayAsMember(victim.id(), message, /*tamed=*/true);
  }
}

void HostilePeers::SayToAll(const std::string& bytes, bool tamed) {
  for (const auto& victim : *nodes_) {
    if (!victim->running()) continue;
    if (victim->id() != faulty_) SayAsMember(victim->id(), bytes, tamed);
    SayAsStranger(victim->id(), bytes);
  }
}

void HostilePeers::SayAsMember(NodeId to, std::string_view bytes, bool tamed) {
  proto::PeerMessage message;
  std::string said(bytes);
  if (tamed && message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    // How the cluster began, the first nodes are believed.
    const bool begins = message.has_bootstrap_answer() || message.has_bootstrap_record();
    if (begins && !(*nodes_)[to.value() - 1]->node().has_record()) return;
    said = Tame(std::move(message), random_).SerializeAsString();
  } else if (tamed && wire::IsBatch(bytes) && wire::SplitBatch(bytes).ok()) {
    return;  // A node skips the parts that protobuf cannot read, and would believe the rest.
  }
  const env::Lane lane = random_.OneIn(2) ? env::Lane::kLiveness : env::Lane::kBulk;
  network_->Forge(faulty_, to, lane, std::move(said));
}

// Who is in no map may say whatever it likes, and so may who only claims to be in it.
void HostilePeers::SayAsStranger(NodeId to, const std::string& bytes) {
  env::PeerIdentity claimed{NodeId(kFirstStranger + static_cast<std::uint32_t>(random_.Below(100))),
                            Incarnation{random_.Next() | 1, random_.Next()},
                            BootNumber(1 + random_.Below(5))};
  const SimulatedNode& posed_as = *(*nodes_)[random_.Below(nodes_->size())];
  if (random_.OneIn(3) && posed_as.id() != to) {
    const bool same_directory = random_.OneIn(2);
    if (same_directory) claimed = posed_as.newest_start();
    claimed.node = posed_as.id();
    claimed.boot = claimed.boot + (random_.OneIn(4) ? UINT64_MAX / 2 : random_.Below(1000));
    claimed.nonce = random_.Next() | 1;
  }
  claimed.knows = features::kNewest;
  network_->Intrude(claimed, to, bytes);
}

}  // namespace ringfort::sim
