// A cluster in a network that is not trusted: who may come in, and what he may do there.
#include <gmock/gmock.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include "ringfort/admin.h"
#include "ringfort/disk.pb.h"
#include "tests/integration/local_cluster.h"
#include "tests/integration/stored_map.h"
#include "tests/unit/net/loopback.h"
#include "tls/authority.h"
#include "tls/files.h"
#include "wal/identity_file.h"

namespace ringfort::integration {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::AllOf;
using testing::Contains;
using testing::Field;
using testing::Ge;
using testing::HasSubstr;

bool HasEvent(Client* client, const std::string& words) {
  const auto happened = client->Events({.list = EventList::kCluster});
  return happened.ok() && std::ranges::any_of(*happened, [&words](const EventView& event) {
           return event.what.contains(words);
         });
}

class TrustTest : public testing::Test {
 protected:
  TrustTest() {
    EXPECT_TRUE(tls::MakeAuthority(certs_, "test", std::chrono::hours(24)).ok());
    EXPECT_TRUE(tls::MakeTokenKey(certs_, "issuer").ok());
    for (std::uint32_t node = 1; node <= 3; ++node) {
      const std::string dir = Make(auth::Role::kNode, std::to_string(node));
      std::filesystem::copy(certs_ + "/" + tls::kTokenKeysDir, dir + "/" + tls::kTokenKeysDir);
    }
  }

  std::string Make(auth::Role role, const std::string& name) {
    const Status made = tls::MakeCertificate(certs_, certs_ + "/" + name,
                                             {.role = role, .name = name}, std::chrono::hours(24));
    EXPECT_TRUE(made.ok()) << made.ToString();
    return certs_ + "/" + name;
  }
  std::vector<std::string> TlsOf(std::uint32_t node) const {
    return {"--tls=" + certs_ + "/" + std::to_string(node)};
  }
  void StartWithTls() {
    for (std::uint32_t node = 1; node <= 3; ++node) cluster_.Start(node, TlsOf(node));
  }
  ClientOptions OptionsOf(const std::string& tls) const {
    return {.seeds = {cluster_.address(1), cluster_.address(2), cluster_.address(3)},
            .timeout = seconds(10),
            .tls = tls};
  }
  /// Once the cluster serves.
  Client Connect(const std::string& tls) {
    Result<Client> client = Status(Code::kUnavailable, "");
    EXPECT_TRUE(Eventually(seconds(20), [&] {
      client = Client::Connect(OptionsOf(tls));
      return client.ok();
    })) << client.status().ToString();
    return *std::move(client);
  }
  /// The whole answer to dave, who has a token of that role. `what`: "GET /metrics".
  std::string AskPage(std::uint16_t port, auth::Role role, const std::string& what,
                      const std::string& body = "") const {
    const auto until = std::chrono::system_clock::now() + std::chrono::hours(1);
    const auto token =
        tls::MintTokenBy(certs_ + "/issuer.key",
                         {.cluster = "test", .role = role, .name = "dave", .good_until = until});
    net::RawSocket socket(port);
    socket.Write(what + " HTTP/1.1\r\nAuthorization: Bearer " + *token +
                 "\r\nX-Ringfort: 1\r\nContent-Length: " + std::to_string(body.size()) +
                 "\r\nConnection: close\r\n\r\n" + body);
    return socket.ReadToEnd();
  }

