// The nodes that the client knows, its channels to them, and which of them it trusts to answer.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/ids.h"
#include "base/random.h"
#include "client/channel.h"
#include "client/latency.h"
#include "client/throttle.h"
#include "client/tuning.h"
#include "client/window.h"
#include "env/loop.h"

namespace ringfort::client {

enum class Trust : std::uint8_t {
  kGood,
  kUnreachable,   ///< Connections fail: to ask it costs little, and others come first.
  kUnresponsive,  ///< It takes requests and answers none: to ask it costs a try's whole timeout.
};

/// One node. Others read it; only Nodes changes it, but for what is said to be another's.
struct Node {
  explicit Node(const WindowTuning& tuning) : window(tuning) {}

  std::string address;
  /// Counts the client's nodes, from 0.
  std::size_t number = 0;
  /// From the map; 0 of a seed, which may be any node.
  NodeId id;
  /// As the map says.
  std::string zone;
  Trust trust = Trust::kGood;
  /// Answers so far, errors that the node itself sent included.
  std::uint64_t answers = 0;
  /// Requests without an answer yet.
  std::uint32_t in_flight = 0;
  /// Calls that wait for room on the way to it.
  std::uint32_t waiting = 0;
  /// Why it did not answer when it last did not; names the node. Ok when it never failed.
  Status last_error;
  /// Since when it has not been trusted; kNever while it is.
  MonotonicTime distrusted_since = kNever;

  // Of the engine alone.
  Window window;
  PerFlow<Throttle> throttles;
  Latency latency;
  /// What an answer to a read takes, on average: it travels as well. 0 for writes.
  PerFlow<std::size_t> answer_bytes;

  // Of Nodes alone.
  std::unique_ptr<Channel> channel;
  /// The question whether a distrusted node answers again, and the timer of its next step.
  /// `watched` while either is there.
  bool watched = false;
  Channel::RequestId probe = 0;
  env::TimerId probe_timer = 0;
  std::uint32_t failed_probes = 0;

  /// "node 2 at 10.0.0.1:7101"; the address alone for a mere seed.
  [[nodiscard]] std::string Name() const;
};

/// Distrust is remembered per node until it answers something, so that a frozen node costs one
/// timeout and not one for every request; a probe asks it again and again. Lives on the client's
/// loop.
class Nodes {
 public:
  Nodes(env::Loop& loop, Dialer& dialer, const Tuning& tuning, Random random);
  ~Nodes();
  Nodes(const Nodes&) = delete;
  Nodes& operator=(const Nodes&) = delete;

  /// Whoever answers at that address; made when it is new. The pointer is good for ever.
  Node* Seed(const std::string& address);
  /// The same for the node that the map has there, and for no other.
  Node* At(const std::string& address, NodeId id);
  /// Closes the connections to all other nodes once nothing is in flight on them.
  void Retain(const std::set<Node*>& wanted);

  /// As Channel::Send. When `done` comes, exactly one of Answered, Failed and NotSent is called.
  Channel::RequestId Send(Node* node, wire::RequestView request, Channel::Done done);
  /// As Channel::received_bytes; 0 where there is none.
  [[nodiscard]] static std::uint64_t ReceivedFrom(const Node& node) {
    return node.channel == nullptr ? 0 : node.channel->received_bytes();
  }
  /// As Channel::Cancel.
  bool Cancel(Node* node, Channel::RequestId request);

  /// The node itself answered.
  void Answered(Node* node);
  /// A request never left, for a reason that says nothing of the node.
  void NotSent(Node* node) { --node->in_flight; }
  /// A request failed on the way.
  void Failed(Node* node, const Status& why);
  /// The node answered, and the answer is no good.
  void Misled(Node* node, const Status& why) { node->last_error = why; }
  /// A request had no answer for a try's timeout, and neither had any sent after it.
  void Unresponsive(Node* node, const Status& why);
  /// A request was given up too early to say whether the node is silent: find out.
  void Doubt(Node* node);
  /// The same, unless it answers something within half of the shortest try.
  void DoubtSoon(Node* node);

 private:
  using ByAddress = std::map<std::string, std::unique_ptr<Node>>;

  Node* Find(const std::string& address, ByAddress* among);
  void SendProbe(Node* node);
  void OnProbeAnswered(Node* node, const Result<proto::Response>& answer);
  void OnProbeQuiet(Node* node);
  void Distrust(Node* node, Trust trust);
  /// Sets last_error, unless the node is still dialed: why the dial before has failed says more.
  static void NoteSilence(Node* node, const Status& why);
  void StopWatching(Node* node);
  void ProbeIn(Node* node, Duration wait);

  env::Loop& loop_;
  Dialer& dialer_;
  const Tuning& tuning_;
  Random random_;
  proto::Request probe_request_;
  ByAddress seeds_;
  ByAddress nodes_;
};

}  // namespace ringfort::client
