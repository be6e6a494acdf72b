#include "tools/bench/workload.h"

#include <algorithm>
#include <cmath>

#include "base/hash.h"

namespace ringfort::bench {
namespace {

constexpr double kTheta = 0.99;
/// So many terms of the sum are added one by one; the rest is its integral.
constexpr std::uint64_t kTermsMax = 1000;
/// As in YCSB, many ranks fall on each key. With as many ranks as keys, a third of the keys would
/// get none.
constexpr std::uint64_t kZipfianRanks = 10'000'000'000;

/// The sum of 1 / i^theta for i from 1 to n, to eight digits.
double Zeta(std::uint64_t n) {
  const std::uint64_t terms = std::min(n, kTermsMax);
  double sum = 0;
  for (std::uint64_t i = 1; i <= terms; ++i) sum += std::pow(1.0 / static_cast<double>(i), kTheta);
  const auto integral = [](std::uint64_t to) {
    return std::pow(static_cast<double>(to) + 0.5, 1 - kTheta) / (1 - kTheta);
  };
  return sum + integral(n) - integral(terms);
}

}  // namespace

Workload YcsbWorkload(std::string_view name) {
  switch (name.empty() ? 'a' : name.front()) {
    case 'b': return {{95, 5, 0, 0, 0}, Distribution::kZipfian};
    case 'c': return {{100, 0, 0, 0, 0}, Distribution::kZipfian};
    case 'd': return {{95, 0, 5, 0, 0}, Distribution::kLatest};
    case 'e': return {{0, 0, 5, 95, 0}, Distribution::kZipfian};
    case 'f': return {{50, 0, 0, 0, 50}, Distribution::kZipfian};
    default: return {{50, 50, 0, 0, 0}, Distribution::kZipfian};
  }
}

KeyPicker::KeyPicker(Distribution distribution, std::uint64_t keys)
    : distribution_(distribution),
      first_keys_(keys),
      ranks_(distribution == Distribution::kZipfian ? kZipfianRanks
                                                    : std::max<std::uint64_t>(keys, 2)),
      zeta_(Zeta(ranks_)),
      eta_((1 - std::pow(2.0 / static_cast<double>(ranks_), 1 - kTheta)) / (1 - Zeta(2) / zeta_)) {}

// Gray and others, "Quickly Generating Billion-Record Synthetic Databases", SIGMOD 1994, figure 3.
std::uint64_t KeyPicker::Rank(std::mt19937_64& random) const {
  const double u = std::uniform_real_distribution<double>()(random);
  const double uz = u * zeta_;
  if (uz < 1) return 0;
  if (uz < 1 + std::pow(0.5, kTheta)) return 1;
  const double place =
      static_cast<double>(ranks_) * std::pow(eta_ * u - eta_ + 1, 1 / (1 - kTheta));
  return std::min(static_cast<std::uint64_t>(place), ranks_ - 1);
}

std::uint64_t KeyPicker::Pick(std::mt19937_64& random, std::uint64_t keys) const {
  switch (distribution_) {
    case Distribution::kUniform: return random() % keys;
    case Distribution::kLatest: return keys - 1 - Rank(random) % keys;
    case Distribution::kZipfian: break;
  }
  // The keys that are asked for most lie anywhere, and stay the same while others are inserted.
  const std::uint64_t rank = Rank(random);
  return Hash64({reinterpret_cast<const char*>(&rank), sizeof(rank)}) % first_keys_;
}

void KeySpace::EndInsert(std::uint64_t key) {
  const std::lock_guard lock(mutex_);
  ended_early_.insert(key);
  while (!ended_early_.empty() && *ended_early_.begin() == there_) {
    ended_early_.erase(ended_early_.begin());
    ++there_;
  }
}

}  // namespace ringfort::bench
