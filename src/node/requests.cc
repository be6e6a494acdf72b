// What clients ask: it is judged here, and goes to the loop of its shard.
#include <algorithm>
#include <numeric>
#include <utility>

#include "auth/identity.h"
#include "auth/rights.h"
#include "node/node.h"
#include "node/request_check.h"
#include "node/request_rights.h"
#include "wire/status_codec.h"

namespace ringfort::node {
namespace {

/// Of one read of a connection. A large map takes the loop half a millisecond.
constexpr int kMapsAtOnceMax = 16;

/// [session.bounds]: by the name that he has proved, where he has.
std::uint64_t OwnerOf(const Incoming& incoming) {
  return incoming.who == nullptr ? incoming.address : auth::NumberOf(*incoming.who);
}

const auth::Access& AccessOf(const MapHolder::Map& map) {
  static const auth::Access kBeforeTheCluster;
  return map == nullptr ? kBeforeTheCluster : map->access;
}

/// Who has proved his name is called by that. A node also asks for those who use its page. What it
/// says of them stands last: a long name is cut at its end.
std::string NameInEvents(const auth::Identity& who, const std::string& says) {
  if (who.role != auth::Role::kNode) return who.name;
  const std::string node = "node " + who.name;
  return says.empty() || says == node ? node : node + " for " + says;
}

MonotonicTime DeadlineOf(std::uint32_t timeout_ms, MonotonicTime arrived) {
  return arrived + std::chrono::milliseconds(std::max(1U, timeout_ms));
}

replica::Request ForShard(Incoming&& incoming, MonotonicTime arrived) {
  const MonotonicTime deadline = DeadlineOf(incoming.request.timeout_ms(), arrived);
  const std::uint64_t owner = incoming.request.has_open_session() ? OwnerOf(incoming) : 0;
  return {.body = std::move(incoming.request),
          .reply = std::move(incoming.reply),
          .deadline = deadline,
          .requester = std::move(incoming.requester),
          .address = incoming.address,
          .owner = owner,
          .arrived = incoming.arrived == kNever ? arrived : incoming.arrived,
          .trace = std::move(incoming.trace)};
}

/// One request of a batch, as its replica sees it.
class OneOfBatch final : public replica::PointCaller {
 public:
  OneOfBatch(IncomingPoints* batch, std::size_t place, MonotonicTime arrived)
      : batch_(batch), place_(place), arrived_(arrived) {}
  void Answer(const wire::GotEntry& got) override { batch_->Answer(place_, got); }
  replica::PendingGet TakeGet() override {
    return {{.body = {},
             .reply = TakeReply(),
             .deadline = DeadlineOf(batch_->points()[place_].timeout_ms, arrived_),
             .requester = batch_->requester(),
             .arrived = arrived_},
            batch_->TakeAnswer(place_)};
  }
  replica::Reply TakeReply() override { return batch_->TakeReply(place_); }
  replica::Request Unpack() override { return ForShard(batch_->Unpack(place_), arrived_); }

