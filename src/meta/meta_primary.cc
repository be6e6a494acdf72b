#include "meta/meta_primary.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "features/features.h"
#include "meta/events.h"
#include "meta/plan.h"
#include "wire/id_codec.h"
#include "wire/status_codec.h"

namespace ringfort::meta {
namespace {

constexpr std::uint32_t kPageEntries = 4096;
constexpr std::uint32_t kTimeoutMs = 5000;
// A round that is later than this was held up.
constexpr Duration kTickMax = std::chrono::seconds(3);
constexpr Duration kWritePause = std::chrono::seconds(5);
constexpr Duration kRetryFirst = std::chrono::seconds(1);
constexpr Duration kRetryMost = std::chrono::seconds(60);
/// Between two looks at what has happened.
constexpr Duration kLookPause = std::chrono::seconds(1);
/// Lines that wait to be written, as on a full disk.
constexpr std::size_t kHappenedMax = 100;

/// How many roles are handed over in one round. Writes to their shards wait meanwhile, so it is a
/// small share of all; and no more than a loop gets done in some milliseconds.
std::size_t TransfersPerRound(std::uint32_t shards) {
  return std::clamp<std::size_t>(shards / 16, 4, 64);
}

}  // namespace

std::uint64_t UnixMilliseconds(const env::WallClock& wall) {
  const auto passed = wall.Now().time_since_epoch();
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(passed).count());
}

MetaPrimary::MetaPrimary(MetaOptions options, Services services)
    : options_(options), services_(std::move(services)) {}

Status MetaPrimary::NotReady() {
  return {Code::kUnavailable,
          "the meta group has a new primary, which still reads the map and hears the nodes (try "
          "again)"};
}

void MetaPrimary::OnLeads(std::optional<Term> term) {
  if (term == term_ || stopped_) return;
  term_ = term;
  since_ = services_.control->Now();
  loading_ = writing_ = in_doubt_ = false;
  state_.reset();
  steps_ = Steps();
  transfers_.clear();
  write_at_ = write_events_at_ = kNever;
  load_seen_at_ = kNever;
  chronicle_ = Chronicle();
  happened_.clear();
  for (Task& task : std::exchange(tasks_, {})) task.answer(NotReady());
  if (!term_ || ticking_) return;
  ticking_ = true;
  Tick();
}

void MetaPrimary::Stop() {
  OnLeads(std::nullopt);
  stopped_ = true;
}

// A process that was suspended has not heard anybody meanwhile.
MonotonicTime MetaPrimary::AskedSince(MonotonicTime now) const {
  return ticked_at_ != kNever && now - ticked_at_ > kTickMax ? now : since_;
}

void MetaPrimary::Tick() {
  if (!term_) {
    ticking_ = false;
    return;
  }
  const MonotonicTime now = services_.control->Now();
  since_ = AskedSince(now);
  ticked_at_ = now;
  // Once there is room, a write that was given up may be committed [node.map-without-room].
  if (state_ == nullptr || !refused_session_.ok()) Load();
  if (state_ != nullptr) {
    SendHeartbeats();
    LookAround();
    if (!writing_ && !in_doubt_ && now >= write_at_) Reconcile();
  }
  const bool idle = state_ != nullptr && steps_.orders.empty() && !steps_.next &&
                    state_->map.moves.empty() && AllAreHeard() && !SomebodyJoins();
  const MonotonicTime end = services_.control->Now();
  services_.control->RunAt(
      idle ? WithHeartbeatAfter(end, options_.idle_interval) : end + options_.interval,
      [this] { Tick(); });
}

void MetaPrimary::Submit(proto::Request request, OnResponse then) {
  request.set_timeout_ms(kTimeoutMs);
  services_.submit(std::move(request),
                   [this, term = term_, then = std::move(then)](const proto::Response& response) {
                     then(response, term_ == term && !stopped_);
                   });
}

// Nodes.

void MetaPrimary::SendHeartbeats() {
  const ring::NodeInfo* own = state_->map.FindNode(services_.self);
  for (const ring::NodeInfo& node : state_->map.nodes) {
    if (node.state == ring::NodeState::kRemoved) continue;
    proto::PeerMessage message;
    proto::MetaHeartbeat* heartbeat = message.mutable_meta_heartbeat();
    heartbeat->set_term(term_->value());
    heartbeat->set_map_version(state_->map.version.value());
    heartbeat->set_address(own == nullptr ? "" : own->address);
    const LastNodeReport* news = reports_.Of(node.id);
    heartbeat->set_reported(news == nullptr ? 0 : news->sequence);
    services_.send(node.id, message);
  }
}