  const ScratchDir dir_;
  const std::string certs_ = dir_.path() / "certs";
  LocalCluster cluster_{3, 4};
};

// The nodes look whether they reach it, while it does not know yet what its cluster is called.
TEST_F(TrustTest, ANodeJoins) {
  StartWithTls();
  Client carol = Connect(Make(auth::Role::kOperator, "carol"));
  cluster_.AddFlags({"--tls=" + Make(auth::Role::kNode, "4")});
  cluster_.StartJoining(4);
  EXPECT_TRUE(Eventually(seconds(30), [&] {
    const auto state = carol.ClusterState();
    return state.ok() && state->nodes.size() == 4 && state->nodes.back().replicas > 0;
  })) << cluster_.Output(4);
}

// The page asks the cluster with the node's own rights.
TEST_F(TrustTest, ThePageShowsEventsOnlyToWhoMayAskForThem) {
  const std::uint16_t port = FreePort();
  cluster_.Start(1, {TlsOf(1)[0], "--http_listen=127.0.0.1:" + std::to_string(port)});
  for (const std::uint32_t node : {2U, 3U}) cluster_.Start(node, TlsOf(node));
  Client carol = Connect(Make(auth::Role::kOperator, "carol"));
  ASSERT_TRUE(carol.Rebalance(RebalanceAction::kPause).ok());
  const auto page_of = [&](auth::Role role) { return AskPage(port, role, "GET /status.json"); };
  ASSERT_TRUE(Eventually(seconds(20), [&] {
    return page_of(auth::Role::kOperator).find("carol") != std::string::npos;
  }));
  EXPECT_THAT(page_of(auth::Role::kMetrics),
              AllOf(HasSubstr("\"shards\""), testing::Not(HasSubstr("carol"))));
}

TEST_F(TrustTest, EverybodyMayDoWhatHisCertificateSays) {
  StartWithTls();
  Client ada = Connect(Make(auth::Role::kReadWrite, "ada"));
  ASSERT_TRUE(ada.Put("key", "value").ok());
  Client bob = Connect(Make(auth::Role::kReadOnly, "bob"));
  EXPECT_EQ(bob.Get("key")->value, "value");
  const Status denied = bob.Put("key", "other").status();
  EXPECT_EQ(denied.code(), Code::kPermissionDenied);
  EXPECT_THAT(denied.message(), HasSubstr("bob is readonly"));
  EXPECT_EQ(ada.NodeStatus(1).status().code(), Code::kPermissionDenied);
  EXPECT_EQ(ada.Rebalance(RebalanceAction::kPause).status().code(), Code::kPermissionDenied);
  Client carol = Connect(Make(auth::Role::kOperator, "carol"));
  const auto status = carol.NodeStatus(1);
  ASSERT_TRUE(status.ok());
  EXPECT_THAT(status->counters, Contains(AllOf(Field(&CounterView::name, "requests_denied"),
                                               Field(&CounterView::value, Ge(1U)))));
  EXPECT_TRUE(cluster_.Says(1, "refused a client's request: ")) << cluster_.Output(1);
  EXPECT_TRUE(carol.Rebalance(RebalanceAction::kPause).ok());
  const auto events = carol.Events({.list = EventList::kOperators});
  ASSERT_TRUE(events.ok());
  EXPECT_EQ(events->back().who, "carol") << "by the certificate, not by what the client says";
  EXPECT_TRUE(Eventually(seconds(10), [&] {
    static_cast<void>(bob.Put("key", "other"));
    return HasEvent(&carol, "for want of a proof or a right: ");
  }));
  const auto name_of = [&](const std::string& dir, RebalanceAction action) {
    ClientOptions options = OptionsOf(dir);
    options.who = "carol";
    EXPECT_TRUE(Client::Connect(options).value().Rebalance(action).ok());
    return carol.Events({.list = EventList::kOperators}).value().back().who;
  };
  EXPECT_EQ(name_of(Make(auth::Role::kNode, "9"), RebalanceAction::kResume), "node 9 for carol");
  EXPECT_EQ(name_of(Make(auth::Role::kOperator, "ringfort"), RebalanceAction::kPause),
            "ringfort (a caller)")
      << "nobody passes for the cluster itself";

  ClientOptions plain = OptionsOf("");
  plain.timeout = seconds(2);
  const Status refused = Client::Connect(plain).status();
  EXPECT_THAT(refused.ToString(), HasSubstr("come with TLS"));
}

TEST_F(TrustTest, TheConfigNamesTheFirstOperator) {
  std::ofstream(cluster_.config_file(), std::ios::app) << "operators: \"ada\"\n";
  StartWithTls();
  Client ada = Connect(Make(auth::Role::kGuest, "ada"));
  Client bob = Connect(Make(auth::Role::kGuest, "bob"));
  EXPECT_TRUE(ada.ChangeAccess({.kind = AccessChange::Kind::kOnlyGranted}).ok());
  EXPECT_EQ(bob.NodeStatus(1).status().code(), Code::kPermissionDenied);

  std::ofstream(cluster_.config_file(), std::ios::app) << "operators: \"bob\"\n";
  for (std::uint32_t node = 1; node <= 3; ++node) cluster_.Kill(node);
  StartWithTls();
  EXPECT_TRUE(Eventually(seconds(20), [&] { return ada.Rebalance(RebalanceAction::kPause).ok(); }));
  EXPECT_EQ(bob.Put("key", "value").status().code(), Code::kPermissionDenied);
  EXPECT_TRUE(cluster_.Says(1, "operators: \"bob\" does not count")) << cluster_.Output(1);
}

TEST_F(TrustTest, AClientHasNoMoreConnectionsThanItMay) {
  cluster_.AddFlags({"--client_connections=1"});
  StartWithTls();
  const std::string carol = Make(auth::Role::kOperator, "carol");
  const std::string ada = Make(auth::Role::kMetrics, "ada");
  std::vector<Client> clients;
  for (const std::string& who : {carol, carol, Make(auth::Role::kMetrics, "bob"), ada}) {
    clients.push_back(Connect(who));
    for (std::uint32_t node = 1; node <= 3; ++node) {
      EXPECT_TRUE(Eventually(seconds(10), [&] { return clients.back().NodeStatus(node).ok(); }))
          << who;
    }
  }
  ClientOptions again = OptionsOf(ada);
  again.timeout = seconds(1);
  EXPECT_THAT(Client::Connect(again).status().ToString(), HasSubstr("--client_connections"));
  clients.pop_back();
  Connect(ada);
}

// On every node, and on the connections that are open.
TEST_F(TrustTest, WhatIsGrantedHoldsWithinASecond) {
  StartWithTls();
  Client ada = Connect(Make(auth::Role::kReadWrite, "ada"));
  Client carol = Connect(Make(auth::Role::kOperator, "carol"));
  ASSERT_TRUE(ada.Put("cart/1", "value").ok());
  const auto may_put = [&ada](const std::string& key) {
    const Status status = ada.Put(key, "value").status();
    EXPECT_TRUE(status.ok() || status.code() == Code::kPermissionDenied) << status.ToString();
    return status.ok();
  };
  // Keys of every shard, so of every node.
  const auto may_put_anywhere = [&may_put](const std::string& prefix) {
    int count = 0;
    for (int i = 0; i < 20; ++i) count += may_put(prefix + std::to_string(i)) ? 1 : 0;
    return count;
  };
  using Kind = AccessChange::Kind;
  ASSERT_TRUE(carol
                  .ChangeAccess(
                      {.kind = Kind::kGrant, .name = "ada", .role = "readwrite", .prefix = "cart/"})
                  .ok());
  EXPECT_TRUE(Eventually(seconds(1), [&] { return may_put_anywhere("bill/") == 0; }));
  EXPECT_EQ(may_put_anywhere("cart/"), 20);

  EXPECT_EQ(carol.ChangeAccess({.kind = Kind::kOnlyGranted}).status().code(),
            Code::kConditionFailed);
  ASSERT_TRUE(carol.ChangeAccess({.kind = Kind::kGrant, .name = "carol", .role = "operator"}).ok());
  ASSERT_TRUE(carol.ChangeAccess({.kind = Kind::kRevoke, .name = "ada"}).ok());
  ASSERT_TRUE(carol.ChangeAccess({.kind = Kind::kOnlyGranted}).ok());
  EXPECT_TRUE(Eventually(seconds(1), [&] { return may_put_anywhere("cart/") == 0; }));
  EXPECT_EQ(carol.ChangeAccess({.kind = Kind::kRevoke, .name = "carol"}).status().code(),
            Code::kConditionFailed);

  for (std::uint32_t node = 1; node <= 3; ++node) cluster_.Kill(node);
  StartWithTls();
  Client dora = Connect(Make(auth::Role::kOperator, "dora"));
  // The meta group may have to elect first: the nodes store a map within a second.
  EXPECT_TRUE(Eventually(seconds(10), [&] {
    return dora.Get("cart/1").status().code() == Code::kPermissionDenied;
  })) << "kept over a restart";
  const auto access = Connect(certs_ + "/carol").Access();
  ASSERT_TRUE(access.ok()) << access.status().ToString();
  EXPECT_TRUE(access->only_granted);
  ASSERT_EQ(access->grantees.size(), 1U);
  EXPECT_EQ(access->grantees[0].name, "carol");
}

TEST_F(TrustTest, TheOnlyOperatorDoesNotLockHisGroupOut) {
  StartWithTls();
  Connect(Make(auth::Role::kReadOnly, "ada"));
  ClientOptions options = OptionsOf(certs_ + "/ada");
  options.token = [this] {
    return tls::MintTokenBy(certs_ + "/issuer.key",
                            {.cluster = "test",
                             .role = auth::Role::kOperator,
                             .name = "carol",
                             .groups = {"@ops"},
                             .good_until = std::chrono::system_clock::now() + seconds(600)})
        .value();
  };
  Client carol = Client::Connect(options).value();
  AccessChange change{.kind = AccessChange::Kind::kGrant, .name = "@ops", .role = "readonly"};
  EXPECT_EQ(carol.ChangeAccess(change).status().code(), Code::kConditionFailed);
  change.name = "@billing";
  EXPECT_TRUE(carol.ChangeAccess(change).ok());
}

// Also on the connections that are open.
TEST_F(TrustTest, ARevokedCertificateIsShutOut) {
  StartWithTls();
  const std::string bobs = Make(auth::Role::kReadWrite, "bob");
  Client ada = Connect(Make(auth::Role::kReadWrite, "ada"));
  Client bob = Connect(bobs);
  ASSERT_TRUE(ada.Put("key", "value").ok());
  ASSERT_TRUE(bob.Get("key").ok());
  ASSERT_TRUE(tls::Revoke(certs_, bobs).ok());
  EXPECT_FALSE(tls::Revoke(bobs, bobs).ok()) << "it is no authority";
  for (std::uint32_t node = 1; node <= 3; ++node) {
    std::filesystem::copy(certs_ + "/" + tls::kRevokedFile,
                          certs_ + "/" + std::to_string(node) + "/" + tls::kRevokedFile);
  }
  EXPECT_TRUE(
      Eventually(seconds(20), [&] { return !bob.Get("key", {.timeout = seconds(1)}).ok(); }));
  // Each node looks at its files in its own time.
  EXPECT_TRUE(Eventually(seconds(20), [&] {
    std::string said;
    for (std::uint32_t node = 1; node <= 3; ++node) {
      const std::string own = cluster_.Output(node);
      if (!own.contains("count from now on")) return false;
      said += own;
    }
    return said.contains("is not taken any more");
  }));
  EXPECT_EQ(ada.Get("key")->value, "value");
  EXPECT_EQ(Client::Connect(OptionsOf(bobs)).status().code(), Code::kUnauthenticated);
}

TEST_F(TrustTest, ANodeWithAWrongCertificateIsOneNodeLess) {
  StartWithTls();
  const std::string ada = Make(auth::Role::kReadWrite, "ada");
  Client client = Connect(ada);
  Client carol = Connect(Make(auth::Role::kOperator, "carol"));
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.CaughtUp(carol); }));
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(client.Put(std::to_string(i), "before").ok());
  const std::string other = dir_.path() / "other";
  ASSERT_TRUE(tls::MakeAuthority(other, "test", std::chrono::hours(24)).ok());
  ASSERT_TRUE(tls::MakeCertificate(other, other + "/1", {.role = auth::Role::kNode, .name = "1"},
                                   std::chrono::hours(24))
                  .ok());
  cluster_.Kill(1);
  cluster_.Start(1, {"--tls=" + other + "/1"});
  ASSERT_TRUE(Eventually(seconds(20), [&] {
    return Client::Connect({.seeds = {cluster_.address(1)}, .tls = ada}).status().code() ==
           Code::kUnauthenticated;
  }));
  for (int i = 0; i < 20; ++i) {
    const Status put = client.Put(std::to_string(i), "after").status();
    EXPECT_TRUE(put.ok()) << put.ToString();
    EXPECT_TRUE(Client::Connect(OptionsOf(ada)).ok());
  }
}