 private:
  IncomingPoints* const batch_;
  const std::size_t place_;
  const MonotonicTime arrived_;
};

}  // namespace

Status Node::Check(const auth::Identity& who, auth::Right right) const {
  return auth::Check(AccessOf(map()), who, right);
}

Status Node::CheckFresh(const auth::Identity* who) const {
  const bool serving = serving_.load(std::memory_order_acquire);
  return CheckGrantsAreFresh(who, serving ? meta_->map_confirmed_at() : kNever, Now());
}

void Node::Handle(std::vector<Incoming> batch) {
  const MonotonicTime now = Now();
  const bool serving = serving_.load(std::memory_order_acquire);
  using ForShards = std::vector<replica::Request>;
  const LoopSet& loops = replicas_.loops();
  std::vector<ForShards> by_loop(loops.size());
  const void* const asker = batch.empty() ? nullptr : AskerOf(batch.front().requester);
  MapHolder::Map known;
  std::chrono::system_clock::time_point time_of_day;
  int maps = 0;
  for (Incoming& incoming : batch) {
    const proto::Request& request = incoming.request;
    if (incoming.who != nullptr) {
      if (known == nullptr) {
        known = map();
        time_of_day = services_.wall->Now();
      }
      const Status status = CheckRights(AccessOf(known), *incoming.who, request, time_of_day);
      if (known == nullptr && status.code() == Code::kPermissionDenied) {
        incoming.reply(wire::ErrorResponse(
            Status(Code::kUnavailable,
                   "the node does not know yet what the cluster grants (ask another node)")));
        continue;
      }
      if (!status.ok()) {
        denials_.Note(status.message(), now);
        incoming.reply(wire::ErrorResponse(status));
        continue;
      }
    }
    if (request.has_get_node_status()) {
      const std::uint32_t timeout_ms = request.timeout_ms();
      AskStatus({request.get_node_status(), std::move(incoming.reply), incoming.requester,
                 timeout_ms == 0 ? kForever : DeadlineOf(timeout_ms, now)});
      continue;
    }
    if (!serving) {
      std::string why = waiting_for_.Get();
      if (why.empty()) why = "the node is starting or stopping (ask another node)";
      incoming.reply(wire::ErrorResponse(Status(Code::kUnavailable, std::move(why))));
      continue;
    }
    if (request.has_get_map()) {
      proto::Response answer =
          maps < kMapsAtOnceMax
              ? AnswerMap(request.get_map())
              : replica::OverloadedResponse("the map was asked for too often at once (slow down)");
      if (answer.map().version() != 0) ++maps;
      incoming.reply(std::move(answer));
      continue;
    }
    if (request.has_meta() || request.has_recover_shard() || request.has_discard_void()) {
      OnControl([this, asked = std::move(incoming)] mutable { HandleOperator(&asked); });
      continue;
    }
    if (Status status = CheckShardRequest(request, loops.shards(), map_.level()); !status.ok()) {
      incoming.reply(wire::ErrorResponse(status));
      continue;
    }
    ForShards& requests = by_loop[loops.IndexOf(ShardId(request.shard()))];
    if (requests.empty()) requests.reserve(batch.size() / loops.size());
    requests.push_back(ForShard(std::move(incoming), now));
  }
  loops.ShareOut(asker, std::move(by_loop),
                 [this](ShardLoop* loop, std::span<replica::Request> requests) {
                   const MonotonicTime taken_at = loop->Now();
                   for (replica::Request& request : requests)
                     Submit(loop, std::move(request), taken_at);
                 });
}

void Node::Submit(ShardLoop* loop, replica::Request request, MonotonicTime now) {
  const ShardId shard(request.body.shard());
  if (replica::Replica* replica = loop->Find(shard)) {
    if (!replica->TryGet(&request, now)) replica->Submit(std::move(request));
    return;
  }
  proto::Response response =
      wire::ErrorResponse(Status(Code::kNotPrimary, "this node holds no copy of the shard"));
  response.mutable_error()->set_primary_hint(map()->PreferredPrimary(shard).value());
  request.reply(std::move(response));
}

// It refuses nothing: one with which anything is wrong goes the way of all requests.
void Node::HandlePoints(const std::shared_ptr<IncomingPoints>& batch) {
  const MonotonicTime now = Now();
  const bool serving = serving_.load(std::memory_order_acquire);
  const LoopSet& loops = replicas_.loops();
  const wire::PointRequests& points = batch->points();
  const auth::Identity* const who = batch->who();
  const MapHolder::Map known = who == nullptr ? nullptr : map();
  const auto time_of_day =
      who == nullptr ? std::chrono::system_clock::time_point() : services_.wall->Now();
  std::vector<std::vector<std::size_t>> by_loop(serving ? loops.size() : 0);
  std::vector<Incoming> others;
  bool others_have_put = false;  // Then later puts go there, too: writes keep their order.
  for (std::size_t i = 0; i < points.size(); ++i) {
    const wire::PointRequest point = points[i];
    std::optional<Incoming> traced = batch->UnpackIfTraced(i);
    if (traced || !serving || (point.put && others_have_put) ||
        !IsValid(point, loops.shards(), map_.level()) ||
        (who != nullptr && !IsAllowed(AccessOf(known), *who, point, time_of_day))) {
      others.push_back(traced ? *std::move(traced) : batch->Unpack(i));
      others_have_put = others_have_put || point.put.has_value();
      continue;
    }
    std::vector<std::size_t>& places = by_loop[loops.IndexOf(point.shard)];
    if (places.empty()) places.reserve(points.size() / loops.size());
    places.push_back(i);
  }
  const auto submit = [this, now](std::shared_ptr<IncomingPoints> from) {
    return
        [this, now, from = std::move(from)](ShardLoop* loop, std::span<const std::size_t> places) {
          SubmitPoints(loop, from.get(), places, now);
        };
  };
  // [node.bounded]: what waits for a slow loop does not keep the requests of other loops alive.
  const auto submit_apart = [&](std::span<std::size_t> places) {
    if (places.size() == points.size()) return submit(batch);
    std::shared_ptr<IncomingPoints> part = batch->TakePart(places);
    std::iota(places.begin(), places.end(), 0);
    return submit(std::move(part));
  };
  loops.ShareOut(AskerOf(batch->requester()), std::move(by_loop), submit(batch), submit_apart);
  if (!others.empty()) Handle(std::move(others));
}

void Node::SubmitPoints(ShardLoop* loop, IncomingPoints* batch, std::span<const std::size_t> places,
                        MonotonicTime arrived) {
  const MonotonicTime taken_at = loop->Now();
  MonotonicTime now = taken_at;
  const std::shared_ptr<const env::Requester> requester = batch->requester();
  for (const std::size_t place : places) {
    const wire::PointRequest point = batch->points()[place];
    const MonotonicTime deadline = DeadlineOf(point.timeout_ms, arrived);
    OneOfBatch caller(batch, place, arrived);
    replica::Replica* const replica = loop->Find(point.shard);
    const bool is_refused =
        requester != nullptr &&
        (requester->has_left() || (!point.put && requester->WaitToRead(now) > Duration(0)));
    if (replica == nullptr || taken_at >= deadline || is_refused) {
      Submit(loop, caller.Unpack(), taken_at);
      now = loop->Now();
      continue;
    }
    if (point.put) {
      replica->Put(point, {.arrived = arrived, .proposed = now}, deadline, &caller);
    } else {
      replica->Get(point, {.arrived = arrived, .began = taken_at, .ended = now}, &caller);
    }
    const MonotonicTime began = std::exchange(now, loop->Now());
    replica->NoteBusy(began, now);
  }
}

void Node::HandleOperator(Incoming* asked) {
  const ShardId shard(asked->request.shard());
  if (asked->request.has_meta()) {
    proto::MetaRequest* meta = asked->request.mutable_meta();
    if (asked->who != nullptr) meta->set_who(NameInEvents(*asked->who, meta->who()));
    meta_->Handle(std::move(*meta), asked->who, asked->reply);
  } else if (Status fresh = CheckFresh(asked->who.get()); !fresh.ok()) {
    asked->reply(wire::ErrorResponse(fresh));
  } else if (asked->request.has_recover_shard()) {
    recovery_->Recover(shard, asked->request.recover_shard(), std::move(asked->reply));
  } else {
    recovery_->Discard(shard, asked->reply);
  }
}

}  // namespace ringfort::node
