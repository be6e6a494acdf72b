// What a replica does alike for all requests of clients: it takes them, and ends those that wait.
#include <utility>

#include "replica/replica.h"
#include "wire/status_codec.h"

namespace ringfort::replica {
namespace {

/// Below the 300 ms after which a client tries again. In a longer queue each write would be
/// applied just when nobody waits for its answer any more (decision 0050).
constexpr Duration kHoldMax = std::chrono::milliseconds(200);

}  // namespace

void Replica::Submit(Request request) {
  if (stopped_) return request.reply(NotPrimary(Effect::kNotApplied));
  if (request.body.has_get() || request.body.has_scan()) return SubmitRead(std::move(request));
  SubmitWrite(std::move(request));
}

proto::Response Replica::NotPrimary(Effect effect) const {
  proto::Response response = wire::ErrorResponse(
      Status(Code::kNotPrimary, "this node does not lead the shard (ask its primary)", effect));
  const bool live = raft_.HasLivePrimary(host_->Now()) && raft_.primary() != raft_.self();
  if (const NodeId hint = NodeOf(live ? raft_.primary() : handed_to_); hint != NodeId()) {
    response.mutable_error()->set_primary_hint(hint.value());
  }
  return response;
}

// The client asks the next primary; with its session and sequence a write that happened after all
// is answered there as it was here.
void Replica::FailPending() {
  writes_.FailProposed(NotPrimary(Effect::kUnknown));
  for (const Request& read : raft_.applies_slowly() ? reads_.TakeAll() : reads_.TakeUnconfirmed()) {
    read.reply(NotPrimary(Effect::kNotApplied));
  }
  // They wait for the shard's time to move, and that entry may be lost [expiry.read].
  for (const Request& read : reads_.TakeBeyond(raft_.commit())) {
    read.reply(NotPrimary(Effect::kNotApplied));
  }
  stale_replicas_.clear();
}

void Replica::Stop() {
  stopped_ = true;
  replay_spread_.Publish(stopped_);
  FailPending();
  writes_.RefuseHeld([this](const Request&) { return NotPrimary(Effect::kNotApplied); });
  for (const Request& write : writes_.TakeUnproposed()) {
    writes_.Refuse(write, NotPrimary(Effect::kNotApplied));
  }
  for (const Request& read : reads_.TakeAll()) read.reply(NotPrimary(Effect::kNotApplied));
  senders_.clear();
  receiver_.reset();
  if (import_ != nullptr) host_->DropData({shard_, import_->generation}, import_->data);
  import_.reset();
  checksummer_.reset();
}

void Replica::ExpireRequests(MonotonicTime now) {
  writes_.Expire(now);
  if (writes_.has_held()) {
    // Those before them may never be applied: the data are damaged, or the disks full.
    writes_.RefuseHeld([&, room = Room()](const Request& write) {
      std::optional<proto::Response> refusal = Refusal(write, room, now);
      if (refusal || write.arrived == kNever || now - write.arrived < kHoldMax) return refusal;
      return std::optional(
          OverloadedResponse("too many writes that read values wait for this shard (slow down)"));
    });
  }
  for (const Request& read : reads_.TakeExpired(now)) {
    read.reply(TooLateResponse(Effect::kNotApplied));
  }
}

}  // namespace ringfort::replica
