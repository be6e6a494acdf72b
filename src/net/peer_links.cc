// Whom to dial, who may dial us, and what their boot numbers tell.
#include "net/peer_links.h"

#include <algorithm>
#include <future>
#include <utility>

#include "base/check.h"
#include "net/channel.h"

namespace ringfort::net {
namespace {

/// Heartbeats and their answers are small.
constexpr std::size_t kLivenessOutboxBytesMax = std::size_t{4} << 20;

/// How many nodes that this one does not dial may be connected: a few join at a time. Bounds what
/// connections that pose as nodes can take; the oldest makes room.
constexpr std::size_t kUnknownPeersMax = 64;

/// A peer whose messages came so lately, on a connection that is still open, is up; so is one whose
/// messages came within two heartbeats. Short beside an election.
constexpr Duration kHeardMoment = std::chrono::milliseconds(200);

/// A process that was heard so lately is up, and another of its node is refused. Longer than any
/// pause between heartbeats that the flags allow.
constexpr Duration kTwinMoment = std::chrono::seconds(4);
/// Who is refused for so long has a twin that is up: one that has died is silent for long by then.
constexpr Duration kTwinPatience = std::chrono::seconds(6);
/// For a dial, a hello and an answer.
constexpr Duration kIdentifyMax = std::chrono::seconds(3);

std::size_t Index(env::Lane lane) {
  return static_cast<std::size_t>(lane);
}

Status Twin(NodeId node) {
  const std::string name = "node " + std::to_string(node.value());
  return {kTwin, name + " is up already, from another data directory: only one process may be " +
                     name +
                     " (give this one an id of its own; or stop the other one, and start this one "
                     "again some seconds later)"};
}

/// Not ok: why the peer is refused.
Status Judge(const env::PeerIdentity& peer, const BootLedger::Sighting& sighting) {
  const std::string shows = "node " + std::to_string(peer.node.value()) + " shows boot " +
                            std::to_string(peer.boot.value());
  const std::string seen = std::to_string(sighting.seen.boot.value());
  if (sighting.outdated) {
    return {kOldCopy, shows + ", which does not come after boot " + seen +
                          " of that directory, which was seen here: it is an old copy of the "
                          "node's data directory (ringfortctl doctor says what to do)"};
  }
  if (sighting.incredible) {
    return {Code::kInvalidArgument, shows + ", far above boot " + seen +
                                        ", the last that was seen here: that cannot be (see what "
                                        "poses as that node)"};
  }
  return Status::Ok();
}

}  // namespace

PeerLinks::PeerLinks(EventLoop* control_loop, Hooks hooks, std::uint64_t seed)
    : loop_(control_loop), hooks_(std::move(hooks)), random_(seed) {}

PeerLinks::~PeerLinks() {
  Shutdown();
}

void PeerLinks::Shutdown() {
  if (stopped_) return;
  RF_CHECK(!loop_->on_thread());
  std::promise<void> stopped;
  loop_->Post([this, &stopped] {
    stopped_ = true;
    for (const auto& [node, peer] : peers_) StopLanes(peer);
    peers_.clear();
    stopped.set_value();
  });
  stopped.get_future().wait();
  group_.Shutdown({Code::kCancelled, "the node is shutting down"});
}

void PeerLinks::StopLanes(const Peer& peer) {
  for (const auto& lane : peer.lanes) lane->Stop();
}

void PeerLinks::SetPeers(std::vector<env::PeerAddress> peers) {
  RF_CHECK(loop_->on_thread());
  if (stopped_) return;
  const NodeId self = Local().self.node;
  std::map<NodeId, Address> wanted;
  std::map<NodeId, Address> or_else;
  for (const env::PeerAddress& peer : peers) {
    if (peer.node == self) continue;
    if (const auto via = hooks_.via.find(peer.node); via != hooks_.via.end()) {
      wanted.insert(*via);
      continue;
    }
    const Result<Address> address = ParseAddress(peer.address);
    if (address.ok()) {
      wanted.emplace(peer.node, *address);
      const Result<Address> other = ParseAddress(peer.or_else);
      if (other.ok()) or_else.emplace(peer.node, *other);
    } else {
      hooks_.on_event("no link to node " + std::to_string(peer.node.value()) + ": " +
                      address.status().message());
    }
  }
  for (auto peer = peers_.begin(); peer != peers_.end();) {
    if (wanted.contains(peer->first)) {
      ++peer;
      continue;
    }
    StopLanes(peer->second);
    {
      const std::lock_guard lock(mutex_);
      dialed_.erase(peer->first);
      dial_counts_.erase(peer->first);
    }
    peer = peers_.erase(peer);
  }
  for (auto& [node, address] : wanted) {
    const auto peer = peers_.find(node);
    if (peer == peers_.end()) {
      AddPeer(node, std::move(address));
    } else if (peer->second.places->planned() != address) {
      peer->second.places->Plan(address);
      for (const auto& lane : peer->second.lanes) lane->OnPlanned();
    }
  }
  for (const auto& [node, address] : or_else) peers_.at(node).places->Hear(address);
  for (const env::PeerAddress& peer : peers) {
    const auto dialed = peers_.find(peer.node);
    if (dialed != peers_.end()) dialed->second.is_stranger = peer.is_stranger;
  }
}

void PeerLinks::AddPeer(NodeId node, Address address) {
  Peer& peer = peers_[node];
  peer.places = std::make_shared<PeerPlaces>(std::move(address));
  if (const auto also = also_.find(node); also != also_.end()) peer.places->Add(also->second);
  PeerLaneOwner* const owner = this;
  for (const env::Lane lane : {env::Lane::kLiveness, env::Lane::kBulk}) {
    peer.lanes[Index(lane)] = std::make_shared<PeerLane>(
        loop_, &group_, owner, node, peer.places, lane,
        lane == env::Lane::kBulk ? OutboxBound{hooks_.bulk_outbox_bytes_max, &bulk_pool_}
                                 : OutboxBound{kLivenessOutboxBytesMax},
        random_.Next());
  }
  for (const auto& lane : peer.lanes) lane->Start();
}

void PeerLinks::AlsoTry(const env::PeerAddress& peer) {
  const Result<Address> address = ParseAddress(peer.address);
  if (!address.ok() || hooks_.via.contains(peer.node)) return;
  loop_->Post([this, node = peer.node, address = *address] {
    also_.insert_or_assign(node, address);
    if (const auto known = peers_.find(node); known != peers_.end()) {
      known->second.places->Add(address);
    }
  });
}

PeerLinks::Link PeerLinks::LinkTo(NodeId node, env::Lane lane) {
  const std::lock_guard lock(mutex_);
  const auto found = dialed_.find(node);
  return found == dialed_.end() ? Link() : found->second[Index(lane)];
}

bool PeerLinks::Send(NodeId to, env::Lane lane, std::string message) {
  return SendBy(LinkTo(to, lane), to, std::move(message));
}

bool PeerLinks::SendOn(NodeId to, env::Lane lane, env::DialNumber dial, ByteRope message) {
  const Link link = LinkTo(to, lane);
  return link.dial == dial && SendBy(link, to, std::move(message));
}

bool PeerLinks::SendBy(const Link& link, NodeId to, ByteRope message) {
  if (link.connection == nullptr) return false;
  const std::size_t bytes = message.size();
  const Sent sent = link.connection->Send(wire::FrameType::kPeer, 0, std::move(message));
  // To send it again does not help, and yet who sends it tries without end.
  if (sent == Sent::kTooLarge && too_large_.fetch_add(1, std::memory_order_relaxed) % 1000 == 0) {
    hooks_.on_event("a message to node " + std::to_string(to.value()) + " has " +
                    std::to_string(bytes) +
                    " bytes, more than a frame carries, and is lost (that is a fault of Ringfort: "
                    "report it; if a shard takes no writes, let another node lead it)");
  }
  return sent == Sent::kQueued;
}

void PeerLinks::Redial(NodeId to, env::Lane lane) {
  RF_CHECK(loop_->on_thread());
  if (const auto found = peers_.find(to); found != peers_.end()) {
    found->second.lanes[Index(lane)]->Redial();
  }
}

std::shared_ptr<Connection> PeerLinks::LivenessFrom(NodeId node) const {
  RF_CHECK(loop_->on_thread());
  const auto found = accepted_.find({node, env::Lane::kLiveness});
  return found == accepted_.end() ? nullptr : found->second.lock();
}

void PeerLinks::Poll(NodeId from) {
  if (const auto connection = LivenessFrom(from)) connection->Poll();
}

void PeerLinks::EndPolling(NodeId from) {
  if (const auto connection = LivenessFrom(from)) connection->EndPolling();
}

// As a client, whom every node answers. What it is asked does not matter: its hello comes first.
void PeerLinks::Identify(const std::string& text,
                         std::function<void(Result<env::PeerIdentity>)> then) {
  RF_CHECK(loop_->on_thread());
  const Result<Address> address = ParseAddress(text);
  if (!address.ok()) return loop_->Post([then, why = address.status()] { then(why); });
  const LocalIdentity local = Local();
  Channel::Options options = Channel::OptionsOf(hooks_.trust);
  options.cluster_name = local.cluster_name;
  options.cluster_id = local.cluster_id;
  struct Asked {
    std::shared_ptr<Channel> channel;
    std::function<void(Result<env::PeerIdentity>)> then;
  };
  const auto asked = std::make_shared<Asked>(
      Asked{std::make_shared<Channel>(loop_, &group_, *address, options), std::move(then)});
  const auto finish = [this, asked](const Status& why) {
    const auto channel = std::exchange(asked->channel, nullptr);
    if (channel == nullptr) return;
    // Not from within its own call.
    loop_->Post([channel] { channel->Close({Code::kCancelled, "it has shown who it is"}); });
    if (stopped_) return;
    if (channel->remote()) {
      asked->then(channel->remote()->node);
    } else {
      asked->then(why);
    }
  };
  proto::Request question;
  question.mutable_get_node_status();
  asked->channel->Call(question, [finish](const Result<proto::Response>& response) {
    finish(response.ok() ? Status(Code::kUnavailable, "it does not say who it is")
                         : response.status());
  });
  loop_->RunAt(loop_->Now() + kIdentifyMax,
               [finish] { finish({Code::kUnavailable, "it does not answer in time"}); });
}

// Where the map has the node, is the node, whoever else claims to be it.
Status PeerLinks::See(const env::PeerIdentity& peer, const env::Lineage& lineage,
                      const Address& address) {
  const auto known = peers_.find(peer.node);
  const bool is_there = known != peers_.end() && known->second.places->planned() == address;
  if (!is_there && HasTwin(peer)) return Twin(peer.node);
  const BootLedger::Sighting sighting = ledger_.See(peer, lineage);
  if (Status status = Judge(peer, sighting); !status.ok()) return status;
  Supersede(peer);
  if (sighting.is_new && known != peers_.end()) known->second.places->OnNewProcess();
  if (sighting.gone) hooks_.events->OnProcessDown(*sighting.gone);
  return Status::Ok();
}

void PeerLinks::Supersede(const env::PeerIdentity& peer) {
  std::vector<env::Lane> unheard;
  {
    const std::lock_guard lock(mutex_);
    unheard = dials_.Supersede(peer);
  }
  for (const env::Lane lane : unheard) {
    if (const auto other = accepted_[{peer.node, lane}].lock()) {
      other->Close({Code::kCancelled, "another process of this node has shown itself"});
    }
  }
}

// Only who has answered at the node's address can stand in another's way: anybody may say that he
// is the node.
bool PeerLinks::HasTwin(const env::PeerIdentity& peer) {
  const std::optional<env::PeerIdentity> other = ledger_.Newest(peer.node);
  if (!other || other->incarnation == peer.incarnation) return false;
  const std::lock_guard lock(mutex_);
  return dials_.IsUp(*other, loop_->Now() - kTwinMoment);
}

// A link that is up shows who is at the node's address.
bool PeerLinks::IsLinkedToAnother(const env::PeerIdentity& peer) {
  const std::lock_guard lock(mutex_);
  const auto links = dialed_.find(peer.node);
  return links != dialed_.end() && ledger_.Newest(peer.node) != peer &&
         std::ranges::any_of(links->second,
                             [](const Link& link) { return link.connection != nullptr; });
}

void PeerLinks::TakeUnknownPeer(NodeId node) {
  if (peers_.contains(node) || std::ranges::contains(unknown_peers_, node)) return;
  unknown_peers_.push_back(node);
  if (unknown_peers_.size() <= kUnknownPeersMax) return;
  const NodeId oldest = unknown_peers_.front();
  unknown_peers_.pop_front();
  if (peers_.contains(oldest)) return;  // It is none any more.
  for (const env::Lane lane : {env::Lane::kLiveness, env::Lane::kBulk}) {
    const auto accepted = accepted_.extract({oldest, lane});
    if (accepted.empty()) continue;
    if (const auto connection = accepted.mapped().lock()) {
      connection->Close(
          {Code::kOverloaded, "more nodes have dialed than join at a time; check who they are"});
    }
  }
  const std::lock_guard lock(mutex_);
  dials_.Forget(oldest);
}

// Who dials says who it is; who answers where the node is dialed, is it. So a hello makes nobody
// gone, and no later start an old copy: anybody could.
Result<PeerGate::Admission> PeerLinks::Admit(const PeerHello& hello,
                                             const std::shared_ptr<Connection>& connection) {
  RF_CHECK(loop_->on_thread());
  if (stopped_) return Status(Code::kCancelled, "the node is shutting down");
  const NodeId node = hello.peer.node;
  if (Status status = Judge(hello.peer, ledger_.Judge(hello.peer, hello.lineage)); !status.ok()) {
    return status;
  }
  if (HasTwin(hello.peer)) return Twin(node);
  if (IsLinkedToAnother(hello.peer)) {
    for (const env::Lane lane : {env::Lane::kLiveness, env::Lane::kBulk}) Redial(node, lane);
    if (ledger_.Newest(node)->incarnation != hello.peer.incarnation) return Twin(node);
    return Status(Code::kCancelled, "another process answers at that node's address; it is asked");
  }
  TakeUnknownPeer(node);
  Supersede(hello.peer);
  std::optional<Admission> admission;
  {
    const std::lock_guard lock(mutex_);
    admission = dials_.Admit(hello.peer, hello.lane, hello.dial);
  }
  if (!admission) {
    return Status(Code::kCancelled, "a newer connection of this node was admitted already");
  }
  std::weak_ptr<Connection>& newest = accepted_[{node, hello.lane}];
  if (const auto replaced = newest.lock()) {
    replaced->Close({Code::kCancelled, "the peer has dialed anew"});
  }
  newest = connection;
  HurryLanes(node);
  return *admission;
}

void PeerLinks::HurryLanes(NodeId node) {
  const auto found = peers_.find(node);
  if (found == peers_.end()) return;
  for (const auto& lane : found->second.lanes) lane->Hurry();
}

void PeerLinks::OnPeerMessage(const PeerHello& from, Admission admission,
                              std::string_view message) {
  if (stopped_) return;
  {
    const std::lock_guard lock(mutex_);
    if (!dials_.Hear(from.peer.node, from.lane, admission, loop_->Now())) return;
  }
  hooks_.events->OnMessage(from.peer, from.lane, message);
}

void PeerLinks::OnPeerClosed(const PeerHello& from, Admission admission) {
  const std::lock_guard lock(mutex_);
  dials_.End(from.peer.node, from.lane, admission);
}

env::DialNumber PeerLinks::NextDial(NodeId node) {
  const std::lock_guard lock(mutex_);
  ++dial_counts_[node];
  return ++last_dial_;
}

std::vector<std::pair<std::string, std::uint64_t>> PeerLinks::Counters() const {
  std::vector<std::pair<std::string, std::uint64_t>> counters;
  const MonotonicTime now = loop_->Now();
  counters.emplace_back("peer_messages_too_large", too_large_.load(std::memory_order_relaxed));
  counters.emplace_back("peer_bytes", group_.waiting_bytes());
  const std::lock_guard lock(mutex_);
  for (const auto& [node, dials] : dial_counts_) {
    const std::string name = "peer_" + std::to_string(node.value());
    counters.emplace_back(name + "_dials", dials);
    const auto count_age = [&](env::Lane lane, const char* what) {
      const MonotonicTime heard_at = dials_.heard_at(node, lane);
      if (heard_at == kNever) return;
      const auto ago =
          std::chrono::duration_cast<std::chrono::milliseconds>(now - std::min(heard_at, now));
      counters.emplace_back(name + what, static_cast<std::uint64_t>(ago.count()));
    };
    count_age(env::Lane::kLiveness, "_liveness_heard_ms_ago");
    count_age(env::Lane::kBulk, "_bulk_heard_ms_ago");
  }
  return counters;
}

Status PeerLinks::OnLaneUp(env::Lane lane, const PeerDial& dial) {
  const env::PeerIdentity& peer = dial.remote()->node;
  if (Status status = See(peer, dial.remote()->lineage, dial.address()); !status.ok()) {
    return status;
  }
  if (dial.connection()->closed()) return Status::Ok();  // It was given up when that was heard.
  {
    const std::lock_guard lock(mutex_);
    dialed_[peer.node][Index(lane)] = {dial.connection(), dial.number()};
  }
  hooks_.events->OnLinked(peer, lane, dial.number());
  if (lane == env::Lane::kLiveness) hooks_.events->OnConnected(peer, dial.remote()->has_record);
  HurryLanes(peer.node);  // Where one lane is through, the other is, too.
  return Status::Ok();
}

void PeerLinks::OnLaneDown(NodeId node, env::Lane lane) {
  const std::lock_guard lock(mutex_);
  if (const auto found = dialed_.find(node); found != dialed_.end()) {
    found->second[Index(lane)] = {};
  }
}

bool PeerLinks::IsMember(NodeId node) const {
  const auto found = peers_.find(node);
  return found != peers_.end() && !found->second.is_stranger;
}

void PeerLinks::OnLaneOldCopy(NodeId node, const std::string& why) {
  if (IsMember(node)) hooks_.events->OnOldCopy(node, why);
}

void PeerLinks::OnLaneTwin(NodeId node, const std::string& why) {
  if (!IsMember(node)) return;
  const MonotonicTime now = loop_->Now();
  auto& [since, last] = twins_.try_emplace(node, now, now).first->second;
  if (now - last > kTwinMoment) since = now;  // That one has ended long ago.
  last = now;
  if (now - since < kTwinPatience) return;
  hooks_.on_twin(
      {Code::kConditionFailed, "node " + std::to_string(node.value()) + " says: " + why});
}

void PeerLinks::OnLaneRefused(NodeId node, const Address& address) {
  const auto known = peers_.find(node);
  if (known != peers_.end() && !known->second.places->IsHome(address)) return;
  // It is asked again in a moment: by then the connections of a process that has ended have, too.
  const Duration moment = std::max(kHeardMoment, 2 * hooks_.heartbeat_interval);
  {
    const std::lock_guard lock(mutex_);
    if (dials_.HeardSince(node, loop_->Now() - moment)) return;
  }
  if (const auto gone = ledger_.Refused(node)) hooks_.events->OnProcessDown(*gone);
}

}  // namespace ringfort::net