TEST_F(TrustTest, ATokenOpensOnlyItsOwnKeys) {
  StartWithTls();
  Client ada = Connect(Make(auth::Role::kOperator, "ada"));
  // The token has no time for the first elections.
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.CaughtUp(ada); }));
  const std::string dir = Make(auth::Role::kReadOnly, "nobody");
  for (const char* file : {tls::kCertificateFile, tls::kKeyFile}) {
    std::filesystem::remove(dir + "/" + file);
  }
  const auto token = tls::MintTokenBy(
      certs_ + "/issuer.key", {.cluster = "test",
                               .role = auth::Role::kReadWrite,
                               .name = "user-7",
                               .prefix = "user:7/",
                               .good_until = std::chrono::system_clock::now() + seconds(3)});
  ASSERT_TRUE(token.ok()) << token.status().ToString();
  std::atomic<bool> renewed{false};
  ClientOptions options = OptionsOf(dir);
  options.token = [&] {
    if (!renewed) return *token;
    return tls::MintTokenBy(certs_ + "/issuer.key",
                            {.cluster = "test",
                             .role = auth::Role::kReadOnly,
                             .name = "user-7",
                             .good_until = std::chrono::system_clock::now() + seconds(60)})
        .value();
  };
  Result<Client> client = Client::Connect(options);
  ASSERT_TRUE(client.ok()) << client.status().ToString();
  EXPECT_TRUE(client->Put({"user:7/cart", "tea"}, "2").ok());
  Batch other("user:8/cart");
  other.Put("tea", "2");
  EXPECT_EQ(client->Write(other).status().code(), Code::kPermissionDenied);
  EXPECT_EQ(client->Get("user:7").status().code(), Code::kPermissionDenied);
  EXPECT_EQ(client->ScanAll().status().code(), Code::kPermissionDenied);
  EXPECT_EQ(client->Increment("user:8/cart").status().code(), Code::kPermissionDenied);

  std::this_thread::sleep_for(seconds(3));
  EXPECT_EQ(client->Get("user:7/cart").status().code(), Code::kUnauthenticated);
  renewed = true;
  EXPECT_TRUE(Eventually(seconds(10), [&] {
    return client->Put("user:7/cart", "").status().code() == Code::kPermissionDenied &&
           client->Get({"user:8/cart", "tea"}).status().code() == Code::kNotFound;
  })) << "the connection lives on, with another token";
  EXPECT_TRUE(Eventually(seconds(10), [&] {
    const std::string said = cluster_.Output(1) + cluster_.Output(2) + cluster_.Output(3);
    return said.contains("readonly/user-7, minted with the key 'issuer'");
  }));
  Client auditor = Connect(Make(auth::Role::kOperator, "auditor"));
  EXPECT_TRUE(Eventually(
      seconds(10), [&] { return HasEvent(&auditor, "user-7, minted with the key 'issuer'"); }));
}

