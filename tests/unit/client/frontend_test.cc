// The data API: arguments, many keys at once, pages, bounded memory and the end of the client.
#include "client/frontend.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <set>
#include <stop_token>

#include "ringfort/limits.h"
#include "tests/unit/client/client_fixture.h"

namespace ringfort::client {
namespace {

using testing::HasSubstr;

class FrontendTest : public ClientFixture {
 protected:
  Handle<std::vector<Result<Found>>> MultiGet(const std::vector<Key>& keys) {
    auto handle = std::make_shared<Awaited<std::vector<Result<Found>>>>();
    frontend_->MultiGet(keys, {}, Into(handle));
    return handle;
  }
  Result<ScanPage> Scan(const std::string& shard_key, const ScanRange& range,
                        const ScanOptions& options = {}) {
    auto handle = std::make_shared<Awaited<Result<ScanPage>>>();
    frontend_->Scan(shard_key, range, options, Into(handle));
    return Wait(handle);
  }
  Result<ScanAllPage> ScanAll(const std::string& resume, const ScanOptions& options = {}) {
    auto handle = std::make_shared<Awaited<Result<ScanAllPage>>>();
    frontend_->ScanAll(resume, options, Into(handle));
    return Wait(handle);
  }
};

TEST_F(FrontendTest, PutGetDelete) {
  Result<Version> first = Wait(Put({"k", "s"}, "v"));
  ASSERT_TRUE(first.ok());
  Result<Found> found = Wait(Get({"k", "s"}));
  ASSERT_TRUE(found.ok());
  EXPECT_EQ(found->value, "v");
  EXPECT_EQ(found->version, *first);
  EXPECT_EQ(Wait(Get("k")).status().code(), Code::kNotFound);

  EXPECT_EQ(Wait(Put({"k", "s"}, "w", {.if_version = *first + 1})).status().code(),
            Code::kConditionFailed);
  EXPECT_TRUE(Wait(Put({"k", "s"}, "w", {.if_version = *first})).ok());
  auto erased = std::make_shared<Awaited<Result<Version>>>();
  frontend_->Delete({"k", "s"}, {}, Into(erased));
  EXPECT_TRUE(Wait(erased).ok());
  EXPECT_EQ(Wait(Get({"k", "s"})).status().code(), Code::kNotFound);
}

TEST_F(FrontendTest, WhatIsOverALimitIsRefusedBeforeAnythingIsSent) {
  struct Case {
    Handle<Result<Version>> put;
    Code code;
    std::string what;
  };
  const std::vector<Case> cases = {
      {Put("", "v"), Code::kInvalidArgument, "shard key is empty"},
      {Put(std::string(1025, 'k'), "v"), Code::kTooLarge,
       "shard key has 1025 bytes; the limit is 1024"},
      {Put({"k", std::string(7169, 's')}, "v"), Code::kTooLarge,
       "sort key has 7169 bytes; the limit is 7168"},
      {Put("k", std::string(limits::kValueMax + 1, 'v')), Code::kTooLarge,
       "value has 8388609 bytes; the limit is 8388608"},
      {Put("k", "v", {.if_absent = true, .if_version = 1}), Code::kInvalidArgument, "exclude"},
      {Put("k", "v", {.timeout = -1ms}), Code::kInvalidArgument, "timeout"},
      {Put("k", "v", {.timeout = 25h}), Code::kInvalidArgument, "timeout"},
      {Put("k", "v", {.timeout = Timeout::max()}), Code::kInvalidArgument, "timeout"},
  };
  for (const Case& each : cases) {
    ASSERT_TRUE(each.put->value.has_value()) << "answered at once";
    EXPECT_EQ(each.put->value->status().code(), each.code);
    EXPECT_THAT(each.put->value->status().message(), HasSubstr(each.what));
    EXPECT_EQ(each.put->value->status().effect(), Effect::kNotApplied);
  }
  loop_.RunFor(1s);
  EXPECT_TRUE(cluster_.arrivals.empty());
  EXPECT_TRUE(Wait(Put({std::string(1024, 'k'), std::string(7168, 's')}, "v")).ok());
}

TEST_F(FrontendTest, ReadsOfAGreatestAgeGoToAnyReplica) {
  const Key key = KeyIn(0);
  ASSERT_TRUE(Wait(Put(key, "v")).ok());
  cluster_.arrivals.clear();
  std::set<std::uint32_t> asked_first;
  for (int i = 0; i < 40; ++i) {
    cluster_.arrivals.clear();
    EXPECT_TRUE(Wait(Get(key, {.max_age = 100ms})).ok());
    const auto& [node, at, request] = cluster_.arrivals.front();
    EXPECT_EQ(request.get().consistency(), proto::Get::BOUNDED);
    EXPECT_EQ(request.get().max_age_ms(), 100U);
    asked_first.insert(node);
  }
  EXPECT_EQ(asked_first.size(), 3U);
  EXPECT_EQ(Wait(Get(key, {.max_age = 0ms})).status().code(), Code::kInvalidArgument);
  EXPECT_EQ(
      Wait(Get(key, {.consistency = Consistency::kAnyReplica, .max_age = 1ms})).status().code(),
      Code::kInvalidArgument);
  EXPECT_EQ(Scan("k", {}, {.max_age = 25h}).status().code(), Code::kInvalidArgument);
}

TEST_F(FrontendTest, AWriteThatMayHappenTwiceNeedsNoSession) {
  const Key key = KeyIn(1);
  const auto loose = Put(key, "v", {.at_least_once = true});
  Await(loose);
  EXPECT_EQ(cluster_.CountArrivals([](const FakeCluster::Arrival& arrival) {
    return arrival.request.has_open_session();
  }),
            0U);
  EXPECT_EQ(cluster_.arrivals.front().request.write().session(), 0U);
  EXPECT_TRUE(Wait(Put(key, "v")).ok());
  EXPECT_GT(cluster_.arrivals.back().request.write().session(), 0U);
}

TEST_F(FrontendTest, ARangeIsDeletedByItsBounds) {
  proto::Operation asked;
  cluster_.answer = [&](std::uint32_t,
                        const proto::Request& request) -> std::optional<proto::Response> {
    if (!request.has_write()) return std::nullopt;
    asked = request.write().operations(0);
    proto::Response response;
    response.mutable_written()->set_version(7);
    return response;
  };
  const auto deleted = [this](const ScanRange& range) {
    auto handle = std::make_shared<Awaited<Result<Version>>>();
    frontend_->DeleteRange("k", range, {}, Into(handle));
    return Wait(handle);
  };
  EXPECT_EQ(deleted({.begin = "order/5", .prefix = "order/"}).value(), 7U);
  EXPECT_EQ(asked.kind(), proto::Operation::DELETE_RANGE);
  EXPECT_EQ(asked.key().sort_key(), "order/5");
  EXPECT_EQ(asked.end(), "order0");
  EXPECT_TRUE(deleted({}).ok());
  EXPECT_FALSE(asked.has_end());
  EXPECT_EQ(deleted({.begin = "b", .end = "a"}).status().code(), Code::kInvalidArgument);
  EXPECT_EQ(deleted({.prefix = std::string(7169, 'p')}).status().code(), Code::kTooLarge);
}

TEST_F(FrontendTest, ACallEndsWhenItsCallerStopsIt) {
  const Key key = KeyIn(0);
  ASSERT_TRUE(Wait(Put(key, "v")).ok());
  for (std::uint32_t node = 1; node <= 3; ++node) cluster_.Freeze(node);
  std::stop_source source;
  const auto get = Get(key, {.stop = source.get_token()});
  const auto put = Put(key, "w", {.stop = source.get_token()});
  const auto other = Put(key, "x");
  loop_.RunFor(50ms);
  EXPECT_FALSE(get->value.has_value() || put->value.has_value());
  source.request_stop();
  loop_.RunFor(1ms);
  ASSERT_TRUE(get->value.has_value() && put->value.has_value());
  EXPECT_EQ(get->value->status().code(), Code::kCancelled);
  EXPECT_EQ(put->value->status().code(), Code::kCancelled);
  EXPECT_EQ(put->value->status().effect(), Effect::kUnknown) << "it has left";
  EXPECT_FALSE(other->value.has_value());
  // A stop that was requested before, and one that comes too late.
  const auto late = Put(key, "y", {.stop = source.get_token()});
  loop_.RunFor(1ms);
  ASSERT_TRUE(late->value.has_value());
  EXPECT_EQ(late->value->status().code(), Code::kCancelled);
  EXPECT_EQ(late->value->status().effect(), Effect::kNotApplied) << "it was never sent";
  for (std::uint32_t node = 1; node <= 3; ++node) cluster_.Thaw(node);
  std::stop_source unused;
  EXPECT_TRUE(Wait(Get(key, {.stop = unused.get_token()})).ok());
  unused.request_stop();
  loop_.RunFor(1ms);
}

TEST_F(FrontendTest, ManyKeysAreAskedForShardByShardAndAnsweredInOrder) {
  std::vector<Key> keys;
  for (int i = 0; i < 40; ++i) keys.emplace_back(KeyIn(static_cast<std::uint32_t>(i % 4), i));
  for (int i = 0; i < 40; i += 2) {
    ASSERT_TRUE(Wait(Put(keys[static_cast<std::size_t>(i)], std::to_string(i))).ok());
  }
  keys.emplace_back("");
  cluster_.arrivals.clear();
  const auto results = Wait(MultiGet(keys));
  ASSERT_EQ(results.size(), 41u);
  for (std::size_t i = 0; i < 40; ++i) {
    if (i % 2 == 0) {
      ASSERT_TRUE(results[i].ok());
      EXPECT_EQ(results[i].value().value, std::to_string(i));
    } else {
      EXPECT_EQ(results[i].status().code(), Code::kNotFound);
    }
  }
  EXPECT_EQ(results[40].status().code(), Code::kInvalidArgument);
  EXPECT_EQ(cluster_.arrivals.size(), 4u) << "one request for each shard";
  EXPECT_TRUE(Wait(MultiGet({})).empty());
}

TEST_F(FrontendTest, ManyLargeValuesAreFetchedInSmallerLots) {
  cluster_.answer = [](std::uint32_t,
                       const proto::Request& request) -> std::optional<proto::Response> {
    if (request.get().keys_size() <= 3) return std::nullopt;
    return FakeCluster::Error(Code::kTooLarge, "the answer is over the limit", Effect::kNotApplied);
  };
  std::vector<Key> keys;
  for (int i = 0; i < 600; ++i) keys.emplace_back(KeyIn(0), std::to_string(i));
  const auto asked = MultiGet(keys);
  frontend_->TakeNoMore();  // The halves are no new calls.
  const auto results = Wait(asked);
  ASSERT_EQ(results.size(), 600u);
  for (const Result<Found>& result : results) EXPECT_EQ(result.status().code(), Code::kNotFound);
}

TEST_F(FrontendTest, AnIncrementWhoseAnswerLacksItsCounterMayHaveHappened) {
  cluster_.answer = [](std::uint32_t, const proto::Request& request) {
    std::optional<proto::Response> response;
    if (request.has_write()) response.emplace().mutable_written()->set_version(7);
    return response;
  };
  auto counted = std::make_shared<Awaited<Result<std::int64_t>>>();
  frontend_->Increment({"user:17", "orders"}, 1, {}, Into(counted));
  EXPECT_EQ(Wait(counted).status().effect(), Effect::kUnknown);
}

TEST_F(FrontendTest, ABatchIsOneWriteAndSaysWhatItsCountersAre) {
  const auto write = [this](const Batch& batch) {
    auto handle = std::make_shared<Awaited<Result<BatchResult>>>();
    frontend_->Write(batch, {}, Into(handle));
    return Wait(handle);
  };
  Batch order("user:17");
  order.Put("order/1", "tea").Increment("orders", 2, {.initial = 40}).Delete("cart");
  const Result<BatchResult> written = write(order);
  ASSERT_TRUE(written.ok()) << written.status().ToString();
  EXPECT_EQ(written->counters, std::vector<std::int64_t>({42}));
  EXPECT_EQ(Wait(Get({"user:17", "order/1"}))->version, written->version);
  EXPECT_EQ(Wait(Get({"user:17", "orders"}))->value, "42");
  auto counted = std::make_shared<Awaited<Result<std::int64_t>>>();
  frontend_->Increment({"user:17", "orders"}, -2, {}, Into(counted));
  EXPECT_EQ(Wait(counted).value(), 40);

  const auto refusal = [&](const Batch& batch) { return write(batch).status().ToString(); };
  EXPECT_THAT(refusal(Batch("a")), HasSubstr("InvalidArgument: the batch is empty"));
  EXPECT_THAT(refusal(Batch("").Delete("a")), HasSubstr("shard key is empty"));
  EXPECT_THAT(refusal(Batch("a").Delete("a").Check("b", {})),
              HasSubstr("change 2 of the batch: checks nothing"));
  EXPECT_THAT(refusal(Batch("a").DeleteRange({.begin = "b", .end = "b"})),
              HasSubstr("can hold no key"));
  EXPECT_THAT(refusal(Batch("a")
                          .Put("", std::string(limits::kBatchMax - 100, 'v'))
                          .DeleteRange({.prefix = std::string(50, 'p')})),
              HasSubstr("the batch has 8388610 bytes"));
  EXPECT_THAT(refusal(Batch("a").Put("b", "", {.if_absent = true, .if_present = true})),
              HasSubstr("exclude each other"));
  EXPECT_THAT(refusal(Batch("a").Increment("b", 1, {.floor = 2, .ceiling = 1})),
              HasSubstr("a floor above its ceiling"));
  EXPECT_THAT(
      refusal(Batch("a").Put("b", std::string(5 << 20, 'x')).Put("c", std::string(5 << 20, 'x'))),
      HasSubstr("TooLarge: the batch has 10485764 bytes; the limit is 8388608"));
  Batch counts("a");
  for (std::size_t i = 0; i <= limits::kBatchIncrementsMax; ++i) counts.Increment("n", 1);
  EXPECT_THAT(refusal(counts), HasSubstr("has 65 increments; the limit is 64"));
}

TEST_F(FrontendTest, ManyPutsOfAShardAreOneWrite) {
  std::vector<Entry> entries;
  for (int i = 0; i < 400; ++i) {
    entries.push_back({KeyIn(static_cast<std::uint32_t>(i % 4), i), std::to_string(i)});
  }
  entries.push_back({"", "v"});
  for (const bool old_level : {false, true}) {
    cluster_.one_operation_a_write = old_level;
    cluster_.arrivals.clear();
    auto handle = std::make_shared<Awaited<std::vector<Result<Version>>>>();
    frontend_->PutMany(entries, {}, Into(handle));
    const std::vector<Result<Version>> results = Wait(handle);
    ASSERT_EQ(results.size(), entries.size());
    for (std::size_t i = 0; i + 1 < results.size(); ++i) EXPECT_TRUE(results[i].ok()) << i;
    EXPECT_EQ(results.back().status().code(), Code::kInvalidArgument);
    EXPECT_EQ(cluster_.arrivals.size() < 20, !old_level) << cluster_.arrivals.size();
  }
  EXPECT_EQ(Wait(Get(entries[399].key))->value, "399");
  auto erased = std::make_shared<Awaited<std::vector<Result<Version>>>>();
  frontend_->DeleteMany({entries[0].key, entries[399].key}, {}, Into(erased));
  EXPECT_TRUE(Wait(erased)[1].ok());
  EXPECT_EQ(Wait(Get(entries[399].key)).status().code(), Code::kNotFound);
}

TEST_F(FrontendTest, AForbiddenKeyAmongManyFailsAlone) {
  cluster_.answer = [](std::uint32_t,
                       const proto::Request& request) -> std::optional<proto::Response> {
    if (!request.SerializeAsString().contains("forbidden")) return std::nullopt;
    return FakeCluster::Error(Code::kPermissionDenied, "not that key", Effect::kNotApplied);
  };
  std::vector<Key> keys;
  std::vector<Entry> entries;
  for (const char* name : {"a", "b", "forbidden", "c", "d"})
    entries.push_back({keys.emplace_back(KeyIn(0), name), "v"});
  auto put = std::make_shared<Awaited<std::vector<Result<Version>>>>();
  frontend_->PutMany(entries, {}, Into(put));
  const auto written = Wait(put);
  const auto found = Wait(MultiGet(keys));
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const Code expected = i == 2 ? Code::kPermissionDenied : Code::kOk;
    EXPECT_EQ(written[i].status().code(), expected) << i;
    EXPECT_EQ(found[i].status().code(), expected) << i;
  }
  std::uint64_t failed = 0;
  for (const CallFigures& figures : engine_.meter().Read()) failed += figures.failed;
  EXPECT_EQ(failed, 2U) << "what was asked again in parts has not failed";
}

TEST_F(FrontendTest, AScanGoesPageByPageInBothDirections) {
  std::vector<std::string> expected;
  for (int i = 10; i < 45; ++i) {
    ASSERT_TRUE(Wait(Put({"k", "p" + std::to_string(i)}, "v")).ok());
    expected.push_back("p" + std::to_string(i));
  }
  ASSERT_TRUE(Wait(Put({"k", "q"}, "outside the prefix")).ok());
  for (bool reverse : {false, true}) {
    std::vector<std::string> seen;
    std::optional<ScanRange> rest = ScanRange{.prefix = "p", .reverse = reverse};
    int pages = 0;
    while (rest) {
      Result<ScanPage> page = Scan("k", *rest, {.limit = 10});
      ASSERT_TRUE(page.ok());
      for (const ScanEntry& entry : page->entries) {
        EXPECT_EQ(entry.key.shard_key, "k");
        seen.push_back(entry.key.sort_key);
      }
      rest = page->rest;
      ++pages;
    }
    EXPECT_EQ(pages, 4);
    if (reverse) std::reverse(seen.begin(), seen.end());
    EXPECT_EQ(seen, expected);
  }
}

TEST_F(FrontendTest, AnEmptyRangeIsAnsweredWithoutAsking) {
  Result<ScanPage> page = Scan("k", {.begin = "z", .end = "a"});
  ASSERT_TRUE(page.ok());
  EXPECT_TRUE(page->entries.empty());
  EXPECT_FALSE(page->rest.has_value());
  EXPECT_TRUE(cluster_.arrivals.empty());
}

TEST_F(FrontendTest, TheWholeStoreIsScannedAndResumed) {
  std::set<std::pair<std::string, std::string>> expected;
  for (int i = 0; i < 50; ++i) {
    const Key key("key " + std::to_string(i), std::string("sort\0\xff", 6) + std::to_string(i));
    ASSERT_TRUE(Wait(Put(key, "v")).ok());
    expected.emplace(key.shard_key, key.sort_key);
  }
  std::set<std::pair<std::string, std::string>> seen;
  std::string resume;
  while (true) {
    Result<ScanAllPage> page = ScanAll(resume, {.limit = 7});
    ASSERT_TRUE(page.ok()) << page.status().ToString();
    for (const ScanEntry& entry : page->entries) {
      EXPECT_TRUE(seen.emplace(entry.key.shard_key, entry.key.sort_key).second) << "seen twice";
    }
    if (!page->more) break;
    resume = page->resume;
    EXPECT_EQ(resume.find(' '), std::string::npos);
  }
  EXPECT_EQ(seen, expected);
  EXPECT_EQ(ScanAll("nonsense").status().code(), Code::kInvalidArgument);
}

TEST_F(FrontendTest, MoreThanMayBePendingIsRefusedAtOnce) {
  MakeFrontend(std::size_t{1} << 20);
  cluster_.Freeze(1);
  std::vector<Handle<Result<Version>>> puts;
  for (int i = 0; i < 4; ++i) puts.push_back(Put("k", std::string(300'000, 'v'), {.timeout = 1s}));
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(puts[static_cast<std::size_t>(i)]->value.has_value());
  ASSERT_TRUE(puts[3]->value.has_value());
  EXPECT_EQ(puts[3]->value->status().code(), Code::kOverloaded);
  EXPECT_THAT(puts[3]->value->status().message(), HasSubstr("pending_bytes_max"));
  for (const auto& put : puts) Await(put);
  cluster_.Thaw(1);
  // What had its answer counts no more.
  for (int i = 0; i < 10; ++i) {
    EXPECT_TRUE(Wait(Put("k", std::string(900'000, 'v'))).ok());
    EXPECT_TRUE(Wait(MultiGet({"k"}))[0].ok());
  }
  EXPECT_EQ(Wait(Put("k", std::string(2 << 20, 'v'))).status().code(), Code::kTooLarge)
      << "who is told to try again would do so for ever";
}

TEST_F(FrontendTest, TheEndOfTheClientEndsItsCallsTruthfully) {
  ASSERT_TRUE(Wait(Put(KeyIn(0), "v")).ok());
  cluster_.Freeze(1);
  const auto sent = Put(KeyIn(0), "w");
  loop_.RunFor(1ms);
  const auto waiting = Put(KeyIn(1), "w");  // For its session.
  loop_.RunFor(1ms);
  const auto handed_over = Put(KeyIn(0), "x");
  const auto get = Get(KeyIn(0));
  const auto many = MultiGet({KeyIn(0), KeyIn(1)});
  frontend_->Close();
  const auto after = Put(KeyIn(0), "y");
  ASSERT_TRUE(sent->value.has_value());
  EXPECT_EQ(sent->value->status().code(), Code::kCancelled);
  EXPECT_EQ(sent->value->status().effect(), Effect::kUnknown);
  for (const auto& put : {waiting, handed_over, after}) {
    ASSERT_TRUE(put->value.has_value());
    EXPECT_EQ(put->value->status().code(), Code::kCancelled);
    EXPECT_EQ(put->value->status().effect(), Effect::kNotApplied);
  }
  ASSERT_TRUE(get->value.has_value());
  EXPECT_EQ(get->value->status().code(), Code::kCancelled);
  ASSERT_TRUE(many->value.has_value());
  EXPECT_EQ((*many->value)[1].status().code(), Code::kCancelled);
  loop_.RunFor(1min);
}

}  // namespace
}  // namespace ringfort::client
