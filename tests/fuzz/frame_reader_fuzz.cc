// Frames of any sizes arrive in any pieces at a reader with little memory. Each comes out as it was
// sent, or is passed over as a whole; and all memory comes back.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "net/frame_reader.h"
#include "ringfort/limits.h"
#include "tests/fuzz/goal.h"
#include "tests/fuzz/sizes.h"

namespace ringfort::fuzz {
namespace {

constexpr std::size_t kFramesMax = 12;

Goal passes_over("a frame is passed over");
Goal takes_rest("another reader goes on inside a frame");

/// Reads as net::Connection does. A frame's id is its place in `payloads`.
class Receiver {
 public:
  Receiver(const std::vector<std::string_view>* payloads, std::size_t buffer_bytes,
           ByteBudget* memory)
      : payloads_(payloads), buffer_bytes_(buffer_bytes), memory_(memory), reader_(NewReader()) {}
  ~Receiver() { RF_CHECK(next_ == payloads_->size() && !reader_->has_begun()); }

  /// Returns how much of it was read.
  std::size_t Read(std::string_view bytes, std::size_t frames_max) {
    const std::span<char> room = reader_->Room();
    if (room.empty()) {
      RF_CHECK(reader_->PassOver() == next_++);
      passes_over.Reach();
      return 0;
    }
    const std::size_t read = bytes.copy(room.data(), room.size());
    reader_->OnRead(read);
    do {
      RF_CHECK(reader_->Cut(frames_max, limits::kFrameMax).ok());
      for (const wire::Frame& frame : reader_->frames()) {
        RF_CHECK(frame.request_id == next_++ && frame.payload == (*payloads_)[frame.request_id]);
      }
    } while (!reader_->frames().empty());
    return read;
  }

  void ChangeReader() {
    std::unique_ptr<net::FrameReader> other = NewReader();
    if (reader_->passes_over() || !other->TakeRestOf(*reader_)) return;
    reader_ = std::move(other);
    takes_rest.Reach(reader_->has_begun());
    RF_CHECK(reader_->Cut(1, limits::kFrameMax).ok() && reader_->frames().empty());
  }

 private:
  [[nodiscard]] std::unique_ptr<net::FrameReader> NewReader() const {
    return std::make_unique<net::FrameReader>(buffer_bytes_, memory_);
  }

  const std::vector<std::string_view>* const payloads_;
  const std::size_t buffer_bytes_;
  ByteBudget* const memory_;
  std::unique_ptr<net::FrameReader> reader_;
  std::uint64_t next_ = 0;
};

void SendFrames(FuzzedDataProvider input) {
  ByteBudget memory(AnySize(input));
  std::vector<std::string_view> payloads(input.ConsumeIntegralInRange<std::size_t>(1, kFramesMax));
  std::string stream;
  for (std::size_t id = 0; id < payloads.size(); ++id) {
    payloads[id] = Payload(id, AnySize(input));
    wire::AppendFrame(&stream, wire::FrameType::kRequest, id, payloads[id]);
  }
  {
    Receiver receiver(&payloads, 2 * wire::kFrameHeaderBytes + AnySize(input) / 2, &memory);
    for (std::string_view rest = stream; !rest.empty();) {
      const std::size_t piece = input.remaining_bytes() == 0 ? rest.size() : 1 + AnySize(input);
      rest.remove_prefix(receiver.Read(rest.substr(0, piece), input.ConsumeIntegralInRange(1, 4)));
      if (input.ConsumeIntegralInRange(0, 7) == 7) receiver.ChangeReader();
    }
  }
  RF_CHECK(memory.used() == 0);
}

}  // namespace
}  // namespace ringfort::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ringfort::fuzz::SendFrames({data, size});
  return 0;
}