TEST_F(TrustTest, ATokenThatCameBeforeItsKeyIsShownAgain) {
  StartWithTls();
  const std::string dir = Make(auth::Role::kReadWrite, "ada");
  ASSERT_TRUE(Connect(dir).Put("key", "value").ok());
  for (const char* file : {tls::kCertificateFile, tls::kKeyFile})
    std::filesystem::remove(dir + "/" + file);
  ASSERT_TRUE(tls::MakeTokenKey(certs_, "next").ok());
  const auto mint = [this](const std::string& key, seconds life) {
    return tls::MintTokenBy(certs_ + "/" + key,
                            {.cluster = "test",
                             .role = auth::Role::kReadOnly,
                             .name = "bob",
                             .good_until = std::chrono::system_clock::now() + life})
        .value();
  };
  std::atomic<bool> renewed{false};
  ClientOptions options = OptionsOf(dir);
  // The first outlasts the 5 s after which a client asks for another.
  options.token = [&renewed, first = mint("issuer.key", seconds(7)),
                   second = mint("next.key", seconds(600))] { return renewed ? second : first; };
  Client bob = Client::Connect(options).value();
  ASSERT_TRUE(bob.Get("key").ok());
  renewed = true;
  ASSERT_TRUE(Eventually(seconds(20), [&] { return !bob.Get("key").ok(); }));
  for (std::uint32_t node = 1; node <= 3; ++node) {
    std::filesystem::copy(
        certs_ + "/" + tls::kTokenKeysDir,
        certs_ + "/" + std::to_string(node) + "/" + tls::kTokenKeysDir,
        std::filesystem::copy_options::recursive | std::filesystem::copy_options::skip_existing);
    ::kill(cluster_.pid(node), SIGHUP);
  }
  EXPECT_TRUE(Eventually(seconds(10), [&] { return bob.Get("key").ok(); }));
}

