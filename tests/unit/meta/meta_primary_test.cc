// The meta group's primary against its shard, whose answers come late and in any order: also to
// what was asked in an earlier term. One map is read at a time, and what is held in memory is what
// the shard holds.
#include "meta/meta_primary.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "features/features.h"
#include "meta/events.h"
#include "ring/placement.h"
#include "tests/unit/node/fake_outside.h"
#include "wire/id_codec.h"
#include "wire/raft_codec.h"
#include "wire/status_codec.h"

namespace ringfort::meta {
namespace {

using namespace std::chrono_literals;  // NOLINT: tests only
using Body = proto::Request::BodyCase;

/// A MetaPrimary with its shard. What is asked is carried out at once, or not at all; when the
/// answer comes is the test's choice.
class MetaPrimaryTest : public testing::Test {
 protected:
  struct Asked {
    Body kind;
    proto::Response response;
    MetaPrimary::OnReply reply;
  };

  explicit MetaPrimaryTest(std::uint32_t shards = 8) {
    ring::ClusterConfig config;
    config.cluster_name = "test";
    config.shards = shards;
    for (std::uint32_t i = 1; i <= 3; ++i) {
      config.nodes.push_back({NodeId(i), "host-" + std::to_string(i) + ":1", "z", 1});
    }
    first_map_ = ring::FirstMap(config, ClusterId{1, 2});
    MetaOptions options;
    options.knows = FeatureLevel(3);
    meta_ = std::make_unique<MetaPrimary>(
        options,
        MetaPrimary::Services{
            .self = NodeId(1),
            .control = &loop_,
            .wall = &wall_,
            .submit =
                [this](const proto::Request& request, MetaPrimary::OnReply reply) {
                  asked_.push_back({request.body_case(), CarryOut(request), std::move(reply)});
                },
            .send =
                [this](NodeId /*to*/, const proto::PeerMessage& message) {
                  if (message.shard_order().transfer_to() != 0) ++transfers_;
                  if (message.has_meta_heartbeat())
                    told_ = MapVersion(message.meta_heartbeat().map_version());
                },
            .identify =
                [this](const std::string& address,
                       std::function<void(Result<env::PeerIdentity>)> then) {
                  const auto found = listening_.find(address);
                  if (found == listening_.end()) {
                    then(Status(Code::kUnavailable, "it refuses"));
                  } else {
                    then(found->second);
                  }
                },
            .on_map = [this](const ring::ClusterMap& map) { maps_.push_back(map); },
            .record = [this]() -> const proto::BootstrapRecord& { return record_; },
            .first_map = [this] { return first_map_; },
            .log_line = [](const std::string& /*line*/) {},
            .on_unknown = [](const Status& /*status*/) {}});
  }

  // The shard.

  static proto::Response Error(const Status& status) {
    proto::Response response;
    wire::EncodeStatus(status, response.mutable_error());
    return response;
  }
  proto::Response CarryOut(const proto::Request& request) {
    if (!takes_) return Error({Code::kNotPrimary, "no", Effect::kUnknown});
    if (is_full_ && !request.has_scan()) return Error({Code::kDiskFull, "full"});
    proto::Response response;
    if (request.has_open_session()) {
      response.mutable_session_opened()->set_session(++index_);
    } else if (request.has_scan()) {
      proto::ScanPage* page = response.mutable_scan_page();
      for (auto at = entries_.lower_bound(request.scan().begin()); at != entries_.end(); ++at) {
        if (page->entries_size() == kPage) {
          page->set_more(true);
          break;
        }
        proto::Entry* entry = page->add_entries();
        entry->mutable_key()->set_sort_key(at->first);
        entry->set_value(at->second.first);
        entry->set_version(at->second.second);
      }
    } else {
      return Write(request.write());
    }
    return response;
  }
  proto::Response Write(const proto::Write& write) {
    const proto::Operation& fenced = write.operations(0);
    const auto entry = entries_.find(fenced.key().sort_key());
    const std::uint64_t version = entry == entries_.end() ? 0 : entry->second.second;
    if (fenced.condition().version() != version) {
      return Error({Code::kConditionFailed, "another version", Effect::kNotApplied});
    }
    ++index_;
    for (const proto::Operation& operation : write.operations()) {
      if (operation.kind() == proto::Operation::PUT) {
        entries_[operation.key().sort_key()] = {operation.value(), index_};
      } else {
        entries_.erase(operation.key().sort_key());
      }
    }
    proto::Response response;
    response.mutable_written()->set_version(index_);
    return response;
  }
  /// What the shard holds.
  std::optional<State> Stored() const {
    StateReader reader;
    for (const auto& [key, entry] : entries_) EXPECT_TRUE(reader.Add(key, entry.first).ok()) << key;
    auto state = reader.Finish();
    EXPECT_TRUE(state.ok()) << state.status().ToString();
    return state.ok() ? *state : std::nullopt;
  }

