#include "node/shard_loop.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/check.h"
#include "raft/node_windows.h"
#include "ringfort/peer.pb.h"
#include "wire/message_size.h"

namespace ringfort::node {
namespace {

// Leaves what a node whose disk is exhausted can take: an append ends before its first command. An
// append that begins with one is lost on the way, as the core expects of messages, and tried again
// at the interval of its timers; without its entries it would be answered, and tried again at once.
bool LeaveOutCommands(raft::Message* message) {
  auto* append = std::get_if<raft::AppendRequest>(&message->body);
  if (append == nullptr) return true;
  const auto first = std::find_if(
      append->entries.begin(), append->entries.end(),
      [](const raft::Entry& entry) { return entry.kind == raft::EntryKind::kCommand; });
  if (first == append->entries.end()) return true;
  append->entries.erase(first, append->entries.end());
  return !append->entries.empty();
}

std::size_t BytesOf(const std::vector<raft::Entry>& entries) {
  std::size_t bytes = 0;
  for (const raft::Entry& entry : entries) bytes += entry.size_bytes();
  return bytes;
}

std::size_t EntriesOf(const std::vector<storage::LogUpdate>& updates) {
  std::size_t entries = 0;
  for (const storage::LogUpdate& update : updates) entries += update.entries.size();
  return entries;
}

/// Leaves room for as many again.
template <typename T>
std::vector<T> TakeAll(std::vector<T>* from) {
  std::vector<T> taken;
  taken.reserve(from->size());
  taken.swap(*from);
  return taken;
}

}  // namespace

ShardLoop::ShardLoop(ShardLoopOptions options, Services services)
    : options_(options),
      services_(std::move(services)),
      inbox_(services_.loop),
      write_backlog_({services_.totals, &services_.totals->proposed}),
      made_at_(services_.loop->Now()),
      turned_at_(made_at_) {}

void ShardLoop::Add(std::shared_ptr<replica::Replica> replica) {
  const ShardId shard = replica->shard();
  if (shard.value() >= slot_of_.size()) slot_of_.resize(shard.value() + 1);
  if (slot_of_[shard.value()] == nullptr) slot_of_[shard.value()] = &slots_.emplace_back();
  Slot& slot = *slot_of_[shard.value()];
  RF_CHECK(slot.replica == nullptr) << "shard " << shard << " has two replicas";
  slot.replica = std::move(replica);
  slot.promises.clear();
  slot.heartbeats = {};
  slot.promises_heard = slot.heartbeats_heard = 0;
  Activate(&slot);
}

std::shared_ptr<replica::Replica> ShardLoop::Remove(ShardId shard) {
  Slot* const slot = SlotOf(shard);
  if (slot == nullptr) return nullptr;
  NoteActivity();
  Store();  // Before whatever else is written for the shard from now on.
  std::shared_ptr<replica::Replica> replica = std::exchange(slot->replica, nullptr);
  replica->Stop();
  if (replica->raft().role() == raft::Role::kPrimary) {
    services_.on_leads(shard, std::nullopt, replica->PeerNodes());
  }
  return replica;
}

ShardLoop::Slot* ShardLoop::SlotOf(ShardId shard) {
  Slot* const slot = shard.value() < slot_of_.size() ? slot_of_[shard.value()] : nullptr;
  return slot != nullptr && slot->replica != nullptr ? slot : nullptr;
}

ShardLoop::Slot* ShardLoop::SlotOf(const replica::Replica& replica) {
  Slot* const slot = SlotOf(replica.shard());
  return slot != nullptr && slot->replica.get() == &replica ? slot : nullptr;
}

replica::Replica* ShardLoop::Find(ShardId shard) {
  Slot* const slot = SlotOf(shard);
  if (slot == nullptr) return nullptr;
  NoteActivity();
  Refresh(slot);
  return slot->replica.get();
}

void ShardLoop::ForEach(const std::function<void(replica::Replica&)>& visit) {
  Visit(0, slots_.size(), visit);
}

void ShardLoop::ForEachInSlices(std::function<void(replica::Replica&)> visit, env::Task done) {
  VisitSlice({std::move(visit), std::move(done), Now()});
}

void ShardLoop::VisitSlice(Walk walk) {
  // A loop that is stopped runs only a few more tasks.
  const Duration passed =
      stopped_ ? options_.walk_max : std::min(Now() - walk.began, options_.walk_max);
  const auto due = static_cast<std::size_t>(passed * std::ssize(slots_) / options_.walk_max);
  const std::size_t end = std::clamp(walk.next + options_.slice_replicas, due, slots_.size());
  Visit(std::exchange(walk.next, end), end, walk.visit);
  if (end == slots_.size()) return walk.done();
  services_.loop->Post([this, walk = std::move(walk)]() mutable { VisitSlice(std::move(walk)); });
}

void ShardLoop::Visit(std::size_t begin, std::size_t end,
                      const std::function<void(replica::Replica&)>& visit) {
  for (std::size_t i = begin; i < end; ++i) {
    Slot& slot = slots_[i];
    if (slot.replica == nullptr) continue;
    Refresh(&slot);
    visit(*slot.replica);
  }
}

std::size_t ShardLoop::size() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(slots_, [](const Slot& slot) { return slot.replica != nullptr; }));
}

