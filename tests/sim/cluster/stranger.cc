#include "tests/sim/cluster/stranger.h"

#include <utility>

#include "sim/loops.h"
#include "tests/sim/cluster/simulated_client.h"

namespace ringfort::sim {

using namespace std::chrono_literals;  // NOLINT: durations

namespace {

// Sessions are opened early, and their writes are few: a guess below these finds one soon, where
// ids can be guessed.
constexpr std::uint64_t kGuessedIdMax = 50;
constexpr std::uint64_t kGuessedSequenceMax = 200;

}  // namespace

Stranger::Stranger(Events* events, std::vector<std::unique_ptr<SimulatedNode>>* nodes,
                   std::uint32_t shards, Complain complain, Random random)
    : events_(events),
      nodes_(nodes),
      complain_(std::move(complain)),
      random_(random),
      sessions_(shards) {
  for (std::uint32_t shard = 0; shard < shards; ++shard) {
    keys_.push_back(KeyOfShard("stranger-", shard, shards, 0));
  }
}

void Stranger::Start() {
  events_->After(Between(random_, 10ms, 200ms), nullptr, "stranger", [this] {
    if (stopped_) return;
    Act();
    Start();
  });
}

void Stranger::Act() {
  const auto shard = static_cast<std::uint32_t>(random_.Below(sessions_.size()));
  if (sessions_[shard].id == 0) return OpenSession(shard);
  if (random_.OneIn(2)) return Guess(shard);
  WriteTwice(shard);
}

void Stranger::OpenSession(std::uint32_t shard) {
  proto::Request request;
  request.mutable_open_session();
  Ask(shard, std::move(request), [this, shard](const proto::Response& response) {
    sessions_[shard] = {response.session_opened().session(), 0};
  });
}

void Stranger::Guess(std::uint32_t shard) {
  const Session guessed{1 + random_.Below(kGuessedIdMax), 1 + random_.Below(kGuessedSequenceMax)};
  Write(shard, guessed, "guessed", [this, guessed](const proto::Response& response) {
    if (!response.has_written()) return;
    complain_("sessions", "a write was taken under session " + std::to_string(guessed.id) +
                              ", which was guessed");
  });
}

// The second is another write, so the answer to the first is none to it.
void Stranger::WriteTwice(std::uint32_t shard) {
  Session& own = sessions_[shard];
  ++own.sequence;
  Write(shard, own, "first", [this, shard, own](const proto::Response& response) {
    if (response.error().code() == static_cast<std::uint32_t>(Code::kSessionExpired)) {
      sessions_[shard] = {};
    }
    if (!response.has_written()) return;
    const std::uint64_t version = response.written().version();
    Write(shard, own, "second", [this, version](const proto::Response& again) {
      if (!again.has_written()) return;
      complain_("sessions", "a write was answered with the outcome of another, version " +
                                std::to_string(version));
    });
  });
}

void Stranger::Write(std::uint32_t shard, Session session, const std::string& value,
                     OnAnswer on_answer) {
  proto::Request request;
  proto::Write* write = request.mutable_write();
  write->set_session(session.id);
  write->set_sequence(session.sequence);
  write->set_first_unanswered(session.sequence);
  proto::Operation* put = write->add_operations();
  put->mutable_key()->set_shard_key(keys_[shard]);
  put->set_value(value);
  Ask(shard, std::move(request), std::move(on_answer));
}

void Stranger::Ask(std::uint32_t shard, proto::Request request, OnAnswer on_answer) {
  SimulatedNode* node = (*nodes_)[random_.Below(nodes_->size())].get();
  if (!node->running()) return;
  request.set_shard(shard);
  request.set_timeout_ms(1000);
  events_->At(events_->now(), node->process(), "handle",
              [node, request = std::move(request), on_answer = std::move(on_answer)]() mutable {
                std::vector<node::Incoming> batch(1);
                batch[0].request = std::move(request);
                batch[0].reply = std::move(on_answer);
                node->node().Handle(std::move(batch));
              });
}

}  // namespace ringfort::sim
