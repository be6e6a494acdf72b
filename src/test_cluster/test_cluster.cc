#include <utility>

#include "base/check.h"
#include "ringfort/testing.h"
#include "test_cluster/client_host.h"
#include "test_cluster/world.h"

namespace ringfort {

TestCluster::TestCluster(const TestClusterOptions& options)
    : world_(std::make_shared<test_cluster::World>(options)) {}

TestCluster::~TestCluster() {
  world_->Do([this] { world_->KillAll(); });
}

Result<Client> TestCluster::Connect(ClientOptions options) {
  options.seeds = world_->seeds();
  if (Status status = Client::Check(options); !status.ok()) return status;
  return Client::ConnectOn(std::make_unique<test_cluster::ClientHost>(world_), options);
}

void TestCluster::Advance(std::chrono::milliseconds by) {
  RF_CHECK(by.count() >= 0) << "time does not go back";
  world_->Do([this, by] { world_->Pass(by); });
}

std::chrono::milliseconds TestCluster::Now() const {
  return world_->Age();
}

void TestCluster::FailNext(const Status& error) {
  RF_CHECK(!error.ok()) << "a call that fails needs an error";
  world_->Do([this, &error] { world_->faults().errors.push_back(error); });
}

void TestCluster::DelayNext(std::chrono::milliseconds by) {
  world_->Do([this, by] { world_->faults().delay = by; });
}

void TestCluster::Kill(std::uint32_t node) {
  RF_CHECK(world_->Has(node)) << "there is no node " << node;
  world_->Do([this, node] { world_->machine(node).Kill(); });
}

void TestCluster::Start(std::uint32_t node) {
  RF_CHECK(world_->Has(node)) << "there is no node " << node;
  world_->Do([this, node] { world_->machine(node).Start(); });
}

std::uint32_t TestCluster::PrimaryOf(std::string_view shard_key) {
  std::uint32_t primary = 0;
  world_->Do([&] { primary = world_->PrimaryOf(shard_key); });
  return primary;
}

}  // namespace ringfort