  // Answers.

  std::size_t Waiting(Body kind) const {
    return static_cast<std::size_t>(std::ranges::count(asked_, kind, &Asked::kind));
  }
  Asked Take(std::size_t i) {
    Asked asked = std::move(asked_.at(i));
    asked_.erase(asked_.begin() + static_cast<std::ptrdiff_t>(i));
    return asked;
  }
  static void Answer(const Asked& asked) { asked.reply(asked.response); }
  void AnswerAll() {
    while (!asked_.empty()) Answer(Take(0));
  }
  void Weigh(std::uint32_t node, std::uint32_t weight) {
    proto::MetaRequest request;
    request.mutable_change_node()->set_kind(proto::ChangeNode::SET_WEIGHT);
    request.mutable_change_node()->set_node(node);
    request.mutable_change_node()->set_weight(weight);
    meta_->Handle(std::move(request), [this](const Result<proto::MetaReply>& reply) {
      replies_.push_back(reply.ok() ? Status::Ok() : reply.status());
    });
  }
  /// Node 9 joins, from that directory.
  void Join(std::uint64_t directory) {
    proto::MetaRequest request;
    request.mutable_join()->set_node(9);
    request.mutable_join()->set_address("host-9:" + std::to_string(directory));
    request.mutable_join()->set_weight(1);
    request.mutable_join()->set_incarnation(wire::EncodeId(Incarnation{9, directory}));
    meta_->Handle(std::move(request), [this](const Result<proto::MetaReply>& reply) {
      replies_.push_back(reply.ok() ? Status::Ok() : reply.status());
    });
  }
  /// What node 4 is told that says that it is there.
  Status JoinAt(const std::string& address) {
    proto::MetaRequest request;
    proto::JoinCluster* join = request.mutable_join();
    join->set_node(4);
    join->set_incarnation(wire::EncodeId(Incarnation{4, 1}));
    join->set_address(address);
    join->set_weight(1);
    join->set_knows_level(1);
    Status answered(Code::kInternal, "no answer");
    meta_->Handle(std::move(request), [&](const Result<proto::MetaReply>& reply) {
      answered = reply.ok() ? Status::Ok() : reply.status();
    });
    AnswerAll();
    return answered;
  }
  Status TransferMeta(std::uint32_t to) {
    proto::MetaRequest request;
    request.mutable_transfer()->set_shard(first_map_.shards());
    request.mutable_transfer()->set_to(to);
    Status answered;
    meta_->Handle(std::move(request), [&](const Result<proto::MetaReply>& reply) {
      answered = reply.ok() ? Status::Ok() : reply.status();
    });
    return answered;
  }
  /// The node leads the meta group, alone of all that may.
  void Report(std::uint32_t node) { Send(node, LeadsMeta()); }
  [[nodiscard]] proto::NodeReport LeadsMeta() const {
    proto::NodeReport report;
    proto::LedReport* led = report.add_led();
    led->set_shard(first_map_.shards());
    led->set_term(5);
    raft::Members members;
    for (const NodeId voter : first_map_.meta) {
      members.voters.push_back({ReplicaId(voter.value()), voter, Incarnation{1, 1}});
    }
    wire::EncodeMembers(members, led->mutable_members());
    return report;
  }
  void Send(std::uint32_t node, proto::NodeReport report) {
    report.set_term(5);
    report.set_sequence(1);
    meta_->OnReport({NodeId(node), Incarnation{1, 1}, BootNumber(1)}, report);
  }
  void LeadAgain(std::uint64_t term) {
    meta_->OnLeads(std::nullopt);
    meta_->OnLeads(Term(term));
  }
  /// It has read the map on full disks. Now there is room, and the first page is asked for again.
  void BeginToReadAgain() {
    meta_->OnLeads(Term(5));
    AnswerAll();
    is_full_ = true;
    LeadAgain(7);
    loop_.Pass(1s);
    AnswerAll();
    is_full_ = false;
    loop_.Pass(1s);   // This asks for a session again.
    Answer(Take(0));  // It is there.
  }