// Node by node: first each takes both, then each takes only who proves himself.
TEST_F(TrustTest, ARunningClusterGetsTlsWithoutAFailedCall) {
  cluster_.StartAll();
  Client watcher = cluster_.Connect(seconds(20));
  ASSERT_TRUE(Eventually(seconds(20), [&] { return cluster_.Serves(watcher); }));
  std::atomic<bool> stop{false};
  std::atomic<std::int64_t> done{0};
  const auto count = [&](Client* client, const char* counter) {
    while (!stop) {
      const auto counted = client->Increment(counter, 1, {.timeout = seconds(20)});
      ASSERT_TRUE(counted.ok()) << counted.status().ToString();
      ++done;
      std::this_thread::sleep_for(milliseconds(2));
    }
  };
  const auto restart = [&](std::initializer_list<std::uint32_t> nodes,
                           const std::vector<std::string>& more, const std::string& tls) {
    for (const std::uint32_t node : nodes) {
      ASSERT_EQ(cluster_.Stop(node), 0);
      std::vector<std::string> flags = TlsOf(node);
      flags.insert(flags.end(), more.begin(), more.end());
      cluster_.Start(node, flags);
      ASSERT_TRUE(Eventually(seconds(40),
                             [&] {
                               const auto client = Client::Connect(OptionsOf(tls));
                               return client.ok() &&
                                      cluster_.CaughtUp(const_cast<Client&>(*client));
                             }))
          << "node " << node << ": " << cluster_.Output(node);
    }
  };
  {
    std::thread plain([&] { count(&watcher, "plain"); });
    restart({1, 2, 3}, {"--plain_clients", "--unproved_peers"}, "");
    stop = true;
    plain.join();
  }
  const std::string operators = Make(auth::Role::kOperator, "ada");
  Client with_tls = Connect(operators);
  stop = false;
  std::thread encrypted([&] { count(&with_tls, "encrypted"); });
  restart({3, 2, 1}, {}, operators);  // Both others dial node 3 plainly by now.
  stop = true;
  encrypted.join();
  EXPECT_GT(done, 100);
  EXPECT_FALSE(watcher.Get("plain", {.timeout = seconds(2)}).ok());
}

