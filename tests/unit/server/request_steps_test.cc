// Where the time of requests goes: what is counted, what is said of slow ones, and what a collector
// of traces is sent.
#include "server/request_steps.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include <chrono>
#include <string>
#include <vector>

#include "net/clocks.h"
#include "server/request_traces.h"

namespace ringfort::server {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;

MonotonicTime At(int ms) {
  return MonotonicTime(std::chrono::hours(1) + milliseconds(ms));
}

class RequestStepsTest : public testing::Test {
 protected:
  std::vector<std::string> said_;
  RequestSteps steps_{milliseconds(100),
                      [this](const std::string& line) { said_.push_back(line); }};
};

TEST_F(RequestStepsTest, ACommittedWriteThatIsLateSaysWhatItWaitsFor) {
  for (const MonotonicTime logged : {At(30), kNever}) {
    steps_.OnWrite(ShardId(7),
                   {.proposed = At(0), .logged = logged, .committed = At(2), .ended = At(500)});
  }
  EXPECT_THAT(said_, testing::Each(testing::HasSubstr("was not done within")));
  EXPECT_THAT(
      said_,
      ElementsAre(
          testing::EndsWith("2.0 ms for a majority's, and 470.0 ms in which it was not applied"),
          testing::EndsWith("this node's log never had it, 2.0 ms for a majority's")));
}

TEST_F(RequestStepsTest, ASlowWriteSaysWhereItWas) {
  replica::WriteTimes times{.arrived = At(0),
                            .proposed = At(2),
                            .logged = At(120),
                            .committed = At(122),
                            .ended = At(123),
                            .is_applied = true};
  steps_.OnWrite(ShardId(7), times);
  times.ended = At(99);
  times.committed = At(98);
  steps_.OnWrite(ShardId(7), times);
  times.committed = times.logged = kNever;
  times.is_applied = false;
  times.ended = At(5000);
  steps_.OnWrite(ShardId(7), times);
  EXPECT_THAT(
      said_,
      ElementsAre("shard 7: a write took 123.0 ms: 2.0 ms in the queue, then 118.0 ms for "
                  "this node's log, 120.0 ms for a majority's, and 1.0 ms to apply it",
                  "shard 7: a write was not done within 5000.0 ms: 2.0 ms in the queue, then "
                  "this node's log never had it, and no majority has said that it has it"));
  EXPECT_EQ(steps_.slow_requests(), 2U);
  const std::vector<monitor::StepFigures> figures = steps_.Read();
  EXPECT_EQ(figures[0].name, "queue");
  EXPECT_EQ(figures[0].durations.count(), 3U);
  EXPECT_EQ(figures[2].name, "replicate");
  EXPECT_EQ(figures[2].durations.count(), 2U);
}

TEST_F(RequestStepsTest, ReadsAreToldApartByTheirWay) {
  steps_.OnRead(ShardId(1), {.arrived = At(0), .began = At(0), .ended = At(0)});
  steps_.OnRead(ShardId(1), {.arrived = At(0),
                             .began = At(150),
                             .ended = At(250),
                             .way = replica::ReadWay::kReadIndex,
                             .from_disk = true});
  for (const auto& step : steps_.Read()) {
    const bool was_taken = step.name == "lease" || step.name == "readindex, disk";
    EXPECT_EQ(step.durations.count(), was_taken ? 1U : 0U) << step.name;
  }
  EXPECT_THAT(said_, ElementsAre("shard 1: a read took 250.0 ms: 150.0 ms to hear of a majority, "
                                 "100.0 ms to read from disk"));
}

TEST(RequestTracesTest, TellWhoAskedWhereTheTimeWent) {
  const net::SystemWallClock wall;
  RequestTraces traces({.node = NodeId(3), .wall = &wall});
  proto::Request request;
  request.set_shard(5);
  EXPECT_EQ(traces.Begin(request, "write", At(0)), nullptr) << "nobody asked";
  request.mutable_trace()->set_sampled(true);
  request.mutable_trace()->set_trace_id(std::string(16, 't'));
  EXPECT_EQ(traces.Begin(request, "write", At(0)), nullptr) << "no whole context";
  request.mutable_trace()->set_parent_id(std::string(8, 's'));
  const auto traced = traces.Begin(request, "write", At(0));
  ASSERT_NE(traced, nullptr);
  traced->times.write = {
      .arrived = At(0), .proposed = At(1), .logged = At(4), .committed = At(5), .ended = At(6)};
  traced->times.followers = {{NodeId(1), At(5)}};
  std::vector<std::string> steps;
  for (const proto::TraceStep& step : traces.End(*traced, At(7), proto::Response())) {
    steps.push_back(step.what() + " " + std::to_string(step.node()) + " " +
                    std::to_string(step.begin_ns() / 1'000'000) + " " +
                    std::to_string(step.took_ns() / 1'000'000));
  }
  EXPECT_THAT(steps, ElementsAre("queue 3 0 1", "log 3 1 3", "replicate 1 1 4", "apply 3 5 1",
                                 "answer 3 6 1"));
}

TEST(RequestTracesTest, WhatIsDeniedDoesNotPushOutTheTracesOfOthers) {
  const net::SystemWallClock wall;
  TraceExporter exporter({.collector = *net::ParseHttpUrl("http://127.0.0.1:1", "/v1/traces"),
                          .node = NodeId(3),
                          .cluster = [] { return "test"; },
                          .say = [](const std::string&) {}});
  const RequestTraces traces({.node = NodeId(3), .exporter = &exporter, .wall = &wall});
  TracedRequest traced;
  traced.arrived = At(0);
  proto::Response response;
  const auto flood = [&](Code code) {
    response.mutable_error()->set_code(static_cast<std::uint32_t>(code));
    for (std::size_t i = 0; i < TraceExporter::kWaitingMax; ++i)
      traces.End(traced, At(1), response);
    return exporter.dropped();
  };
  EXPECT_EQ(flood(Code::kPermissionDenied), 0U);
  EXPECT_GT(flood(Code::kNotPrimary), 0U);
}

TEST(RequestTracesTest, AShareOfTheOthersIsDrawnButNotTooMany) {
  RequestTraces all({.node = NodeId(1), .share = 1});
  RequestTraces some({.node = NodeId(1), .share = 0.1});
  std::uint32_t of_all = 0;
  std::uint32_t of_some = 0;
  for (int i = 0; i < 500; ++i) {
    if (all.Begin({}, "get", At(1)) != nullptr) ++of_all;
    if (some.Begin({}, "get", At(1)) != nullptr) ++of_some;
  }
  EXPECT_EQ(of_all, RequestTraces::kDrawnMax);
  EXPECT_TRUE(all.PassOver(At(1))) << "the others keep the short way of gets and puts";
  EXPECT_GT(of_some, 5U);
  EXPECT_LT(of_some, 99U);
  EXPECT_NE(all.Begin({}, "get", At(1001)), nullptr) << "another second";
}

// As OpenTelemetry's examples of OTLP/JSON have it: ids in hexadecimal, times as text.
TEST(TraceExporterTest, SpeaksOtlp) {
  Span span{.trace_id = std::string(16, '\x01'),
            .id = std::string(8, '\x02'),
            .parent_id = std::string(8, '\x03'),
            .name = "write",
            .is_server = true,
            .begin = std::chrono::system_clock::time_point(milliseconds(1)),
            .end = std::chrono::system_clock::time_point(milliseconds(2)),
            .attributes = {{"ringfort.shard", "7"}},
            .error = "Overloaded"};
  const auto json = nlohmann::json::parse(OtlpText({span}, NodeId(3), "shop"));
  const auto& resource = json["resourceSpans"][0];
  EXPECT_EQ(resource["resource"]["attributes"][0]["value"]["stringValue"], "ringfortd");
  const auto& sent = resource["scopeSpans"][0]["spans"][0];
  EXPECT_EQ(sent["traceId"], "01010101010101010101010101010101");
  EXPECT_EQ(sent["parentSpanId"], "0303030303030303");
  EXPECT_EQ(sent["kind"], 2);
  EXPECT_EQ(sent["startTimeUnixNano"], "1000000");
  EXPECT_EQ(sent["attributes"][0]["key"], "ringfort.shard");
  EXPECT_EQ(sent["status"]["code"], 2);
}

}  // namespace
}  // namespace ringfort::server
