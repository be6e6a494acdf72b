#include "tests/contract/data_api/data_api_worlds.h"

#include <ostream>
#include <thread>
#include <vector>

#include "ringfort/testing.h"
#include "tests/integration/local_cluster.h"

namespace ringfort::contract {

namespace {

using integration::Eventually;
using integration::LocalCluster;
using std::chrono::milliseconds;
using std::chrono::seconds;

class RealNodes final : public DataApiWorld {
 public:
  RealNodes() {
    cluster_.StartAll();
    Client client = cluster_.Connect();
    EXPECT_TRUE(Eventually(seconds(30), [&] { return cluster_.Serves(client); }));
  }
  Client Connect() override { return cluster_.Connect(seconds(10)); }
  void Pass(milliseconds time) override { std::this_thread::sleep_for(time); }
  void KillPrimaryOf(Client& client, std::string_view shard_key) override {
    killed_ = cluster_.PrimaryOf(client, shard_key);
    ASSERT_GT(killed_, 0U);
    cluster_.Kill(killed_);
  }
  void StartAgain() override { cluster_.Start(killed_); }

 private:
  LocalCluster cluster_{3, 8};
  std::uint32_t killed_ = 0;
};

class NodesInMemory final : public DataApiWorld {
 public:
  Client Connect() override {
    auto client = cluster_.Connect();
    EXPECT_TRUE(client.ok()) << client.status().ToString();
    return *std::move(client);
  }
  void Pass(milliseconds time) override { cluster_.Advance(time); }
  void KillPrimaryOf(Client& /*client*/, std::string_view shard_key) override {
    killed_ = cluster_.PrimaryOf(shard_key);
    ASSERT_GT(killed_, 0U);
    cluster_.Kill(killed_);
  }
  void StartAgain() override { cluster_.Start(killed_); }

 private:
  TestCluster cluster_;
  std::uint32_t killed_ = 0;
};

}  // namespace

std::ostream& operator<<(std::ostream& out, const DataApiWorldMaker& maker) {
  return out << maker.name;
}

const std::vector<DataApiWorldMaker>& DataApiWorlds() {
  static const std::vector<DataApiWorldMaker> worlds = {
      {"RealNodes", [] { return std::make_unique<RealNodes>(); }},
      {"NodesInMemory", [] { return std::make_unique<NodesInMemory>(); }},
  };
  return worlds;
}

}  // namespace ringfort::contract
