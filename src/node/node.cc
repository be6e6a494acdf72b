#include "node/node.h"

#include <utility>

#include "base/check.h"
#include "node/gather.h"
#include "wire/id_codec.h"

namespace ringfort::node {
namespace {

env::PeerIdentity SelfOf(const proto::Identity& identity, FeatureLevel knows) {
  auto incarnation = wire::DecodeId<Incarnation>(identity.incarnation(), "incarnation");
  RF_CHECK(incarnation.ok() && !incarnation->empty()) << "the identity was not checked";
  env::PeerIdentity self{NodeId(identity.node()), *incarnation, BootNumber(identity.boot()), knows};
  if (const auto& lives = identity.lineage().lives(); !lives.empty()) {
    self.nonce = lives.rbegin()->nonce();
  }
  return self;
}

Random SeededBy(const env::PeerIdentity& self) {
  return Random(self.incarnation.low ^ (self.incarnation.high * 31) ^ (self.boot.value() << 32));
}

}  // namespace

Node::Node(NodeOptions options, ring::ClusterConfig config, proto::Identity identity,
           NodeServices services)
    : options_(std::move(options)),
      config_(std::move(config)),
      services_(std::move(services)),
      self_(SelfOf(identity, options_.knows)),
      started_at_(Now()),
      random_(SeededBy(self_)),
      refusals_(services_.loops.front(), services_.log_line),
      denials_("refused a client's request", /*lines_per_second=*/1, services_.log_line),
      tokens_("took a token", /*lines_per_second=*/20, services_.log_line),
      waiting_for_(services_.log_line),
      identity_(std::move(identity), services_.identity, services_.loops.front(),
                services_.log_pool, services_.on_fatal),
      map_(&options_, &services_, self_, &identity_, &peers_, &refusals_, this),
      replicas_(&options_, &services_, self_, &identity_, &map_, &refusals_, this, random_.Fork()),
      log_compactor_(options_.log_compactor, services_.loops.front(), services_.pool, services_.log,
                     services_.on_fatal, services_.log_line),
      bootstrap_(
          config_, self_, options_.liveness.lease,
          identity_.get().has_record() ? std::optional(identity_.get().record()) : std::nullopt,
          random_.Fork(),
          Bootstrap::Services{
              services_.loops.front(), services_.transport,
              [this](const proto::BootstrapRecord& record, std::function<void(Status)> done) {
                *identity_.edit()->mutable_record() = record;
                identity_.Save([done = std::move(done)] { done(Status::Ok()); });
              },
              [this](const proto::BootstrapRecord& record) { Begin(record); }, services_.log_line,
              [this](NodeId from, const std::string& what) { refusals_.Note(from, what); }}) {
  options_.replica.raft.node_windows = &windows_;
}

Node::~Node() = default;

ClusterId Node::cluster_id() const {
  const MapHolder::Map known = map();
  return known == nullptr ? ClusterId() : known->cluster_id;
}

void Node::SetRoom(storage::DiskRoom room, std::uint64_t free_bytes, std::uint64_t reserve_bytes,
                   std::optional<std::uint64_t> spare_bytes) {
  const std::string line =
      disk_.Set(room, free_bytes, reserve_bytes, spare_bytes.value_or(free_bytes));
  if (!line.empty()) services_.log_line(line);
}

void Node::Start() {
  OnControl([this] {
    // The port is open before: peers may have created the cluster with this empty node by now.
    if (liveness_ != nullptr) return;
    if (!identity_.get().has_record()) {
      std::vector<env::PeerAddress> peers;
      for (const ring::NodeInfo& node : config_.nodes) {
        if (node.id != self_.node) peers.push_back({node.id, node.address});
      }
      services_.transport->SetPeers(std::move(peers));
    }
    bootstrap_.Start();
    if (!bootstrap_.record()) waiting_for_.Set(bootstrap_.waiting_for());
  });
}

void Node::Stop(OnStopped done) {
  OnControl([this, done = std::move(done)] {
    stopped_ = true;
    serving_ = false;
    identity_.Stop();
    map_.Stop();
    replicas_.Stop();
    if (recovery_ != nullptr) recovery_->Stop();
    // An operator may still need all that an old copy has.
    EndReplicas(old_copy_ ? [done](const std::vector<LogCut>&) { done({}); } : done);
  });
}

// Again: nothing is left to end.
void Node::EndReplicas(OnStopped done) {
  log_compactor_.Stop();
  if (liveness_ != nullptr) liveness_->Stop();
  if (meta_ != nullptr) meta_->Stop();
  using Cuts = std::vector<LogCut>;
  Gather<Cuts>(
      services_.loops.front(), replicas_.loops().all(),
      [](ShardLoop& loop) {
        loop.Stop();
        Cuts cuts;
        loop.ForEach([&cuts](const replica::Replica& replica) {
          if (auto base = replica.LogCutAt(replica.raft().applied(), /*pressed=*/false)) {
            cuts.push_back({{replica.shard(), replica.generation()}, *std::move(base)});
          }
        });
        return cuts;
      },
      [done = std::move(done)](std::vector<Cuts> found) { done(Joined(std::move(found))); });
}

void Node::Leave(Duration timeout, std::function<void()> done) {
  OnControl([this, timeout, done = std::move(done)] {
    // Nobody needs who was removed.
    if (!running_ || stopped_ || map_.removed() || old_copy_) return done();
    meta_->Leave();
    shutting_down_ = std::make_unique<GracefulShutdown>(
        GracefulShutdown::Services{services_.loops.front(), services_.transport, liveness_.get(),
                                   replicas_.loops().all(), services_.log_line});
    shutting_down_->Start(timeout, done);
  });
}

// What the parts tell.

void Node::OnMap(const ring::ClusterMap& map) {
  for (const auto& [shard, epoch] : map.epochs) replicas_.LearnEpoch(shard, epoch);
}

void Node::OnLevel() {
  if (liveness_ == nullptr) return;
  for (const env::PeerIdentity& peer : peers_.met()) {
    if (IsTooOld(peer)) liveness_->OnProcessDown(peer);
  }
}

void Node::OnPeers(const PeerBook::Links& links) {
  if (liveness_ == nullptr) return;
  liveness_->SetPeers(links.peers);
  for (const env::PeerIdentity& peer : links.met) liveness_->OnConnected(peer);
}

void Node::OnAddress(const env::PeerIdentity& peer, const std::string& address) {
  if (meta_ != nullptr) meta_->OnAddress(peer, address);
}

void Node::OnLeads(ShardId shard, std::optional<Term> term, std::vector<NodeId> peers) {
  liveness_->SetLeads(shard, term, std::move(peers));
  static constexpr Duration kNewsPause = std::chrono::milliseconds(200);
  if (role_news_.Note(shard, term.has_value())) {
    OnControl([this] {
      env::Loop* const loop = services_.loops.front();
      loop->RunAt(loop->Now() + kNewsPause, [this] {
        if (const std::string line = role_news_.Take(); !line.empty()) services_.log_line(line);
      });
    });
  }
  if (shard != replicas_.loops().meta_shard()) return;
  OnControl([this, term] { meta_->OnLeads(term); });
}

}  // namespace ringfort::node
