#include "tests/unit/rocks/drawn_log.h"

#include <algorithm>
#include <initializer_list>
#include <iterator>

#include "storage/encoding.h"

namespace ringfort::rocks {
namespace {

constexpr std::size_t kNoiseBytes = 1 << 18;

std::uint64_t OneOf(Random& random, std::initializer_list<std::uint64_t> choices) {
  return std::data(choices)[random.Below(choices.size())];
}

/// Never for 0.
bool OnceIn(Random& random, std::uint64_t n) {
  return n != 0 && random.OneIn(n);
}

/// Bytes that last, and cannot be compressed. At most half of kNoiseBytes.
std::string_view Noise(Random& random, std::size_t bytes) {
  static const std::string noise = [] {
    std::string all(kNoiseBytes, '\0');
    std::ranges::generate(all, [drawn = Random(1)]() mutable { return char(drawn.Next()); });
    return all;
  }();
  return std::string_view(noise).substr(random.Below(kNoiseBytes / 2), bytes);
}

}  // namespace

struct DrawnLog::Mix {
  std::uint64_t batch_max;
  std::uint64_t value_bytes_max;
  std::uint64_t range_keys_max;
  std::uint64_t life_max;
  // One write in so many is such a one; 0: none.
  std::uint64_t large;
  std::uint64_t deletes;
  std::uint64_t ranges;
  std::uint64_t expiring;
  /// A batch has keys that follow one another.
  bool in_order;
};

DrawnLog::DrawnLog(Random random) {
  keys_.resize(OneOf(random, {4, 300, 5000}));
  for (std::string& key : keys_) {
    // Some share long beginnings, and some are too long for the cache of rows.
    std::string sort_key(random.Below(random.OneIn(20) ? 300 : 12), '\0');
    sort_key += Noise(random, random.Below(3));
    key = storage::EncodeDataKey(std::string(random.Below(3), 's'), sort_key);
  }
  std::ranges::sort(keys_);
  keys_.erase(std::unique(keys_.begin(), keys_.end()), keys_.end());
  changes_.resize(keys_.size());
  const Mix mix{.batch_max = OneOf(random, {2, 8, 60}),
                .value_bytes_max = OneOf(random, {8, 200, 1000}),
                .range_keys_max = OneOf(random, {4, 150, 3000}),
                .life_max = OneOf(random, {3, 100, 1000}),
                .large = OneOf(random, {0, 0, 2000, 100}),
                .deletes = OneOf(random, {0, 10, 2}),
                .ranges = OneOf(random, {0, 0, 2000, 100}),
                .expiring = OneOf(random, {0, 5, 1}),
                .in_order = random.OneIn(2)};
  batches_.reserve(kLastIndex);
  for (std::uint64_t index = 1; index <= kLastIndex; ++index) {
    for (const auto& one : batches_.emplace_back(DrawBatch(random, mix, index))) Note(one, index);
  }
}

std::vector<storage::Mutation> DrawnLog::DrawBatch(Random& random, const Mix& mix,
                                                   std::uint64_t index) const {
  using Kind = storage::Mutation::Kind;
  std::vector<storage::Mutation> batch(random.Below(mix.batch_max + 1));
  std::size_t place = random.Below(keys_.size());
  for (storage::Mutation& one : batch) {
    place = mix.in_order ? (place + 1) % keys_.size() : random.Below(keys_.size());
    one.key = keys_[place];
    if (OnceIn(random, mix.ranges)) {
      one.kind = Kind::kDeleteRange;
      const std::size_t last = std::min(place + random.Below(mix.range_keys_max), keys_.size() - 1);
      one.value = last > place && random.OneIn(2) ? keys_[last] : storage::KeyAfter(keys_[last]);
    } else if (OnceIn(random, mix.deletes)) {
      one.kind = Kind::kDelete;
    } else {
      const ShardTime end(OnceIn(random, mix.expiring) ? index + 1 + random.Below(mix.life_max)
                                                       : 0);
      one.value = storage::EncodeValue(LogIndex(index), Noise(random, random.Below(4)), end);
      std::size_t most = mix.value_bytes_max;
      // Some are too long for any list of recent writes.
      if (OnceIn(random, mix.large)) most = random.OneIn(4) ? 130'000 : 20'000;
      one.borrowed = Noise(random, random.Below(most));
    }
  }
  return batch;
}

void DrawnLog::Note(const storage::Mutation& mutation, std::uint64_t index) {
  using Kind = storage::Mutation::Kind;
  const storage::Mutation* const put = mutation.kind == Kind::kPut ? &mutation : nullptr;
  const std::size_t first = PlaceOf(mutation.key);
  const std::size_t end = mutation.kind == Kind::kDeleteRange ? PlaceOf(mutation.value) : first + 1;
  for (std::size_t place = first; place < end; ++place) {
    std::vector<Change>& changes = changes_[place];
    const bool is_there = !changes.empty() && changes.back().put != nullptr;
    if (put != nullptr || is_there) changes.push_back({index, put});
  }
}

std::size_t DrawnLog::PlaceOf(std::string_view key) const {
  return static_cast<std::size_t>(std::ranges::lower_bound(keys_, key) - keys_.begin());
}

std::string DrawnLog::DrawKey(Random& random, std::uint64_t index) const {
  const auto& near = at(std::clamp<std::uint64_t>(index + random.Below(8), 5, kLastIndex) - 4);
  if (!near.empty() && random.OneIn(2)) return near[random.Below(near.size())].key;
  return keys_[random.Below(keys_.size())];
}

storage::RangeQuery DrawnLog::DrawQuery(Random& random, std::uint64_t index) const {
  const storage::KeyRange all = storage::SpaceRange(storage::KeySpace::kData);
  storage::RangeQuery query{.begin = random.OneIn(3) ? all.begin : DrawKey(random, index),
                            .end = random.OneIn(2) ? all.end : DrawKey(random, index),
                            .reverse = random.OneIn(3)};
  query.entries_max = static_cast<std::uint32_t>(OneOf(random, {1, 5, 200}));
  query.bytes_max = static_cast<std::uint32_t>(OneOf(random, {500, 1 << 20}));
  if (random.OneIn(2)) query.living_at = ShardTime(index);
  if (random.OneIn(2)) query.is_over = [] { return false; };
  return query;
}

std::optional<std::string> DrawnLog::LivingAt(std::size_t place, std::uint64_t index) const {
  const std::vector<Change>& changes = changes_[place];
  const auto later = std::ranges::upper_bound(changes, index, {}, &Change::index);
  const storage::Mutation* const put = later == changes.begin() ? nullptr : std::prev(later)->put;
  if (put == nullptr || storage::MayBeDropped(put->key, put->value, ShardTime(index))) return {};
  return put->WholeValue();
}

bool DrawnLog::Holds(std::string_view key, const std::optional<std::string>& value,
                     std::uint64_t index) const {
  const bool lives = value && !storage::MayBeDropped(key, *value, ShardTime(index));
  return LivingAt(PlaceOf(key), index) == (lives ? value : std::nullopt);
}

testing::AssertionResult DrawnLog::Shows(const storage::RangeQuery& query,
                                         const storage::RangePage& page,
                                         std::uint64_t index) const {
  const std::size_t first = PlaceOf(query.begin);
  const std::size_t end = PlaceOf(query.end.value());
  auto shown = page.entries.begin();
  for (std::size_t i = first; i < end; ++i) {
    if (page.more && shown == page.entries.end()) break;
    const std::size_t place = query.reverse ? end - 1 - (i - first) : i;
    std::optional<std::string> value;
    if (shown != page.entries.end() && shown->key == keys_[place]) value = shown++->value;
    if (!Holds(keys_[place], value, index)) {
      return testing::AssertionFailure()
             << "key " << place << (value ? " has a wrong value" : " is missing") << " at "
             << index;
    }
  }
  if (shown == page.entries.end()) return testing::AssertionSuccess();
  return testing::AssertionFailure() << "a key is out of its range or order at " << index;
}

}  // namespace ringfort::rocks
