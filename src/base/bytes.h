// Bytes: shared immutable payloads, and numbers laid out in a fixed byte order.
#pragma once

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

// Little-endian numbers for frames and log records. Unrolled, each is one instruction.

/// `bytes` has room for sizeof(T).
template <typename T>
void StoreLittle(char* bytes, T value) {
  static_assert(std::is_unsigned_v<T>);
#pragma GCC unroll 8
  for (std::size_t i = 0; i < sizeof(T); ++i) bytes[i] = static_cast<char>(value >> (8 * i));
}

template <typename T>
void AppendLittle(std::string* out, T value) {
  char bytes[sizeof(T)];
  StoreLittle(bytes, value);
  out->append(bytes, sizeof(T));
}

/// Reads a T from `bytes`, which holds at least sizeof(T).
template <typename T>
T LoadLittle(const char* bytes) {
  static_assert(std::is_unsigned_v<T>);
  T value = 0;
#pragma GCC unroll 8
  for (std::size_t i = 0; i < sizeof(T); ++i) {
    value |= static_cast<T>(static_cast<unsigned char>(bytes[i])) << (8 * i);
  }
  return value;
}

// Big-endian numbers for keys: they sort as bytes as they sort as numbers.

template <typename T>
void AppendBig(std::string* out, T value) {
  static_assert(std::is_unsigned_v<T>);
  char bytes[sizeof(T)];
  for (std::size_t i = 0; i < sizeof(T); ++i) {
    bytes[i] = static_cast<char>(value >> (8 * (sizeof(T) - 1 - i)));
  }
  out->append(bytes, sizeof(T));
}

/// Reads a T from `bytes`, which holds at least sizeof(T).
template <typename T>
T LoadBig(const char* bytes) {
  static_assert(std::is_unsigned_v<T>);
  T value = 0;
  for (std::size_t i = 0; i < sizeof(T); ++i) {
    value = static_cast<T>(value << 8) | static_cast<unsigned char>(bytes[i]);
  }
  return value;
}

}  // namespace ringfort
