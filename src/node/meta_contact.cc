#include "node/meta_contact.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "node/claims.h"
#include "ringfort/version.h"
#include "wire/status_codec.h"

namespace ringfort::node {
namespace {

/// Of a peer that answers no heartbeat for so long, and for three intervals, operators hear.
constexpr Duration kUnheardMin = std::chrono::seconds(2);

meta::MetaOptions OptionsOf(const NodeOptions& options) {
  meta::MetaOptions meta = options.meta;
  meta.knows = options.knows;
  return meta;
}

}  // namespace

MetaContact::MetaContact(Node node)
    : node_(std::move(node)),
      primary_(OptionsOf(*node_.options), PrimaryServices()),
      reporter_(control(), node_.replicas->loops().all()) {}

void MetaContact::Stop() {
  stopped_ = true;
  primary_.Stop();
}

// The primary's part.

meta::MetaPrimary::Services MetaContact::PrimaryServices() {
  return {
      .self = node_.self.node,
      .control = control(),
      .wall = node_.services->wall,
      .submit =
          [this](proto::Request request, meta::MetaPrimary::OnReply then) {
            Submit(std::move(request), std::move(then));
          },
      .send = [this](NodeId to, const proto::PeerMessage& message) { SendOrHear(to, message); },
      .identify =
          [this](const std::string& address, std::function<void(Result<env::PeerIdentity>)> then) {
            node_.services->transport->Identify(address, std::move(then));
          },
      .on_map = [this](const ring::ClusterMap& map) { node_.map->Take(map, node_.self.node); },
      .record = node_.record,
      .first_map = [this] { return *node_.map->Get(); },
      .log_line = node_.services->log_line,
      .on_unknown = node_.services->on_fatal};
}

void MetaContact::Submit(proto::Request request, meta::MetaPrimary::OnReply then) {
  const ShardId shard = node_.replicas->loops().meta_shard();
  request.set_shard(shard.value());
  ShardLoop& loop = node_.replicas->loops().Of(shard);
  loop.loop()->Post(
      [this, &loop, shard, request = std::move(request), then = std::move(then)] mutable {
        replica::Reply reply = [this, then](proto::Response response) {
          control()->Post([then, response = std::move(response)] { then(response); });
        };
        replica::Replica* replica = loop.Find(shard);
        if (replica == nullptr) {
          return reply(
              wire::ErrorResponse(Status(Code::kNotPrimary, "this node is not in the meta group")));
        }
        const auto left = std::chrono::milliseconds(request.timeout_ms());
        // Also on full disks: to take a node in, or to drain one, is how operators make room.
        replica->Submit({.body = std::move(request),
                         .reply = std::move(reply),
                         .deadline = loop.Now() + left,
                         .makes_room = true});
      });
}

void MetaContact::SendOrHear(NodeId to, const proto::PeerMessage& message) {
  if (to != node_.self.node) {
    node_.services->transport->Send(to, env::Lane::kBulk, message.SerializeAsString());
    return;
  }
  control()->Post([this, message] {
    if (stopped_) return;
    if (message.has_meta_heartbeat()) OnHeartbeat(node_.self, message.meta_heartbeat());
    if (message.has_node_report()) OnReport(node_.self, message.node_report());
    if (message.has_shard_order()) OnOrder(node_.self.node, message.shard_order());
  });
}

void MetaContact::OnReport(const env::PeerIdentity& from, const proto::NodeReport& report) {
  if (IsCredible(from.node, report)) primary_.OnReport(from, report);
}

bool MetaContact::IsCredible(NodeId from, const proto::NodeReport& report) {
  for (const proto::LedReport& led : report.led()) {
    const ShardId shard(led.shard());
    if (!node_.replicas->loops().Has(shard)) {
      node_.refusals->Note(from, "a report of a shard that does not exist");
      return false;
    }
    if (!node::IsCredible(node_.replicas->loops().CellOf(shard).term(), Term(led.term()))) {
      node_.refusals->Note(from, "a report of a term that cannot be true");
      return false;
    }
    if (!node_.replicas->Believes(from, shard, led.members().epoch())) return false;
  }
  return true;
}

// Every node's part.

void MetaContact::OnHeartbeat(const env::PeerIdentity& from,
                              const proto::MetaHeartbeat& heartbeat) {
  if (!node::IsCredible(term_, Term(heartbeat.term()))) {
    return node_.refusals->Note(from.node, "a term of the meta group that cannot be true");
  }
  if (Term(heartbeat.term()) < term_) return;  // It was replaced, and does not know yet.
  term_ = Term(heartbeat.term());
  leader_ = from.node;
  node_.map->OnMetaHeard();
  node_.map->TellPlaceIfMoved(from.node);
  if (MapVersion(heartbeat.map_version()) > node_.map->Get()->version) {
    node_.map->AskFor(from.node);
  } else {
    map_confirmed_at_ = control()->Now();
  }
  reporter_.Answer(from.node, heartbeat, [this, to = from.node](proto::NodeReport report) {
    Complete(&report);
    proto::PeerMessage message;
    *message.mutable_node_report() = std::move(report);
    SendOrHear(to, message);
  });
}

void MetaContact::Complete(proto::NodeReport* report) {
  report->set_map_version(node_.map->Get()->version.value());
  report->set_disk_room(static_cast<std::uint32_t>(node_.disk->room()));
  report->set_disk_free_bytes(node_.disk->free_bytes());
  if (const std::uint64_t spare = node_.disk->spare_bytes(); spare != report->disk_free_bytes()) {
    report->set_disk_spare_bytes(spare);
  }
  const Duration unheard_for = std::max(kUnheardMin, 3 * node_.liveness->interval());
  for (const NodeId peer : node_.liveness->UnheardPeers(unheard_for, control()->Now())) {
    report->add_unheard_peers(peer.value());
  }
  const auto stalled =
      std::chrono::duration_cast<std::chrono::milliseconds>(node_.services->log->stalled_for());
  report->set_log_stalled_ms(static_cast<std::uint32_t>(stalled.count()));
  syncs_.Look(node_.services->log->syncs(), control()->Now());
  for (const std::uint32_t mean : syncs_.mean_us()) report->add_log_sync_us(mean);
  report->set_denied(node_.denials->total());
  report->set_denied_last(node_.denials->last());
  report->set_tokens(node_.tokens->total());
  report->set_tokens_last(node_.tokens->last());
  report->set_shutting_down(shutting_down_);
  for (const ShardId shard : node_.replicas->voids().shards()) {
    report->add_void_shards(shard.value());
  }
  report->set_clock_unix_ms(meta::UnixMilliseconds(*node_.services->wall));
  report->set_protection(static_cast<std::uint32_t>(node_.options->protection));
  report->set_release(kVersion);
  report->set_knows_level(node_.options->knows.value());
}

// Only who is heard to lead the meta group gives orders. What a heartbeat that was lost would have
// told is ordered again.
void MetaContact::OnOrder(NodeId from, const proto::ShardOrder& order) {
  const bool leads = from == leader_ && Term(order.meta_term()) == term_;
  const ShardId shard(order.shard());
  if (!leads || !node_.replicas->loops().Has(shard)) return;
  ShardLoop& loop = node_.replicas->loops().Of(shard);
  loop.loop()->Post([&loop, shard, order] {
    if (replica::Replica* replica = loop.Find(shard)) replica->ApplyOrder(order, loop.Now());
  });
}

void MetaContact::Handle(proto::MetaRequest request, std::shared_ptr<const auth::Identity> asker,
                         const replica::Reply& reply) {
  if (!stopped_ && primary_.leads()) {
    const auto on_answer = [reply](Result<proto::MetaReply> answer) {
      if (!answer.ok()) return reply(wire::ErrorResponse(answer.status()));
      proto::Response answered;
      *answered.mutable_meta() = *std::move(answer);
      reply(std::move(answered));
    };
    return primary_.Handle(std::move(request), on_answer, std::move(asker));
  }
  if (leader_ != NodeId() && leader_ != node_.self.node && node_.map->HearsMeta()) {
    proto::Response response =
        wire::ErrorResponse(Status(Code::kNotPrimary, "this node does not lead the meta group"));
    response.mutable_error()->set_primary_hint(leader_.value());
    return reply(std::move(response));
  }
  reply(wire::ErrorResponse(
      Status(Code::kUnavailable,
             "the meta group has no primary that this node knows (a majority of its "
             "nodes must run; try again)")));
}

}  // namespace ringfort::node
