#include "server/http_pages.h"

#include <gtest/gtest.h>

#include <chrono>

namespace ringfort::server {
namespace {

using std::chrono::seconds;

proto::NodeStatus Well() {
  proto::NodeStatus status;
  status.add_replicas()->set_primary(1);
  status.add_replicas()->set_primary(2);
  return status;
}

TEST(Readiness, OfANodeThatIsWell) {
  const net::HttpAnswer answer = Readiness(Well(), seconds(0), /*verbose=*/false);
  EXPECT_EQ(answer.status, 200U);
  EXPECT_EQ(answer.body, "ready\n");
  EXPECT_EQ(
      Readiness(Well(), seconds(0), /*verbose=*/true).body,
      "[+]serving ok\n[+]log ok\n[+]disk ok\n[+]data ok\n[+]shards ok\n[+]caught-up ok\nready\n");
}

TEST(Readiness, NamesEachReason) {
  proto::NodeStatus status = Well();
  status.set_disk_room(proto::NodeStatus::FULL);
  status.mutable_replicas(0)->set_primary(0);
  status.mutable_replicas(1)->set_damage("a table cannot be read");
  proto::Counter* behind = status.add_counters();
  behind->set_name("shards_behind");
  behind->set_value(3);
  const net::HttpAnswer answer = Readiness(status, seconds(5), /*verbose=*/false);
  EXPECT_EQ(answer.status, 503U);
  EXPECT_EQ(answer.body,
            "[-]log: its disk has not answered for a while\n"
            "[-]disk: it is full\n"
            "[-]data: 1 of 2 replicas have damaged data\n"
            "[-]shards: 1 of 2 replicas have no primary that hears of a majority\n"
            "[-]caught-up: 3 of its shards have not caught up since it started\n"
            "not ready\n");
}

TEST(Readiness, OfANodeThatWaits) {
  proto::NodeStatus status;
  status.set_waiting_for("its replicas are being loaded");
  EXPECT_EQ(Readiness(status, seconds(0), false).body,
            "[-]serving: its replicas are being loaded\nnot ready\n");
}

}  // namespace
}  // namespace ringfort::server
