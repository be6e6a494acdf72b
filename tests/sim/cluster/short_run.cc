// The run that fuzzers take: without faults, and so short that there are dozens a second.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "sim/client_wire.h"
#include "tests/sim/cluster/world.h"

namespace ringfort::sim {

using namespace std::chrono_literals;  // NOLINT: durations

namespace {

// A message has arrived before the next is said, and heartbeats follow the last.
constexpr Duration kBetweenMessages = 3ms;
constexpr Duration kAfterMessages = 200ms;
constexpr std::uint32_t kTimeoutMsMax = 1000;

}  // namespace

Outcome World::Hear(const std::vector<std::string>& messages, Speaker speaker) {
  const MonotonicTime began = events_.now();
  for (const auto& node : nodes_) node->Start();
  events_.RunUntil(began + 5s, [this] { return nodes_.front()->node().map() != nullptr; });
  for (const auto& client : clients_) client->Start();
  const bool connected = events_.RunUntil(began + 5s, [this] {
    return std::ranges::all_of(clients_, [](const auto& client) { return client->connected(); });
  });
  RF_CHECK(connected) << "the cluster does not come up";
  for (const auto& client : clients_) client->Stop();  // They call only when told.
  ProveEveryShard();
  for (const std::string& message : messages) {
    SimulatedClient& client = *clients_.front();
    client.Call(Operation::Kind::kPut, client.RegisterKey(0, 0));
    if (speaker == Speaker::kClient) {
      AskAll(message);
    } else {
      hostile_->SayToAll(message, speaker == Speaker::kTamedPeers);
    }
    events_.RunUntil(events_.now() + kBetweenMessages);
  }
  events_.RunUntil(events_.now() + kAfterMessages);
  if (!events_.RunUntil(events_.now() + 10s, [this] { return unanswered_ == 0; })) {
    Complain("every request is answered", std::to_string(unanswered_) + " are not");
  }
  ProveEveryShard();
  AwaitEqualReplicas();
  return End(began, events_.step());
}

void World::AskAll(const std::string& bytes) {
  proto::Request request;
  if (!request.ParseFromString(bytes)) return;
  request.set_timeout_ms(std::clamp(request.timeout_ms(), 1U, kTimeoutMsMax));
  for (const auto& node : nodes_) {
    if (!node->running()) continue;
    ++unanswered_;
    node::Incoming incoming;
    incoming.request = request;
    incoming.reply = [this, answered = std::make_shared<bool>()](const proto::Response& response) {
      RF_CHECK(!std::exchange(*answered, true)) << "a request is answered twice";
      --unanswered_;
      outcome_.requests_taken += response.meta().has_plan();
    };
    HandAsPortDoes(&node->node(), std::move(incoming));
  }
}

}  // namespace ringfort::sim