void ShardLoop::Stop() {
  Store();
  stopped_ = true;
  for (Slot& slot : slots_) {
    if (slot.replica != nullptr) slot.replica->Stop();
  }
}

void ShardLoop::OnRemoved(replica::Replica* replica, const std::string& why) {
  if (SlotOf(*replica) != nullptr) services_.on_removed(Remove(replica->shard()), why);
}

// Turns.

void ShardLoop::Wake(replica::Replica* replica) {
  Slot* slot = SlotOf(*replica);
  if (stopped_ || slot == nullptr) return;
  Activate(slot);
  if (!slot->awake) {
    slot->awake = true;
    awake_.push_back(slot);
  }
  PostReadyPass();
}

void ShardLoop::PostReadyPass() {
  if (std::exchange(pass_posted_, true)) return;
  services_.loop->Defer([this] { RunReadyPass(); });
}

void ShardLoop::RunInPool(replica::Pool pool, const void* asker, env::Task work, env::Task then) {
  const bool applies = pool == replica::Pool::kApplies;
  if (applies) ++services_.totals->applies_posted;
  services_.pools.at(static_cast<std::size_t>(pool))
      ->PostFor(asker, [this, applies, work = std::move(work), then = std::move(then)] mutable {
        work();
        if (applies) ++services_.totals->applies_done;
        services_.loop->Post(std::move(then));
      });
}

void ShardLoop::RunReadyPass() {
  pass_posted_ = false;
  if (stopped_) return;
  ++batching_.ready_passes;
  const std::size_t count = awake_.size();
  MonotonicTime now = Now();
  for (std::size_t i = 0; i < count; ++i) {
    Slot* const slot = awake_[i];
    slot->awake = false;  // Whoever asks again during its turn gets another.
    if (slot->replica == nullptr) continue;
    Refresh(slot);
    now = slot->replica->ReadyPass(now, &effects_);
  }
  awake_.erase(awake_.begin(), awake_.begin() + static_cast<std::ptrdiff_t>(count));
  SendMessages();
  if (!effects_.updates.empty()) StoreSoon();
  PostApplies();
}

// While the disk syncs [log.apply-later]. A log write that goes first calls this again.
void ShardLoop::PostApplies() {
  if (effects_.applies.empty() || store_posted_) return;
  if (!std::exchange(applies_posted_, true)) services_.loop->Post([this] { ApplySlice(); });
}

void ShardLoop::ApplySlice() {
  applies_posted_ = false;
  MonotonicTime now = Now();
  const MonotonicTime end = now + options_.apply_slice;
  const MonotonicTime overdue = now - options_.apply_wait_max;
  auto next = effects_.applies.begin();
  do {
    if (Slot* const slot = SlotOf(next->shard)) now = slot->replica->ApplyBatch(now);
    ++next;
  } while (next != effects_.applies.end() && (now < end || next->since <= overdue));
  effects_.applies.erase(effects_.applies.begin(), next);
  if (!pass_posted_) PostApplies();  // Else the pass does, when its messages are sent.
}

// Votes and new bases wait for nothing.
void ShardLoop::StoreSoon() {
  const bool is_urgent = std::ranges::any_of(
      effects_.updates, [](const auto& update) { return update.hard_state || update.base; });
  if (is_urgent || !group_commit_.has_many_writers()) return Store();
  if (!std::exchange(store_posted_, true)) {
    services_.loop->PostAfterOthers([this] {
      store_posted_ = false;
      Store();
      PostApplies();
    });
  }
  if (group_commit_.IsComplete(EntriesOf(effects_.updates))) services_.loop->EndWaitForOthers();
}

void ShardLoop::Store() {
  if (effects_.updates.empty()) return;
  ++batching_.log_writes;
  group_commit_.OnWrite(EntriesOf(effects_.updates));
  std::size_t bytes = 0;
  for (const auto& update : effects_.updates) {
    const Slot* const slot = SlotOf(update.shard);
    const bool leads = slot != nullptr && slot->replica->raft().role() == raft::Role::kPrimary;
    if (!leads) bytes += BytesOf(update.entries);
  }
  services_.totals->unstored_bytes += bytes;
  auto stored = std::make_shared<std::vector<replica::Effects::Stored>>(TakeAll(&effects_.stored));
  services_.log->Append(TakeAll(&effects_.updates), [this, stored, bytes](Status status) {
    services_.totals->unstored_bytes -= bytes;  // Not on the loop: it may hang.
    services_.loop->Post([this, stored, status = std::move(status)] {
      if (!status.ok()) {
        OnFatal(status);
        return;
      }
      const MonotonicTime now = Now();
      for (const auto& [replica, persist_id] : *stored) {
        replica->OnStored(persist_id, now, &effects_);
        if (Slot* const slot = SlotOf(*replica)) Activate(slot);
      }
      if (!effects_.messages.empty()) PostReadyPass();
    });
  });
}

