// Bytes: shared immutable payloads, and numbers laid out in a fixed byte order.
#pragma once

#include <bit>
#include <concepts>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/pieces.h"

namespace ringfort {

/// An immutable byte string that is shared instead of copied: one log entry is at the same time on
/// its way to the disk, to two followers and to the state machine. Thread-safe like shared_ptr.
class SharedBytes {
 public:
  SharedBytes() = default;
  /// Copies them.
  explicit SharedBytes(std::string_view bytes)
      : SharedBytes(Filled(bytes.size(), [bytes](char* to) { CopyInPieces(bytes, to); })) {}
  /// Without a copy: `part` lies in `memory`, which nobody changes any more. It keeps all of that.
  SharedBytes(const std::shared_ptr<char[]>& memory, std::string_view part)
      : bytes_(memory, memory.get() + (part.data() - memory.get())), size_(part.size()) {}
  /// `fill(char*)` writes all `size` bytes.
  template <typename Fill>
  static SharedBytes Filled(std::size_t size, const Fill& fill) {
    SharedBytes made;
    made.bytes_ = std::make_shared_for_overwrite<char[]>(size);
    made.size_ = size;
    fill(made.bytes_.get());
    return made;
  }

  [[nodiscard]] std::string_view view() const { return {bytes_.get(), size()}; }
  [[nodiscard]] std::size_t size() const { return bytes_ == nullptr ? 0 : size_; }
  bool operator==(const SharedBytes& other) const { return view() == other.view(); }

 private:
  std::shared_ptr<char[]> bytes_;
  std::size_t size_ = 0;
};

/// Whoever sends, writes or keeps SharedBytes takes them from where they are, from this size on.
/// Fewer cost less to copy than to point to (decision 0095).
inline constexpr std::size_t kSharedBytesMin = 1024;

inline std::string Concatenate(std::string_view first, std::string_view second) {
  std::string both;
  both.reserve(first.size() + second.size());
  both.append(first).append(second);
  return both;
}

// Little-endian numbers for frames and log records.

/// `bytes` has room for sizeof(T).
template <std::unsigned_integral T>
void StoreLittle(char* bytes, T value) {
  if constexpr (std::endian::native == std::endian::big) value = std::byteswap(value);
  std::memcpy(bytes, &value, sizeof(T));
}

template <std::unsigned_integral T>
void AppendLittle(std::string* out, T value) {
  char bytes[sizeof(T)];
  StoreLittle(bytes, value);
  out->append(bytes, sizeof(T));
}

/// Reads a T from `bytes`, which holds at least sizeof(T).
template <std::unsigned_integral T>
T LoadLittle(const char* bytes) {
  T value;
  std::memcpy(&value, bytes, sizeof(T));
  return std::endian::native == std::endian::big ? std::byteswap(value) : value;
}

// Big-endian numbers for keys: they sort as bytes as they sort as numbers.

template <std::unsigned_integral T>
void AppendBig(std::string* out, T value) {
  AppendLittle(out, std::byteswap(value));
}

/// Reads a T from `bytes`, which holds at least sizeof(T).
template <std::unsigned_integral T>
T LoadBig(const char* bytes) {
  return std::byteswap(LoadLittle<T>(bytes));
}

}  // namespace ringfort