TEST_F(TrustTest, NewCertificatesCountWithoutARestart) {
  StartWithTls();
  const std::string ada = Make(auth::Role::kReadWrite, "ada");
  Client client = Connect(ada);
  ASSERT_TRUE(client.Put("key", "value").ok());
  // Of another authority, as when the old one is given up: first all believe in both.
  const std::string next = dir_.path() / "next";
  ASSERT_TRUE(tls::MakeAuthority(next, "test", std::chrono::hours(24)).ok());
  const auto read = [](const std::string& path) { return tls::ReadFile(path).value(); };
  const std::string both = read(certs_ + "/ca.crt") + read(next + "/ca.crt");
  const auto replace = [](const std::string& path, const std::string& text, bool secret) {
    ASSERT_TRUE(tls::WriteNewFile(path + ".new", text, secret).ok());
    std::filesystem::rename(path + ".new", path);
  };
  for (const char* node : {"1", "2", "3"}) {
    replace(certs_ + "/" + node + "/ca.crt", both, false);
  }
  const std::string bob = next + "/bob";
  ASSERT_TRUE(tls::MakeCertificate(next, bob, {.role = auth::Role::kReadOnly, .name = "bob"},
                                   std::chrono::hours(24))
                  .ok());
  replace(bob + "/ca.crt", both, false);
  // Each node looks at its files in its own time.
  const auto await_every_node = [&] {
    for (std::uint32_t node = 1; node <= 3; ++node) {
      EXPECT_TRUE(Eventually(seconds(20), [&] {
        return Client::Connect({.seeds = {cluster_.address(node)}, .tls = bob}).ok();
      })) << cluster_.Output(node);
    }
  };
  await_every_node();
  Client other = Connect(bob);
  EXPECT_EQ(other.Get("key")->value, "value");
  EXPECT_TRUE(client.Put("key", "value").ok()) << "who is there stays";

  // Then each node gets a key and a certificate of the new one, while calls go on.
  replace(ada + "/ca.crt", both, false);
  const std::jthread load([&client](const std::stop_token& stop) {
    for (int i = 0; !stop.stop_requested(); ++i) {
      const Status status = client.Increment(std::to_string(i % 20)).status();
      ASSERT_TRUE(status.ok()) << status.ToString();
    }
  });
  for (std::uint32_t node = 1; node <= 3; ++node) {
    const std::filesystem::path name = std::to_string(node);
    ASSERT_TRUE(tls::MakeCertificate(next, next / name, {.role = auth::Role::kNode, .name = name},
                                     std::chrono::hours(24))
                    .ok());
    for (const char* file : {tls::kKeyFile, tls::kCertificateFile}) {
      std::filesystem::rename(next / name / file, certs_ / name / file);
      ::kill(cluster_.pid(node), SIGHUP);  // Also while the two do not fit.
    }
  }
  replace(bob + "/ca.crt", read(next + "/ca.crt"), false);
  await_every_node();
}

/// The flag for a new secret of that byte.
std::vector<std::string> NewSecret(const std::string& dir, char byte) {
  const std::string file = dir + "/" + byte;
  EXPECT_TRUE(tls::WriteNewFile(file, std::string(32, byte), true).ok());
  return {"--cluster_secret=" + file};
}

TEST_F(TrustTest, ANodeWithoutTheSecretIsNotTakenIn) {
  const auto right = NewSecret(certs_, 'r');
  for (std::uint32_t node = 1; node <= 3; ++node) cluster_.Start(node, right);
  Client client = Connect("");
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.CaughtUp(client); }));
  const auto nodes = [&] {
    const auto state = client.ClusterState();
    return state.ok() ? state->nodes.size() : 0;
  };
  cluster_.StartJoining(4);
  EXPECT_EQ(cluster_.AwaitEnd(4, seconds(30)), 1);
  EXPECT_TRUE(cluster_.Says(4, "it has no secret, and the cluster has one"));
  cluster_.Start(4, NewSecret(certs_, 'w'));
  EXPECT_EQ(cluster_.AwaitEnd(4, seconds(30)), 1);
  EXPECT_TRUE(cluster_.Says(4, "it has another secret than the cluster"));
  EXPECT_EQ(nodes(), 3);
  cluster_.Start(4, right);
  EXPECT_TRUE(Eventually(seconds(30), [&] { return nodes() == 4; })) << cluster_.Output(4);
}

TEST_F(TrustTest, ANodeWithAnotherSecretStaysOutsideAndIsToldOf) {
  const auto right = NewSecret(certs_, 'r');
  for (std::uint32_t node = 1; node <= 3; ++node) cluster_.Start(node, right);
  Client client = Connect("");
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.CaughtUp(client); }));
  cluster_.Kill(3);
  cluster_.Start(3, NewSecret(certs_, 'w'));
  EXPECT_TRUE(client.Put("key", "value").ok());
  EXPECT_TRUE(Eventually(seconds(30), [&] {
    const auto events = client.Events({.list = EventList::kCluster});
    return events.ok() && std::ranges::any_of(*events, [](const EventView& event) {
             return event.what.ends_with("did not prove who it is");
           });
  }));
  EXPECT_FALSE(cluster_.CaughtUp(client));
}

TEST_F(TrustTest, WhoIsNoOperatorAnyMoreHasLimits) {
  cluster_.AddFlags({"--client_mb_per_s=1"});
  StartWithTls();
  Client ada = Connect(Make(auth::Role::kOperator, "ada"));
  Client carol = Connect(Make(auth::Role::kOperator, "carol"));
  ASSERT_TRUE(ada.Put("key", std::string(4 << 20, 'v')).ok());
  const auto is_limited = [&] {
    static_cast<void>(ada.Get("key", {.timeout = seconds(1)}));
    return std::ranges::any_of(std::array{1U, 2U, 3U}, [&](std::uint32_t node) {
      return testing::Value(carol.NodeStatus(node)->counters,
                            Contains(AllOf(Field(&CounterView::name, "requests_limited"),
                                           Field(&CounterView::value, Ge(1U)))));
    });
  };
  EXPECT_FALSE(is_limited());
  using Kind = AccessChange::Kind;
  ASSERT_TRUE(carol.ChangeAccess({.kind = Kind::kGrant, .name = "ada", .role = "readonly"}).ok());
  EXPECT_TRUE(Eventually(seconds(20), is_limited));
}