bool MetaPrimary::AllAreHeard() const {
  return std::ranges::all_of(state_->map.nodes, [this](const ring::NodeInfo& node) {
    return node.state == ring::NodeState::kRemoved || node.lost || reports_.Of(node.id) != nullptr;
  });
}

bool MetaPrimary::SomebodyJoins() const {
  return std::ranges::contains(state_->map.nodes, ring::NodeState::kJoining,
                               &ring::NodeInfo::state);
}

void MetaPrimary::OnReport(const env::PeerIdentity& from, const proto::NodeReport& report) {
  if (!term_ || state_ == nullptr || report.term() != term_->value()) return;
  reports_.Take(from, report, services_.control->Now(), UnixMilliseconds(*services_.wall));
  misplaced_.LookAt(state_->map, reports_, reports_.TakeChanged());
}

void MetaPrimary::OnAddress(const env::PeerIdentity& from, const std::string& address) {
  if (term_ && state_ != nullptr) reports_.NoteAddress(from, address);
}

void MetaPrimary::Reconcile() {
  const MonotonicTime now = services_.control->Now();
  steps_ = meta::Reconcile(*state_, reports_, misplaced_.shards(), AskedSince(now), now,
                           options_.reconciler);
  if (steps_.next) {
    Make(std::string(kByItself), *std::move(steps_.next), std::move(steps_.events),
         [](const Status&) {});
    return;  // What follows from a map that is not written yet waits for it.
  }
  GiveOrders();
  if (happened_.empty() || now < write_events_at_) return EvenOutLoad();
  // Only events: the map stays as it is. If they are refused, the orders need not wait with them.
  Write(state_.get(), *state_, std::string(kByItself), {}, [this](const Status& status) {
    if (!status.ok()) write_events_at_ = std::exchange(write_at_, kNever);
  });
}

proto::MetaEvent MetaPrimary::EventOf(std::string_view who, const std::string& what) const {
  proto::MetaEvent event;
  event.set_at_unix_ms(UnixMilliseconds(*services_.wall));
  event.set_who(std::string(who));
  event.set_what(what);
  return event;
}

void MetaPrimary::LookAround() {
  const MonotonicTime now = services_.control->Now();
  if (looked_around_at_ != kNever && now - looked_around_at_ < kLookPause) return;
  looked_around_at_ = now;
  for (const std::string& line :
       chronicle_.Look(state_->map, reports_, steps_.slow_disks, AskedSince(now), now)) {
    services_.log_line("meta: " + line);
    // Where there is one list, what operators did stays longer without them.
    if (state_->map.feature_level >= features::kTwoEventLists && happened_.size() < kHappenedMax) {
      happened_.push_back(EventOf(kByItself, line));
    }
  }
}

// A transfer that does not come about holds up writes while it is tried: not again and again.
void MetaPrimary::GiveOrders() {
  const MonotonicTime now = services_.control->Now();
  std::map<ShardId, Retry> transfers;
  std::size_t begun = 0;
  for (const Order& order : steps_.orders) {
    if (!std::holds_alternative<TransferTo>(order.what)) {
      GiveOrder(order);
      continue;
    }
    const auto before = transfers_.find(order.shard);
    Retry retry = before == transfers_.end() ? Retry{now, kRetryFirst} : before->second;
    if (now >= retry.at && begun < TransfersPerRound(state_->map.shards())) {
      ++begun;
      GiveOrder(order);
      retry = {now + retry.pause, std::min(2 * retry.pause, kRetryMost)};
    }
    transfers.emplace(order.shard, retry);
  }
  transfers_ = std::move(transfers);
}

void MetaPrimary::EvenOutLoad() {
  const MonotonicTime now = services_.control->Now();
  if (load_seen_at_ == kNever) load_seen_at_ = now;  // The first means are not yet of a whole span.
  if (now - load_seen_at_ < options_.load_interval) return;
  load_seen_at_ = now;
  if (state_->paused || !state_->map.moves.empty()) return;
  std::vector<std::uint64_t> load;
  std::uint64_t sum = 0;
  for (std::uint32_t shard = 0; shard < state_->map.shards(); ++shard) {
    const LastShardReport* news = reports_.Of(ShardId(shard));
    if (news == nullptr) return;
    load.push_back(news->load_ns);
    sum += news->load_ns;
  }
  if (sum < options_.load_least_ns) return;
  State next = *state_;
  std::string changed = EvenOutPrimaries(&next, load);
  if (next == *state_) return;
  CountVersion(*state_, &next);
  Make(std::string(kByItself), std::move(next), {std::move(changed)}, [](const Status&) {});
}

