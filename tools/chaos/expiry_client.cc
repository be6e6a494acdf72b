// A client whose entries end: none may go early, and none may be found late.
#include <algorithm>
#include <chrono>
#include <deque>
#include <utility>

#include "tools/chaos/clients.h"
#include "tools/chaos/clock.h"
#include "tools/cli/numbers.h"

namespace ringfort::chaos {
namespace {

using std::chrono::milliseconds;

/// What a failover, and a node with a wrong clock, may cost either way.
constexpr std::int64_t kSlackNs = 1'000'000'000;
constexpr std::size_t kKeptMax = 200;

class Endings final : public Workload {
 public:
  Endings(Client client, const ClientPlace& place)
      : prefix_(place.prefix + "ending/" + std::to_string(place.number) + "/"),
        random_(place.seed),
        client_(std::move(client)) {}

  void Step() override {
    ++operations_;
    if (kept_.empty() || random_.OneIn(3)) return Put();
    // What cannot be read now says nothing.
    Look(kept_[random_.Below(kept_.size())]).IgnoreError();
  }

  Status ReadAtTheEnd() override {
    for (const Kept& one : kept_) {
      if (Status looked = Look(one); !looked.ok() && !Look(one).ok()) return looked;
    }
    return Status::Ok();
  }

  Histories Take() override { return {}; }
  std::vector<std::string> violations() const override { return violations_; }
  std::uint64_t other_operations() const override { return operations_; }
  std::uint64_t other_unknown() const override { return unknown_; }

 private:
  struct Kept {
    std::string key;
    /// It ends between these two.
    std::int64_t earliest_ns;
    std::int64_t latest_ns;
  };

  void Put() {
    const auto ttl = milliseconds(200 + random_.Below(6000));
    Kept kept{.key = prefix_ + std::to_string(++keys_), .earliest_ns = 0, .latest_ns = 0};
    const std::int64_t begin_ns = NowNs();
    const Status put =
        Count("put with a time to live", client_.Put(kept.key, "value", {.ttl = ttl}).status());
    if (!put.ok()) {
      if (put.effect() == Effect::kUnknown) ++unknown_;
      return;
    }
    const std::int64_t ttl_ns = std::chrono::nanoseconds(ttl).count();
    kept.earliest_ns = begin_ns + ttl_ns - kSlackNs;
    kept.latest_ns = NowNs() + ttl_ns + kSlackNs;
    kept_.push_back(std::move(kept));
    if (kept_.size() > kKeptMax) kept_.pop_front();
  }

  Status Look(const Kept& one) {
    const std::int64_t begin_ns = NowNs();
    const Status found = client_.Get(one.key).status();
    const bool is_there = found.ok();
    if (!is_there && found.code() != Code::kNotFound) return found;
    const std::int64_t early_ns = one.earliest_ns - NowNs();
    const std::int64_t late_ns = begin_ns - one.latest_ns;
    if (!is_there && early_ns > 0) Complain(one.key, "was gone", early_ns, "before it may end");
    if (is_there && late_ns > 0)
      Complain(one.key, "was found", late_ns, "after it must have ended");
    return Status::Ok();
  }

  void Complain(const std::string& key, const char* what, std::int64_t by_ns, const char* when) {
    constexpr std::size_t kLinesMax = 20;
    if (violations_.size() >= kLinesMax) return;
    violations_.push_back(key + " " + what + " " +
                          cli::FixedText(static_cast<double>(by_ns) / 1e6, 0) + " ms " + when);
  }

  const std::string prefix_;
  Random random_;
  Client client_;
  std::uint64_t keys_ = 0;
  std::uint64_t operations_ = 0;
  std::uint64_t unknown_ = 0;
  std::deque<Kept> kept_;
  std::vector<std::string> violations_;
};

}  // namespace

std::unique_ptr<Workload> ExpiryClient(Client client, ClientPlace place) {
  return std::make_unique<Endings>(std::move(client), place);
}

}  // namespace ringfort::chaos