TEST_F(TrustTest, AForgottenFlagDoesNotOpenANode) {
  StartWithTls();
  Client carol = Connect(Make(auth::Role::kOperator, "carol"));
  const auto is_noted = [&carol](const std::string& proof) {
    return Eventually(seconds(30), [&] {
      const auto events = carol.Events({.list = EventList::kCluster});
      return events.ok() && std::ranges::any_of(*events, [&](const EventView& event) {
               return event.what.ends_with("prove who they are by " + proof);
             });
    });
  };
  ASSERT_TRUE(is_noted("TLS"));
  ASSERT_TRUE(
      Eventually(seconds(30), [&] { return StoredMap(cluster_.data_dir(3)).protection() != 0; }));
  cluster_.Kill(3);
  cluster_.Start(3);
  EXPECT_EQ(cluster_.AwaitEnd(3, seconds(20)), 1);
  EXPECT_THAT(cluster_.Output(3), HasSubstr("would ask for less (start it with --tls=DIR"));
  cluster_.Start(3, {TlsOf(3).front(), "--unproved_peers"});
  EXPECT_TRUE(is_noted("nothing")) << "where it is meant, it is done and told";
}

// She may have lost her right while the node was down.
TEST_F(TrustTest, ANodeThatStartsAloneTakesNoOrderByOldGrants) {
  StartWithTls();
  Client carol = Connect(Make(auth::Role::kOperator, "carol"));
  const auto is_refused = [](Client& who) {
    return who.DiscardVoid(0, 1, {.timeout = seconds(1)})
               .status()
               .message()
               .find("has not heard the meta group") != std::string::npos;
  };
  ASSERT_TRUE(
      Eventually(seconds(30), [&] { return cluster_.CaughtUp(carol) && !is_refused(carol); }));
  for (std::uint32_t node = 1; node <= 3; ++node) cluster_.Kill(node);
  const std::uint16_t port = FreePort();
  cluster_.Start(1, {TlsOf(1)[0], "--http_listen=127.0.0.1:" + std::to_string(port)});
  Client node = Connect(certs_ + "/1");
  EXPECT_TRUE(Eventually(seconds(5), [&] { return is_refused(carol); }));
  EXPECT_FALSE(is_refused(node));
  // The page passes an order on with the node's own certificate.
  const auto pause = [&] {
    return AskPage(port, auth::Role::kOperator, "POST /action", R"({"action":"pause"})");
  };
  EXPECT_THAT(pause(), AllOf(HasSubstr(" 503 "), HasSubstr("has not heard the meta group")));
  EXPECT_THAT(AskPage(port, auth::Role::kOperator, "GET /debug/threads"), HasSubstr(" 200 "));
  for (const std::uint32_t other : {2U, 3U}) cluster_.Start(other, TlsOf(other));
  EXPECT_TRUE(Eventually(seconds(20), [&] { return pause().contains(" 200 "); }));
}

TEST_F(TrustTest, SighupHasTheFilesReadAtOnceAndNoDumpHoldsThem) {
  StartWithTls();
  Client carol = Connect(Make(auth::Role::kOperator, "carol"));
  ASSERT_TRUE(Eventually(seconds(30), [&] { return cluster_.CaughtUp(carol); }));
  const auto told = [this] { return cluster_.Output(1).rfind("count from now on"); };
  // By itself it looks every 5 s: that may explain one of them.
  for (const char* key : {"second", "third", "fourth"}) {
    const std::size_t before = told();
    ASSERT_TRUE(tls::MakeTokenKey(certs_ + "/1", key).ok());
    ::kill(cluster_.pid(1), SIGHUP);
    EXPECT_TRUE(Eventually(seconds(3), [&] { return told() != before; })) << cluster_.Output(1);
  }
  std::string dumped;
  std::ifstream("/proc/" + std::to_string(cluster_.pid(1)) + "/coredump_filter") >> dumped;
  EXPECT_EQ(dumped, "00000000");
}