void MetaPrimary::GiveOrder(const Order& order) {
  proto::PeerMessage message;
  proto::ShardOrder* out = message.mutable_shard_order();
  out->set_meta_term(term_->value());
  out->set_shard(order.shard.value());
  out->set_members_index(order.members_index.value());
  if (const auto* transfer = std::get_if<TransferTo>(&order.what)) {
    out->set_transfer_to(transfer->node.value());
  } else {
    const auto& change = std::get<SetMembers>(order.what);
    for (const NodeId node : change.voters) out->mutable_change()->add_voters(node.value());
    for (const auto& [node, incarnation] : change.learners) {
      proto::NewLearner* learner = out->mutable_change()->add_learners();
      learner->set_node(node.value());
      learner->set_incarnation(wire::EncodeId(incarnation));
    }
  }
  services_.send(order.primary, message);
}

// Reading.

void MetaPrimary::Load() {
  if (loading_ || writing_) return;  // Also the first state.
  loading_ = true;
  proto::Request request;
  request.mutable_open_session();
  Submit(std::move(request), [this](const proto::Response& response, bool current) {
    if (!current) return;
    refused_session_ = response.has_error() ? wire::DecodeStatus(response.error()) : Status::Ok();
    // On full disks the map can still be read, and is: an operator asks for it just then.
    const bool reads_anyway = refused_session_.code() == Code::kDiskFull && state_ == nullptr;
    if (!refused_session_.ok() && !reads_anyway) {
      loading_ = false;  // Tried again at the next tick.
      return;
    }
    session_ = SessionId(response.session_opened().session());
    sequence_ = Sequence();
    LoadPage(std::make_shared<StateReader>(), "");
  });
}

void MetaPrimary::LoadPage(std::shared_ptr<StateReader> reader, const std::string& begin) {
  proto::Request request;
  proto::Scan* scan = request.mutable_scan();
  scan->set_shard_key(std::string(kShardKey));
  scan->set_begin(begin);
  scan->set_entries_max(kPageEntries);
  Submit(std::move(request), [this, reader = std::move(reader)](const proto::Response& response,
                                                                bool current) {
    if (!current) return;
    Status status = response.has_error() ? wire::DecodeStatus(response.error()) : Status::Ok();
    const proto::ScanPage& page = response.scan_page();
    for (const proto::Entry& entry : page.entries()) {
      if (entry.key().sort_key() == kClusterKey) fence_ = entry.version();
      if (status.ok()) status = reader->Add(entry.key().sort_key(), entry.value());
    }
    if (!status.ok()) {
      OnLoaded(status);
    } else if (page.more()) {
      LoadPage(reader, page.entries().rbegin()->key().sort_key() + '\0');
    } else {
      OnLoaded(reader->Finish());
    }
  });
}

void MetaPrimary::OnLoaded(Result<std::optional<State>> state) {
  loading_ = false;
  if (!state.ok()) {
    state_.reset();  // One from before may be older than the fence.
    for (Task& task : std::exchange(tasks_, {})) task.answer(NotReady());
    if (state.status().code() == Code::kUnsupported) services_.on_unknown(state.status());
    if (state.status().code() == Code::kCorruption) services_.log_line(state.status().message());
    return;
  }
  if (refused_session_.ok()) in_doubt_ = false;
  if (state->has_value()) {
    TakeOver(**std::move(state));
    return;
  }
  State first;
  first.map = services_.first_map();
  Write(nullptr, std::move(first), std::string(kByItself), {"the cluster is created"},
        [](const Status&) {});
}

void MetaPrimary::TakeOver(State state) {
  if (state_ == nullptr) {
    since_ = services_.control->Now();
    reports_ = Reports(state.map.meta_shard());
  } else {
    for (const ring::NodeInfo& node : state.map.nodes) {
      const ring::NodeInfo* before = state_->map.FindNode(node.id);
      const bool known = before != nullptr && before->incarnation == node.incarnation;
      if (!known) reports_.Expect(node.id, services_.control->Now());
    }
  }
  state_ = std::make_unique<State>(std::move(state));
  for (const auto& [shard, epoch] : state_->map.epochs) reports_.ExpectEpoch(shard, epoch);
  misplaced_.LookAtAll(state_->map, reports_);
  services_.on_map(state_->map);
}

// Changing.

Status MetaPrimary::CheckWritable() const {
  if (!refused_session_.ok()) return Status(refused_session_).set_effect(Effect::kNotApplied);
  // The pages that are still to be read would show the write, and the others would not.
  return loading_ || in_doubt_ ? NotReady() : Status::Ok();
}

