// Clients that count: money that is moved and never made, and a counter that no other client has.
#include <algorithm>
#include <utility>

#include "tools/chaos/clients.h"
#include "tools/cli/command_line.h"

namespace ringfort::chaos {
namespace {

constexpr std::uint64_t kAccounts = 8;
constexpr const char* kMoves = "/moves/";

std::int64_t NumberIn(const std::string& text) {
  const bool negative = text.starts_with('-');
  const auto number =
      static_cast<std::int64_t>(cli::ParseNumber(text.substr(negative ? 1 : 0)).value_or(0));
  return negative ? -number : number;
}

/// Only one client adds 1 and again 1: what it is told must lie between the increments that are
/// known and those that may have happened.
class Counter {
 public:
  Counter(Client* client, Key key) : client_(client), key_(std::move(key)) {}

  [[nodiscard]] const Key& key() const { return key_; }

  Status Add() {
    const Result<std::int64_t> now = client_->Increment(key_);
    OnAdded(now.status());
    if (now.ok()) See(*now);
    return now.status();
  }
  /// A write that adds 1 has ended so.
  void OnAdded(const Status& status) {
    if (status.ok()) {
      ++known_;
    } else if (status.effect() != Effect::kNotApplied) {
      ++unknown_;
    }
  }

  Status Check() {
    const Result<Found> found = client_->Get(key_);
    if (!found.ok() && found.status().code() != Code::kNotFound) return found.status();
    See(found.ok() ? NumberIn(found->value) : 0);
    return Status::Ok();
  }

  /// It was read just now.
  void See(std::int64_t now) {
    if (now < known_ || now > known_ + unknown_) {
      violations_.push_back(key_.shard_key + key_.sort_key + " is " + std::to_string(now) +
                            " and must lie between " + std::to_string(known_) + " and " +
                            std::to_string(known_ + unknown_) +
                            ": an increment is lost, or counted twice");
    }
    // Those that have shown come no more.
    unknown_ = std::max<std::int64_t>(0, unknown_ - std::max<std::int64_t>(0, now - known_));
    known_ = now;
  }

  [[nodiscard]] const std::vector<std::string>& violations() const { return violations_; }

 private:
  Client* const client_;
  const Key key_;
  std::int64_t known_ = 0;
  std::int64_t unknown_ = 0;
  std::vector<std::string> violations_;
};

/// All such clients move amounts between the same accounts, each time by one batch. Every account
/// begins at nothing, so the sum of all is 0 at each moment, and a scan is one moment. A batch
/// that is lost or applied twice leaves that sum alone: so each also counts itself.
class Bank {
 public:
  Bank(Client* client, const ClientPlace& place, std::uint64_t seed)
      : client_(client),
        shard_key_(place.prefix + "bank"),
        random_(seed),
        moves_(client, Key(shard_key_, kMoves + std::to_string(place.number))) {}

  Status Move() {
    const std::uint64_t from = random_.Below(kAccounts);
    const std::uint64_t to = (from + 1 + random_.Below(kAccounts - 1)) % kAccounts;
    const auto amount = static_cast<std::int64_t>(1 + random_.Below(1000));
    Batch batch(shard_key_);
    batch.Increment(std::to_string(from), -amount).Increment(std::to_string(to), amount);
    batch.Increment(moves_.key().sort_key, 1);
    Status written = client_->Write(batch).status();
    moves_.OnAdded(written);
    return written;
  }

  /// Not ok: it cannot be read.
  Status Check() {
    const Result<ScanPage> accounts = client_->Scan(shard_key_);
    if (!accounts.ok()) return accounts.status();
    std::int64_t sum = 0;
    std::int64_t moves = 0;
    std::string each;
    for (const ScanEntry& account : accounts->entries) {
      if (account.key.sort_key == moves_.key().sort_key) moves = NumberIn(account.value);
      if (account.key.sort_key.starts_with(kMoves)) continue;
      sum += NumberIn(account.value);
      each += (each.empty() ? "" : ", ") + account.key.sort_key + ": " + account.value;
    }
    moves_.See(moves);
    if (sum != 0) {
      violations_.push_back("the accounts under " + shard_key_ + " sum to " + std::to_string(sum) +
                            " and not to 0: half a batch (" + each + ")");
    }
    return Status::Ok();
  }

  [[nodiscard]] std::vector<std::string> violations() const {
    std::vector<std::string> all = violations_;
    all.append_range(moves_.violations());
    return all;
  }

 private:
  Client* const client_;
  const std::string shard_key_;
  Random random_;
  Counter moves_;
  std::vector<std::string> violations_;
};

class Accounts final : public Workload {
 public:
  Accounts(Client client, const ClientPlace& place)
      : random_(place.seed),
        client_(std::move(client)),
        bank_(&client_, place, random_.Next()),
        counter_(&client_, place.prefix + "counter/" + std::to_string(place.number)) {}

  void Step() override {
    ++operations_;
    const std::uint64_t dice = random_.Below(10);
    const Status done = dice < 4   ? Count("batch", bank_.Move())
                        : dice < 6 ? bank_.Check()
                        : dice < 9 ? Count("increment", counter_.Add())
                                   : counter_.Check();
    if (!done.ok() && done.effect() == Effect::kUnknown) ++unknown_;
  }

  Status ReadAtTheEnd() override {
    if (!bank_.Check().ok()) {
      if (Status again = bank_.Check(); !again.ok()) return again;
    }
    if (counter_.Check().ok()) return Status::Ok();
    return counter_.Check();
  }

  Histories Take() override { return {}; }
  std::vector<std::string> violations() const override {
    std::vector<std::string> all = bank_.violations();
    all.append_range(counter_.violations());
    return all;
  }
  std::uint64_t other_operations() const override { return operations_; }
  std::uint64_t other_unknown() const override { return unknown_; }

 private:
  Random random_;
  Client client_;
  Bank bank_;
  Counter counter_;
  std::uint64_t operations_ = 0;
  std::uint64_t unknown_ = 0;
};

}  // namespace

std::unique_ptr<Workload> AccountClient(Client client, ClientPlace place) {
  return std::make_unique<Accounts>(std::move(client), place);
}

}  // namespace ringfort::chaos
