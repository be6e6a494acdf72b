#include "rocks/row_cache.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <utility>

#include "base/hash.h"

namespace ringfort::rocks {
namespace {

/// Of a longer key or a larger value, the copy costs more than the search.
constexpr std::size_t kKeyBytesMax = 240;
constexpr std::size_t kValueBytesMax = 4096;
/// What the cache needs for an entry beside its bytes.
constexpr std::size_t kOverheadBytes = 128;
/// Once the cache is half full, one of so many offers is taken: entries that are read once do not
/// push out what is read often.
constexpr std::uint32_t kOffersPerEntry = 4;

/// To ask how full it is takes each of its locks, and a larger cache has more of them.
std::uint32_t OffersPerLook(std::size_t cache_bytes) {
  return static_cast<std::uint32_t>(std::max<std::size_t>(cache_bytes >> 24, 256));
}

/// A key of the cache, on the stack. It is longer than those of blocks, which have 16 bytes.
/// RocksDB hashes it without a seed, so it has a part that no client knows.
class CacheKey {
 public:
  CacheKey(std::uint64_t id, std::string_view key) : size_(kPrefixBytes + key.size()) {
    const std::uint64_t words[] = {id, SecretHash()(key)};
    std::memcpy(bytes_, words, sizeof(words));
    bytes_[sizeof(words)] = 0;
    std::memcpy(bytes_ + kPrefixBytes, key.data(), key.size());
  }
  [[nodiscard]] rocksdb::Slice slice() const { return {bytes_, size_}; }

 private:
  static constexpr std::size_t kPrefixBytes = 17;

  char bytes_[kPrefixBytes + kKeyBytesMax];
  std::size_t size_;
};

void DeleteValue(const rocksdb::Slice& /*key*/, void* value) {
  delete static_cast<std::string*>(value);
}

}  // namespace

RowCache::RowCache(std::shared_ptr<rocksdb::Cache> cache)
    : cache_(std::move(cache)),
      offers_per_look_(OffersPerLook(cache_->GetCapacity())),
      id_(cache_->NewId()) {}

bool RowCache::Find(std::string_view key, const storage::ShardData::TakeValue& take) const {
  if (!used_.load(std::memory_order_relaxed) || key.size() > kKeyBytesMax) return false;
  rocksdb::Cache::Handle* const handle = cache_->Lookup(CacheKey(id_, key).slice());
  if (handle == nullptr) return false;
  take(*static_cast<const std::string*>(cache_->Value(handle)), {});
  cache_->Release(handle);
  return true;
}

bool RowCache::Admits() {
  const std::uint32_t offer = offers_.fetch_add(1, std::memory_order_relaxed);
  if (offer % offers_per_look_ == 0) {
    has_room_.store(cache_->GetUsage() < cache_->GetCapacity() / 2, std::memory_order_relaxed);
  }
  return has_room_.load(std::memory_order_relaxed) || offer % kOffersPerEntry == 0;
}

void RowCache::Offer(std::string_view key, std::string_view value, Moment moment) {
  if (key.size() > kKeyBytesMax || value.size() > kValueBytesMax) return;
  if (!Admits()) return;
  const std::lock_guard lock(mutex_);
  if (moment % 2 != 0 || moment != now()) return;  // It may be another by now.
  Insert(key, std::string(value));
  used_.store(true, std::memory_order_relaxed);
}

void RowCache::Insert(std::string_view key, std::string value) {
  const std::size_t bytes = key.size() + value.size() + kOverheadBytes;
  // Without a handle it always succeeds: where there is no room, the value is deleted at once.
  static_cast<void>(cache_->Insert(CacheKey(id_, key).slice(), new std::string(std::move(value)),
                                   bytes, &DeleteValue));
}

RowCache::Writing::Writing(RowCache* cache, const std::vector<storage::Mutation>& mutations)
    : cache_(cache), mutations_(mutations) {
  {
    const std::lock_guard lock(cache_->mutex_);
    cache_->writes_.fetch_add(1, std::memory_order_acq_rel);
  }
  if (cache_->used_.load(std::memory_order_relaxed)) NoteKnown();
}

void RowCache::Writing::NoteKnown() {
  using Kind = storage::Mutation::Kind;
  if (std::ranges::count(mutations_, Kind::kDeleteRange, &storage::Mutation::kind) > 0) {
    cache_->id_ = cache_->cache_->NewId();
    return;
  }
  // From the end, so that only the last mutation of a key can find its row: no row gets in during a
  // write, but any may be evicted.
  for (std::size_t i = mutations_.size(); i-- > 0;) {
    if (mutations_[i].key.size() > kKeyBytesMax) continue;
    const CacheKey key(cache_->id_, mutations_[i].key);
    rocksdb::Cache::Handle* const handle = cache_->cache_->Lookup(key.slice());
    if (handle == nullptr) continue;
    cache_->cache_->Release(handle);
    cache_->cache_->Erase(key.slice());
    known_.push_back(i);
  }
}

RowCache::Writing::~Writing() {
  for (const std::size_t i : known_) {
    if (!done_) break;
    const storage::Mutation& mutation = mutations_[i];
    if (mutation.kind == storage::Mutation::Kind::kPut &&
        mutation.value_bytes() <= kValueBytesMax) {
      cache_->Insert(mutation.key, mutation.WholeValue());
    }
  }
  const std::lock_guard lock(cache_->mutex_);
  cache_->writes_.fetch_add(1, std::memory_order_acq_rel);
}

}  // namespace ringfort::rocks