void MetaPrimary::Make(const std::string& who, State next, std::vector<std::string> events,
                       const std::function<void(Status)>& done) {
  std::erase(events, "");
  if (next == *state_) return Confirm(done);
  Write(state_.get(), std::move(next), who, events, done);
}

// [member.confirmed]. A read and not a write: it needs no room on the disks.
void MetaPrimary::Confirm(std::function<void(Status)> done) {
  writing_ = true;
  proto::Request request;
  proto::Scan* scan = request.mutable_scan();
  scan->set_shard_key(std::string(kShardKey));
  scan->set_begin(std::string(kClusterKey));
  scan->set_entries_max(1);
  Submit(std::move(request),
         [this, done = std::move(done)](const proto::Response& response, bool current) {
           if (!current) return done(NotReady());
           writing_ = false;
           if (state_ == nullptr) return done(NotReady());  // It was read again, and that failed.
           // Only who still leads is answered. So nobody else has written in this term.
           done(response.has_error() ? wire::DecodeStatus(response.error()) : Status::Ok());
           TakeNext();
         });
}

void MetaPrimary::Write(const State* before, State next, const std::string& who,
                        const std::vector<std::string>& events, std::function<void(Status)> done) {
  if (!refused_session_.ok()) write_at_ = services_.control->Now() + kWritePause;
  if (Status status = CheckWritable(); !status.ok()) return done(std::move(status));
  writing_ = true;
  std::vector<proto::MetaEvent> all_events = happened_;
  for (const std::string& what : events) all_events.push_back(EventOf(who, what));
  std::vector<EntryChange> event_entries;
  for (proto::MetaEvent& event : all_events) {
    std::ranges::move(AddEvent(std::move(event), &next), std::back_inserter(event_entries));
  }
  std::vector<EntryChange> changes = Difference(before, next);
  std::ranges::move(event_entries, std::back_inserter(changes));
  proto::Request request;
  proto::Write* write = request.mutable_write();
  ++sequence_;
  write->set_session(session_.value());
  write->set_sequence(sequence_.value());
  write->set_first_unanswered(sequence_.value());
  for (EntryChange& change : changes) {
    proto::Operation* operation = write->add_operations();
    operation->mutable_key()->set_shard_key(std::string(kShardKey));
    operation->mutable_key()->set_sort_key(std::move(change.sort_key));
    operation->set_kind(change.value ? proto::Operation::PUT : proto::Operation::DELETE);
    if (change.value) operation->set_value(*std::move(change.value));
  }
  proto::Condition* condition = write->mutable_operations(0)->mutable_condition();
  condition->set_kind(before == nullptr ? proto::Condition::IF_ABSENT
                                        : proto::Condition::IF_VERSION);
  condition->set_version(before == nullptr ? 0 : fence_);
  Submit(std::move(request), [this, next = std::move(next), events,
                              happened = std::ssize(happened_), done = std::move(done)](
                                 const proto::Response& response, bool current) mutable {
    if (!current) {
      Status lost = NotReady();
      return done(std::move(lost.set_effect(Effect::kUnknown)));
    }
    writing_ = false;
    const Status status = response.has_error() ? wire::DecodeStatus(response.error()) : Status();
    // What may have been written is not written twice.
    if (status.ok() || status.effect() != Effect::kNotApplied) {
      happened_.erase(happened_.begin(), happened_.begin() + happened);
    }
    if (response.has_error()) {
      OnNotWritten(status);
      return done(status);
    }
    fence_ = response.written().version();
    for (const std::string& what : events) services_.log_line("meta: " + what);
    TakeOver(std::move(next));
    done(Status::Ok());
    TakeNext();
  });
}

void MetaPrimary::OnNotWritten(const Status& status) {
  const bool stands = status.effect() == Effect::kNotApplied &&
                      (status.code() == Code::kDiskFull || status.code() == Code::kOverloaded ||
                       status.code() == Code::kTooLarge);
  if (status.code() == Code::kTooLarge) {
    services_.log_line("meta: a change of the map is not made: " + status.message());
  }
  in_doubt_ = !stands;
  // [node.map-without-room]: the shard could tell nothing newer until there is room.
  const bool is_full = status.code() == Code::kDiskFull;
  if (in_doubt_ && is_full) refused_session_ = status;
  if ((stands || is_full) && state_ != nullptr) {
    write_at_ = services_.control->Now() + kWritePause;
    TakeNext();
    return;
  }
  // Whether it was written, or what else: the shard knows.
  state_.reset();
  for (Task& task : std::exchange(tasks_, {})) task.answer(NotReady());
}

}  // namespace ringfort::meta