  /// Several pages for every map.
  static constexpr int kPage = 4;

  /// Who answers at which address.
  std::map<std::string, env::PeerIdentity> listening_;
  node::HandLoop loop_;
  node::StoppedWallClock wall_;
  proto::BootstrapRecord record_;
  ring::ClusterMap first_map_;
  std::map<std::string, std::pair<std::string, std::uint64_t>> entries_;
  std::uint64_t index_ = 0;
  int transfers_ = 0;
  /// By the last heartbeat.
  MapVersion told_;
  bool takes_ = true;
  bool is_full_ = false;
  std::vector<Asked> asked_;
  std::vector<ring::ClusterMap> maps_;
  std::vector<Status> replies_;
  std::unique_ptr<MetaPrimary> meta_;
};

TEST_F(MetaPrimaryTest, AFinalizeThatComesTwiceRaisesOneLevel) {
  meta_->OnLeads(Term(5));
  loop_.Pass(1s);
  AnswerAll();
  for (std::uint32_t node = 1; node <= 3; ++node) {
    proto::NodeReport report;
    report.set_term(5);
    report.set_sequence(1);
    report.set_knows_level(3);
    meta_->OnReport({NodeId(node), Incarnation{1, 1}, BootNumber(1)}, report);
  }
  const auto finalize = [this](std::uint32_t to_level) {
    proto::MetaRequest request;
    request.mutable_finalize_upgrade()->set_to_level(to_level);
    meta_->Handle(std::move(request),
                  [](const Result<proto::MetaReply>& reply) { EXPECT_TRUE(reply.ok()); });
    AnswerAll();
    return Stored()->map.feature_level;
  };
  EXPECT_EQ(finalize(1), FeatureLevel(1));
  EXPECT_EQ(told_, Stored()->map.version) << "the nodes hear of it at once";
  EXPECT_EQ(finalize(1), FeatureLevel(1));
  EXPECT_EQ(finalize(0), FeatureLevel(2)) << "as an older client asks";
}

// The run: the answer to the first write of all comes when its author leads in a later term and
// reads the map; taken for news of that term, it lets a second reading begin. The first is over and
// a change is written, and then the second ends with a map of which one page is older than another:
// it would be taken for the newest.
TEST_F(MetaPrimaryTest, AnAnswerOfAnEarlierTermBeginsNoSecondReading) {
  for (const bool applied : {true, false}) {
    entries_.clear();
    maps_.clear();
    meta_->OnLeads(Term(5));
    loop_.Pass(1s);
    Answer(Take(0));  // The session,
    takes_ = applied;
    Answer(Take(0));  // and the only page.
    takes_ = true;
    ASSERT_EQ(Waiting(Body::kWrite), 1U);
    const Asked late = Take(0);
    LeadAgain(7);
    loop_.Pass(1s);
    ASSERT_EQ(asked_.size(), 1U);
    Answer(late);
    EXPECT_TRUE(maps_.empty());
    loop_.Pass(5s);
    EXPECT_EQ(Waiting(Body::kOpenSession), 1U) << "applied: " << applied;
    AnswerAll();
    ASSERT_TRUE(Stored().has_value());
    ASSERT_EQ(maps_.size(), 1U);
    EXPECT_EQ(maps_[0], first_map_);
    EXPECT_EQ(Stored()->next_event, 2U) << "the cluster is created once";
    meta_->OnLeads(std::nullopt);
  }
}

TEST_F(MetaPrimaryTest, AnAnswerOfAnEarlierTermChangesNothing) {
  meta_->OnLeads(Term(5));
  AnswerAll();
  Weigh(1, 3);
  ASSERT_EQ(Waiting(Body::kWrite), 1U);
  const Asked late = Take(0);
  LeadAgain(7);
  loop_.Pass(1s);
  const std::size_t maps = maps_.size();
  Answer(late);
  ASSERT_EQ(replies_.size(), 1U);
  EXPECT_EQ(replies_[0].effect(), Effect::kUnknown);
  loop_.Pass(5s);
  EXPECT_EQ(Waiting(Body::kOpenSession), 1U);
  EXPECT_EQ(maps_.size(), maps);
  AnswerAll();
  EXPECT_EQ(maps_.back().FindNode(NodeId(1))->weight, 3U) << "read as it was written";
  EXPECT_EQ(maps_.back(), Stored()->map);
}

// [member.confirmed]. The run: another node leads by now and has set the weight to 3. The operator
// sets it back, and reaches the old primary, in whose map it is still 1.
TEST_F(MetaPrimaryTest, ADeposedPrimaryDoesNotSayThatNothingNeedsToChange) {
  meta_->OnLeads(Term(5));
  AnswerAll();
  takes_ = false;
  Weigh(1, 1);
  AnswerAll();
  ASSERT_EQ(replies_.size(), 1U);
  EXPECT_EQ(replies_[0].code(), Code::kNotPrimary);
}

TEST_F(MetaPrimaryTest, AChangeOfNothingWritesNothingAndKeepsItsPlaceInLine) {
  meta_->OnLeads(Term(5));
  AnswerAll();
  const auto before = entries_;
  Weigh(1, 1);
  Weigh(1, 3);
  EXPECT_EQ(entries_, before);
  AnswerAll();
  ASSERT_EQ(replies_.size(), 2U);
  EXPECT_TRUE(replies_[0].ok() && replies_[1].ok());
  EXPECT_EQ(Stored()->map.FindNode(NodeId(1))->weight, 3U);
}

// With the disks of a majority full, a new primary could open no session, and so never answered.
TEST_F(MetaPrimaryTest, OnFullDisksTheMapIsStillReadAndWrittenOnceThereIsRoom) {
  meta_->OnLeads(Term(5));
  AnswerAll();
  const std::size_t maps = maps_.size();
  is_full_ = true;
  LeadAgain(7);
  loop_.Pass(1s);
  AnswerAll();
  ASSERT_EQ(maps_.size(), maps + 1);
  EXPECT_EQ(maps_.back(), maps_.front());
  Weigh(1, 3);
  ASSERT_EQ(replies_.size(), 1U);
  EXPECT_EQ(replies_[0].code(), Code::kDiskFull);
  is_full_ = false;
  loop_.Pass(1s);
  AnswerAll();
  Weigh(1, 3);
  AnswerAll();
  ASSERT_EQ(replies_.size(), 2U);
  EXPECT_TRUE(replies_.back().ok()) << replies_.back().ToString();
  EXPECT_EQ(Stored()->map.FindNode(NodeId(1))->weight, 3U);
}

// [node.map-without-room]. The run: the disks fill up, a node fails, and no event told of that.
TEST_F(MetaPrimaryTest, WhatHappensOnFullDisksIsWrittenOnceThereIsRoom) {
  first_map_.feature_level = features::kTwoEventLists;
  meta_->OnLeads(Term(5));
  AnswerAll();
  for (const bool is_full : {true, false}) {
    is_full_ = is_full;
    for (int second = 0; second < 15; ++second) {
      loop_.Pass(1s);
      AnswerAll();
    }
    const auto is_it = [](const auto& entry) {
      proto::MetaEvent event;
      return IsEvent(entry.first) && event.ParseFromString(entry.second.first) &&
             event.what() == "node 2 does not answer";
    };
    EXPECT_EQ(std::ranges::count_if(entries_, is_it), is_full ? 0 : 1);
  }
}

TEST_F(MetaPrimaryTest, AFirstMapThatWasNotWrittenIsWrittenAgain) {
  meta_->OnLeads(Term(5));
  Answer(Take(0));  // The session. The shard is read, and is empty.
  takes_ = false;
  AnswerAll();
  ASSERT_FALSE(Stored());
  takes_ = true;
  loop_.Pass(1s);
  AnswerAll();
  EXPECT_TRUE(Stored());
}

// [node.map-without-room]
TEST_F(MetaPrimaryTest, AWriteThatIsCommittedOnceThereIsRoomIsSeen) {
  meta_->OnLeads(Term(5));
  AnswerAll();
  const auto before = entries_;
  Weigh(1, 3);
  const auto committed = std::exchange(entries_, before);
  Take(0).reply(Error({Code::kDiskFull, "full", Effect::kUnknown}));
  is_full_ = true;
  loop_.Pass(1s);
  AnswerAll();
  ASSERT_EQ(maps_.back().FindNode(NodeId(1))->weight, 1U);
  Weigh(1, 1);
  ASSERT_EQ(replies_.size(), 2U);
  EXPECT_EQ(replies_[0].effect(), Effect::kUnknown);
  EXPECT_EQ(replies_[1].code(), Code::kDiskFull) << "it has not undone the first";
  EXPECT_EQ(replies_[1].effect(), Effect::kNotApplied);

  is_full_ = false;
  entries_ = committed;
  loop_.Pass(1s);
  Answer(Take(0));  // The session. The first page is read, and the second fails.
  takes_ = false;
  AnswerAll();
  takes_ = true;
  loop_.Pass(1s);
  AnswerAll();
  EXPECT_EQ(maps_.back().FindNode(NodeId(1))->weight, 3U);
  Weigh(1, 1);
  AnswerAll();
  EXPECT_EQ(Stored()->map.FindNode(NodeId(1))->weight, 1U);
}

TEST_F(MetaPrimaryTest, NothingIsWrittenBetweenThePagesOfAMapThatIsReadAgain) {
  BeginToReadAgain();
  Weigh(1, 3);
  AnswerAll();
  EXPECT_EQ(maps_.back(), Stored()->map);
}

TEST_F(MetaPrimaryTest, NothingIsConfirmedOnceTheMapCouldNotBeReadAgain) {
  BeginToReadAgain();
  Weigh(1, 1);
  Weigh(1, 3);
  Take(0).reply(Error({Code::kDeadlineExceeded, "late"}));
  AnswerAll();
  ASSERT_EQ(replies_.size(), 2U);
  for (const Status& reply : replies_) EXPECT_EQ(reply.code(), Code::kUnavailable);
}

// Of what no node has reported so far nobody knows who could lead it.
TEST_F(MetaPrimaryTest, TransfersSpeakOfTheMetaGroupByItsName) {
  meta_->OnLeads(Term(5));
  AnswerAll();
  loop_.Pass(1s);
  AnswerAll();
  EXPECT_EQ(TransferMeta(9).ToString(),
            Status(Code::kConditionFailed,
                   "the meta group is not on node 9, or moves (ringfortctl shard meta shows where "
                   "it is)")
                .ToString());
  EXPECT_EQ(TransferMeta(2).code(), Code::kUnavailable);
  Report(1);
  const Status down = TransferMeta(2);
  EXPECT_EQ(down.code(), Code::kConditionFailed);
  EXPECT_NE(down.message().find("the meta group cannot be led by node 2 now"), std::string::npos);
}

// [liveness.cut-link]: it would not get the role, or lose it again.
TEST_F(MetaPrimaryTest, ATransferToANodeThatHearsLessIsRefused) {
  meta_->OnLeads(Term(5));
  AnswerAll();
  proto::NodeReport of_primary = LeadsMeta();
  proto::FollowerReport* follower = of_primary.mutable_led(0)->add_followers();
  follower->set_node(2);
  follower->set_caught_up(true);
  proto::NodeReport of_follower;
  of_follower.add_unheard_peers(3);
  for (int second = 0; second < 8; ++second) {
    loop_.Pass(1s);
    AnswerAll();
    Send(1, of_primary);
    Send(2, of_follower);
    // At first it may only have been the first to notice that node 3 is dead.
    EXPECT_EQ(TransferMeta(2).code(), second < 5 ? Code::kUnavailable : Code::kConditionFailed);
  }
  EXPECT_EQ(TransferMeta(2).message(),
            "the meta group cannot be led by node 2 now: it hears fewer nodes than node 1 (see "
            "ringfortctl doctor)");
}

class ManyShards : public MetaPrimaryTest, public testing::WithParamInterface<std::pair<int, int>> {
 protected:
  ManyShards() : MetaPrimaryTest(static_cast<std::uint32_t>(GetParam().first)) {}

