// Protobuf's encoding, read and written without its objects: for what every put or get passes. The
// files in proto/ stay the definition, and tests compare with what protobuf itself makes of them.
// A function that reads or writes a whole message is [[gnu::flatten]]: a call for each field would
// cost more than the field (decision 0041).
#pragma once

#include <bit>
#include <boost/container/small_vector.hpp>
#include <cstddef>
#include <cstdint>
#include <protozero/pbf_reader.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "base/byte_rope.h"
#include "base/bytes.h"
#include "base/pieces.h"

namespace ringfort::wire {

// A field's number together with its wire type.
constexpr std::uint32_t VarintTag(int number) {
  return protozero::tag_and_type(number, protozero::pbf_wire_type::varint);
}
constexpr std::uint32_t Fixed64Tag(int number) {
  return protozero::tag_and_type(number, protozero::pbf_wire_type::fixed64);
}
constexpr std::uint32_t BytesTag(int number) {
  return protozero::tag_and_type(number, protozero::pbf_wire_type::length_delimited);
}

/// Throws protozero::exception where the bytes are no message: whoever makes the first one catches.
using FieldReader = protozero::pbf_reader;

inline std::string_view ReadBytes(FieldReader* in) {
  const protozero::data_view bytes = in->get_view();
  return {bytes.data(), bytes.size()};
}
/// (Protozero's own looks at the first byte only, and before it knows that there is one.)
inline bool ReadBool(FieldReader* in) {
  return in->get_uint64() != 0;
}

/// Takes what a FieldWriter would write, and counts it.
class CountingSink {
 public:
  void Varint(std::uint64_t value) { bytes_ += (std::bit_width(value | 1) + 6U) / 7U; }
  void Append(std::string_view bytes) { bytes_ += bytes.size(); }
  void Append(const SharedBytes& bytes) {
    bytes_ += bytes.size();
    if (bytes.size() >= kSharedBytesMin) shared_bytes_ += bytes.size();
  }
  /// Of a message within another: `write` gives its fields to this sink.
  void Nested(const auto& write) {
    const std::size_t place = lengths_.size();
    lengths_.push_back(bytes_);
    write();
    lengths_[place] = bytes_ - lengths_[place];
    Varint(lengths_[place]);
  }

  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// Those of them that a rope need not copy.
  [[nodiscard]] std::size_t shared_bytes() const { return shared_bytes_; }
  /// Of the nested messages, in the order in which they began.
  [[nodiscard]] const std::size_t* lengths() const { return lengths_.data(); }

 private:
  boost::container::small_vector<std::size_t, 64> lengths_;
  std::size_t bytes_ = 0;
  std::size_t shared_bytes_ = 0;
};

/// Appends to a string. Short fields are gathered first, since an append is a call. Long ones go
/// straight there: to make room ahead would fill it with zeros.
class StringSink {
 public:
  /// It is given the same as `counted` was, which outlives it. With a `rope`, `out` is its own(),
  /// and it gets what is shared. Without one, nothing is.
  StringSink(const CountingSink& counted, std::string* out, ByteRope* rope = nullptr)
      : next_length_(counted.lengths()), out_(out), rope_(rope) {}
  StringSink(const StringSink&) = delete;
  StringSink& operator=(const StringSink&) = delete;

  void Varint(std::uint64_t value) {
    MakeRoom();
    next_ += protozero::add_varint_to_buffer(next_, value);
  }
  void Append(std::string_view bytes) {
    if (bytes.size() > kShortBytesMax) {
      Flush();
      return AppendInPieces(bytes, out_);
    }
    MakeRoom();
    next_ += bytes.copy(next_, bytes.size());
  }
  void Append(const SharedBytes& bytes) {
    if (bytes.size() < kSharedBytesMin) return Append(bytes.view());
    Flush();
    rope_->Append(bytes);
  }
  void Nested(const auto& write) {
    Varint(*next_length_++);
    write();
  }
  /// Appends what is gathered. To be called at the end.
  [[gnu::noinline]] void Flush() {
    out_->append(gathered_, static_cast<std::size_t>(next_ - gathered_));
    next_ = gathered_;
  }

 private:
  static constexpr std::size_t kShortBytesMax = 256;
  static constexpr std::size_t kGatheredBytesMax = 3 * kShortBytesMax;

  /// For one short field.
  void MakeRoom() {
    if (next_ > gathered_ + (kGatheredBytesMax - kShortBytesMax)) Flush();
  }

  const std::size_t* next_length_;
  std::string* const out_;
  ByteRope* const rope_;
  char gathered_[kGatheredBytesMax];
  char* next_ = gathered_;
};

/// Writes fields as proto3 does: zero and empty ones are left out, unless they are `optional`.
/// (Protozero's writer moves a message's bytes once for each message around it.)
template <typename Sink>
struct FieldWriter {
  void Varint(int number, std::uint64_t value) {
    if (value != 0) OptionalVarint(number, value);
  }
  void OptionalVarint(int number, std::uint64_t value) {
    sink.Varint(VarintTag(number));
    sink.Varint(value);
  }
  void Fixed64(int number, std::uint64_t value) {
    if (value == 0) return;
    char bytes[sizeof(value)];
    StoreLittle(bytes, value);
    sink.Varint(Fixed64Tag(number));
    sink.Append(std::string_view(bytes, sizeof(bytes)));
  }
  void Bytes(int number, const auto& bytes) {
    if (bytes.size() != 0) OptionalBytes(number, bytes);
  }
  void OptionalBytes(int number, const auto& bytes) {
    sink.Varint(BytesTag(number));
    sink.Varint(bytes.size());
    sink.Append(bytes);
  }
  /// `write` is given this writer.
  void Message(int number, const auto& write) {
    sink.Varint(BytesTag(number));
    sink.Nested([&] { write(*this); });
  }

  Sink sink;
};

/// What `write(FieldWriter&)` writes, each of the two times that it is called. SharedBytes of
/// kSharedBytesMin or more are not copied.
ByteRope EncodeAsRope(const auto& write) {
  FieldWriter<CountingSink> counter;
  write(counter);
  ByteRope rope;
  rope.own().reserve(counter.sink.bytes() - counter.sink.shared_bytes());
  FieldWriter<StringSink> writer{StringSink(counter.sink, &rope.own(), &rope)};
  write(writer);
  writer.sink.Flush();
  return rope;
}

}  // namespace ringfort::wire