// By these `doctor` finds a node that was missed.
TEST_F(TrustTest, NodesTellWhomTheyRevokeAndWhoseTokensTheyTake) {
  StartWithTls();
  Client carol = Connect(Make(auth::Role::kOperator, "carol"));
  const auto digest = [&](std::uint32_t node,
                          std::string_view name) -> std::optional<std::uint64_t> {
    const auto status = carol.NodeStatus(node);
    if (!status.ok()) return std::nullopt;
    const auto found = std::ranges::find(status->counters, name, &CounterView::name);
    return found == status->counters.end() ? std::nullopt : std::optional(found->value);
  };
  const auto are = [&](bool alike, std::string_view name) {
    for (const std::uint32_t node : {1U, 2U}) ::kill(cluster_.pid(node), SIGHUP);
    return Eventually(seconds(20), [&] {
      const auto one = digest(1, name);
      const auto other = digest(2, name);
      return one && other && (one == other) == alike;
    });
  };
  ASSERT_TRUE(Eventually(seconds(20), [&] { return cluster_.Serves(carol); }));
  const auto hand_list_to = [&](const std::string& node) {
    std::filesystem::copy(certs_ + "/" + tls::kRevokedFile, certs_ + "/" + node,
                          std::filesystem::copy_options::overwrite_existing);
  };
  for (const char* name : {"bob", "eve"}) {
    ASSERT_TRUE(tls::Revoke(certs_, Make(auth::Role::kReadWrite, name)).ok());
    hand_list_to("1");
    EXPECT_TRUE(are(false, "revoked_digest"));
    hand_list_to("2");
    EXPECT_TRUE(are(true, "revoked_digest"));
  }
  EXPECT_TRUE(are(true, "token_keys_digest"));
  ASSERT_GT(std::filesystem::remove_all(certs_ + "/2/" + tls::kTokenKeysDir), 1U);
  EXPECT_TRUE(are(false, "token_keys_digest"));
}

TEST_F(TrustTest, ABrokenListOfRevocationsIsToldOfUntilItIsMended) {
  StartWithTls();
  Client carol = Connect(Make(auth::Role::kOperator, "carol"));
  const auto says = [&](std::uint64_t refused) {
    return Eventually(seconds(20), [&] {
      const auto status = carol.NodeStatus(1);
      return status.ok() &&
             testing::Value(status->counters,
                            Contains(AllOf(Field(&CounterView::name, "tls_files_refused"),
                                           Field(&CounterView::value, refused))));
    });
  };
  ASSERT_TRUE(says(0));
  const std::string file = certs_ + "/1/" + tls::kRevokedFile;
  std::ofstream(file) << "no list";
  ::kill(cluster_.pid(1), SIGHUP);
  EXPECT_TRUE(says(1));
  std::filesystem::remove(file);
  ::kill(cluster_.pid(1), SIGHUP);
  EXPECT_TRUE(says(0));
}

TEST_F(TrustTest, ANewNodeIsNotOpenToTheWorldByChance) {
  const std::string config = (dir_.path() / "open.textproto").string();
  const auto write = [&](const std::string& address) {
    std::ofstream(config) << "cluster_name: \"test\" nodes { id: 1 address: \"" << address
                          << "\" zone: \"a\" }";
  };
  const auto run = [&](const std::vector<std::string>& flags) {
    std::vector<std::string> words = {ServerBinary(), "--node=1", "--config=" + config,
                                      "--data_dir=" + (dir_.path() / "open").string()};
    words.insert(words.end(), flags.begin(), flags.end());
    return std::make_unique<Process>(words, (dir_.path() / "open.log").string());
  };
  write("localhost:" + std::to_string(FreePort()) +
        "\" listen: \"0.0.0.0:" + std::to_string(FreePort()));
  const auto refused = run({});
  EXPECT_EQ(refused->Wait(seconds(20)), 1);
  EXPECT_THAT(refused->Output(), HasSubstr("could read and change everything"));
  const auto wrong = run({"--tls=" + Make(auth::Role::kOperator, "ada")});
  EXPECT_EQ(wrong->Wait(seconds(20)), 1);
  EXPECT_THAT(wrong->Output(), HasSubstr("ringfortctl certs node"));
  const auto file = dir_.path() / "open" / "identity";
  proto::Identity identity;
  {
    const auto insecure = run({"--insecure"});
    ASSERT_TRUE(Eventually(seconds(20), [&] {
      return identity.ParseFromString(wal::LoadBlob(file)->value_or("")) && identity.has_record();
    })) << insecure->Output();
  }
  EXPECT_EQ(run({})->Wait(seconds(20)), 1) << "nor at its second start";

  const std::string open = tls::ReadFile(config).value();
  write("127.0.0.1:" + std::to_string(FreePort()));
  const auto pages = run({"--http_listen=0.0.0.0:" + std::to_string(FreePort())});
  EXPECT_EQ(pages->Wait(seconds(20)), 1);
  EXPECT_THAT(pages->Output(), HasSubstr("could see how the cluster is"));

  std::ofstream(config) << open;
  ASSERT_TRUE(identity.ParseFromString(wal::LoadBlob(file)->value()));
  identity.clear_protected_by_default();
  ASSERT_TRUE(wal::SaveBlob(file, identity.SerializeAsString()).ok());
  const auto older = run({});
  EXPECT_EQ(older->Wait(seconds(1)), std::nullopt) << "it goes on as it was: " << older->Output();
}

}  // namespace
}  // namespace ringfort::integration