void ShardLoop::SendMessages() {
  if (effects_.messages.empty()) return;
  const auto flush = [this](NodeId to, Peer* peer) {
    if (peer->batch.empty()) return;
    // Best effort: what a full or broken link drops is sent again by the core's timers.
    SendBytes(to, wire::EncodeBatch(peer->batch));
    ++batching_.raft_batches;
    batching_.raft_messages += peer->batch.size();
    std::size_t entries = 0;
    for (const wire::ShardMessage& sent : peer->batch) {
      const auto* append = std::get_if<raft::AppendRequest>(&sent.message.body);
      if (append != nullptr) entries += append->entries.size();
    }
    batching_.sent_entries += entries;
    peer->batch.clear();
    peer->batch_bytes = 0;
  };
  for (replica::Effects::Outgoing& outgoing : effects_.messages) {
    // Who cannot sync its own vote would only keep the voters from electing another
    // [liveness.stalled-disk].
    if (std::holds_alternative<raft::VoteRequest>(outgoing.message.body) &&
        services_.log->stalled_for() > options_.stall_max) {
      continue;
    }
    Peer& peer = peers_[outgoing.to];
    const std::size_t bytes = wire::EncodedBytesMax(outgoing.message);
    if (peer.batch_bytes + bytes > options_.message_bytes_max) flush(outgoing.to, &peer);
    peer.batch.push_back({outgoing.shard, std::move(outgoing.message)});
    peer.batch_bytes += bytes;
  }
  effects_.messages.clear();
  for (auto& [to, peer] : peers_) flush(to, &peer);
}

bool ShardLoop::Send(NodeId to, const proto::PeerMessage& message) {
  return SendBytes(to, message.SerializeAsString());
}

// On no connection but the one that the replicas know: on a newer one, of which they have yet to be
// told, it would come after what was lost with the one before.
bool ShardLoop::SendBytes(NodeId to, ByteRope message) {
  return services_.transport->SendOn(to, env::Lane::kBulk, peers_[to].dial, std::move(message));
}

// What comes from other nodes.

void ShardLoop::Deliver(const env::PeerIdentity& from, std::vector<wire::ShardMessage> messages) {
  const MonotonicTime now = Now();
  const bool takes_commands = OwnRoom() != storage::DiskRoom::kExhausted;
  for (wire::ShardMessage& message : messages) {
    // Until the sender has heard of it [node.exhausted-follower].
    if (!takes_commands && !LeaveOutCommands(&message.message)) continue;
    Slot* const slot = SlotOf(message.shard);
    if (slot == nullptr || !PassesWindow(slot, &message.message)) continue;
    Refresh(slot);
    Activate(slot);  // Also a message that needs no turn may move the deadline.
    slot->replica->Receive(from, message.message, now);
  }
}

void ShardLoop::DeliverSoon(const env::PeerIdentity& from,
                            std::vector<wire::ShardMessage> messages) {
  Totals& totals = *services_.totals;
  // A loop that hangs fills the total, and leaves each of the others its share.
  if (totals.undelivered_bytes >= options_.unstored_bytes_max &&
      undelivered_bytes_ >= options_.unstored_bytes_max / totals.loops) {
    batching_.dropped_messages += messages.size();
    return;
  }
  std::size_t bytes = messages.capacity() * sizeof(wire::ShardMessage);
  for (const wire::ShardMessage& one : messages) bytes += wire::EncodedBytesMax(one.message);
  undelivered_bytes_ += bytes;
  totals.undelivered_bytes += bytes;
  services_.loop->Post([this, from, messages = std::move(messages), bytes] mutable {
    undelivered_bytes_ -= bytes;
    services_.totals->undelivered_bytes -= bytes;
    Deliver(from, std::move(messages));
  });
}

// [log.follower-window]
bool ShardLoop::PassesWindow(Slot* slot, raft::Message* message) const {
  const auto* append = std::get_if<raft::AppendRequest>(&message->body);
  if (append == nullptr) return true;
  if (services_.totals->unstored_bytes < options_.unstored_bytes_max) {
    slot->append_dropped_in = Term();
    return true;
  }
  // With an answer to its probe, the primary would send the entries again at once.
  if (slot->append_dropped_in == message->term) return false;
  // Small ones are bounded by their sender [log.node-window].
  if (BytesOf(append->entries) <= raft::NodeWindows::Limits().own_bytes) return true;
  slot->append_dropped_in = message->term;
  return LeaveOutCommands(message);
}

void ShardLoop::Seed(NodeId from, proto::SnapshotMessage message) {
  if (stopped_) return;
  std::unique_ptr<replica::Seeding>& seeding = seedings_[ShardId(message.shard())];
  if (seeding == nullptr) seeding = services_.make_seeding(ShardId(message.shard()), this);
  receiving_.emplace(ShardId(message.shard()), seeding.get());
  seeding->Receive(from, std::move(message));
}

void ShardLoop::OnSeeded(ShardId shard, const Status& status) {
  if (!stopped_) seedings_.at(shard)->OnMade(status);
}

void ShardLoop::OnLeads(ShardId shard, std::optional<Term> term) {
  services_.on_leads(shard, term, Find(shard)->PeerNodes());
}

}  // namespace ringfort::node