  /// All nodes are well, and node 1 leads every shard.
  void ReportAll() {
    for (std::uint32_t node = 1; node <= 3; ++node) {
      proto::NodeReport report;
      report.set_term(5);
      report.set_sequence(1);
      report.set_ready(true);
      for (ShardId shard; node == 1 && shard <= first_map_.meta_shard(); ++shard) {
        proto::LedReport* led = report.add_led();
        led->set_shard(shard.value());
        led->set_term(5);
        raft::Members members;
        for (const NodeId voter : first_map_.PlaceOf(shard)) {
          members.voters.push_back({ReplicaId(voter.value()), voter, Incarnation{1, 1}});
          proto::FollowerReport* follower = led->add_followers();
          follower->set_node(voter.value());
          follower->set_caught_up(true);
        }
        wire::EncodeMembers(members, led->mutable_members());
      }
      meta_->OnReport({NodeId(node), Incarnation{1, 1}, BootNumber(1)}, report);
    }
  }
};

// The run: four roles went back in a round, so that a restarted node with 8,192 shards led too few
// for five minutes.
TEST_P(ManyShards, ASmallShareOfTheRolesIsHandedOverInARound) {
  meta_->OnLeads(Term(5));
  for (int round = 0; round < 100 && transfers_ == 0; ++round) {
    AnswerAll();
    ReportAll();
    loop_.Pass(MetaOptions().interval);
  }
  EXPECT_EQ(transfers_, GetParam().second);
}

INSTANTIATE_TEST_SUITE_P(Shards, ManyShards,
                         testing::Values(std::pair(16, 4), std::pair(256, 16),
                                         std::pair(2048, 64)));

// The run: the primary is older than it takes a dead node to be sure, so that of a node which has
// just joined, and has not reported yet, it took another directory in its place. Both ran.
TEST_F(MetaPrimaryTest, WhoHasJustJoinedIsNotDead) {
  meta_->OnLeads(Term(5));
  for (int i = 0; i < 10; ++i) {
    AnswerAll();
    loop_.Pass(1s);
  }
  Join(1);
  Join(2);  // Waits for what the first one writes.
  AnswerAll();
  ASSERT_EQ(replies_.size(), 2U);
  EXPECT_TRUE(replies_[0].ok()) << replies_[0].ToString();
  EXPECT_EQ(replies_[1].code(), Code::kInvalidArgument) << "both run as node 9";
  for (int i = 0; i < 6; ++i) {
    AnswerAll();
    loop_.Pass(1s);
  }
  Join(2);
  AnswerAll();
  ASSERT_EQ(replies_.size(), 3U);
  EXPECT_TRUE(replies_[2].ok()) << "the first was never heard: " << replies_[2].ToString();
}

// The request is read before the tick that would have noticed the suspend.
TEST_F(MetaPrimaryTest, NobodyIsDeadForThatThePrimaryWasSuspended) {
  meta_->OnLeads(Term(5));
  AnswerAll();
  Join(1);
  AnswerAll();
  loop_.Hang(1h);
  Join(2);
  AnswerAll();
  ASSERT_EQ(replies_.size(), 2U);
  EXPECT_TRUE(replies_[0].ok()) << replies_[0].ToString();
  EXPECT_EQ(replies_[1].code(), Code::kInvalidArgument) << "both run as node 9";
}

// The run: a client that is no node says that node 4 is at an address where nobody is, and nobody
// finds node 4 any more.
TEST_F(MetaPrimaryTest, ANodeJoinsOnlyWhereItAnswers) {
  meta_->OnLeads(Term(5));
  AnswerAll();
  loop_.Pass(1s);
  AnswerAll();
  const auto address_of_4 = [this] {
    const ring::NodeInfo* node = maps_.back().FindNode(NodeId(4));
    return node == nullptr ? "" : node->address;
  };
  listening_["right:1"] = {NodeId(4), Incarnation{4, 1}, BootNumber(1)};
  listening_["other:1"] = {NodeId(7), Incarnation{7, 1}, BootNumber(1)};
  listening_["empty:1"] = {NodeId(4), Incarnation{4, 2}, BootNumber(1)};
  EXPECT_TRUE(JoinAt("right:1").ok());
  EXPECT_EQ(address_of_4(), "right:1");
  EXPECT_EQ(JoinAt("dead:1").code(), Code::kUnavailable);
  EXPECT_NE(JoinAt("other:1").message().find("node 7 answers at other:1"), std::string::npos);
  EXPECT_EQ(JoinAt("empty:1").code(), Code::kInvalidArgument);
  EXPECT_EQ(address_of_4(), "right:1");
  listening_["moved:1"] = listening_["right:1"];
  EXPECT_TRUE(JoinAt("moved:1").ok());
  EXPECT_EQ(address_of_4(), "moved:1");
}

class LateAnswers : public MetaPrimaryTest, public testing::WithParamInterface<std::uint64_t> {};

// Terms come and go, operators ask, requests get lost and answers come in any order.
TEST_P(LateAnswers, WhatIsHeldIsWhatIsStored) {
  Random random(GetParam());
  std::uint64_t term = 1;
  for (int i = 0; i < 600; ++i) {
    switch (random.Below(12)) {
      case 0: LeadAgain(++term); break;
      case 1: meta_->OnLeads(std::nullopt); break;
      case 2: meta_->OnLeads(Term(++term)); break;
      case 3:
      case 4:
        Weigh(1 + static_cast<std::uint32_t>(random.Below(3)),
              1 + static_cast<std::uint32_t>(random.Below(4)));
        break;
      case 5: loop_.Pass(300ms); break;
      case 6: takes_ = !random.OneIn(4); break;
      default:
        if (!asked_.empty()) Answer(Take(random.Below(asked_.size())));
    }
    ASSERT_LE(maps_.empty() ? 0 : maps_.back().version.value(),
              entries_.empty() ? 0 : Stored()->map.version.value());
  }
  takes_ = true;
  meta_->OnLeads(Term(++term));
  for (int i = 0; i < 10; ++i) {
    AnswerAll();
    loop_.Pass(6s);
  }
  Weigh(2, 9);
  AnswerAll();
  ASSERT_FALSE(maps_.empty());
  EXPECT_EQ(maps_.back(), Stored()->map) << "seed " << GetParam();
  EXPECT_EQ(maps_.back().FindNode(NodeId(2))->weight, 9U) << "seed " << GetParam();
  // One version, one map.
  std::map<MapVersion, ring::ClusterMap> seen;
  for (const ring::ClusterMap& map : maps_) {
    const auto [before, fresh] = seen.emplace(map.version, map);
    EXPECT_TRUE(fresh || before->second == map) << "seed " << GetParam();
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, LateAnswers, testing::Range<std::uint64_t>(1, 101));

}  // namespace
}  // namespace ringfort::meta
