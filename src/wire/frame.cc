// The frame header is written and judged here, and nowhere else.
#include "wire/frame.h"

#include <google/protobuf/message_lite.h>

#include <algorithm>

#include "base/bytes.h"
#include "base/check.h"
#include "base/hash.h"
#include "ringfort/limits.h"

namespace ringfort::wire {
namespace {

constexpr std::string_view kMagic = "RGFT";
constexpr std::size_t kVersionAt = 4;
constexpr std::size_t kTypeAt = 5;
constexpr std::size_t kFlagsAt = 6;
constexpr std::size_t kLengthAt = 8;
constexpr std::size_t kReservedAt = 12;
constexpr std::size_t kRequestIdAt = 16;
constexpr std::size_t kChecksumAt = 24;

std::uint64_t Checksum(std::string_view header, std::span<const std::string_view> payload) {
  return Hash64(payload, Hash64(header.substr(0, kChecksumAt)));
}

bool IsKnownType(std::uint8_t type) {
  return type >= static_cast<std::uint8_t>(FrameType::kHello) &&
         type <= static_cast<std::uint8_t>(FrameType::kProof);
}

/// What sort of program speaks like this, for the operator who reads the message.
std::string_view GuessSpeaker(std::string_view bytes) {
  for (std::string_view verb : {"GET ", "PUT ", "POST", "HEAD", "PRI ", "OPTI", "DELE"}) {
    if (bytes.starts_with(verb)) return "; it looks like HTTP, which this port does not speak";
  }
  if (bytes.starts_with("\x16\x03")) {
    return "; it looks like TLS, which this node does not speak (start it with --tls=DIR)";
  }
  if (bytes.starts_with("\x15\x03")) {
    return "; it looks like a node that speaks only TLS (give the directory of certificates: "
           "--tls=DIR)";
  }
  if (bytes.front() == '*' || bytes.starts_with("PING") || bytes.starts_with("INFO")) {
    return "; it looks like Redis, which this port does not speak";
  }
  if (bytes.starts_with("SSH-")) return "; it looks like SSH, which this port does not speak";
  return "; only Ringfort's clients and nodes may dial this port";
}

/// Into kFrameHeaderBytes of memory.
void WriteFrameHeader(char* header, FrameType type, std::uint64_t request_id,
                      std::span<const std::string_view> payload) {
  std::size_t bytes = 0;
  for (const std::string_view piece : payload) bytes += piece.size();
  RF_CHECK(bytes <= limits::kFrameMax - kFrameHeaderBytes) << "payload of " << bytes << " bytes";
  kMagic.copy(header, kMagic.size());
  StoreLittle<std::uint8_t>(header + kVersionAt, kFrameVersion);
  StoreLittle(header + kTypeAt, static_cast<std::uint8_t>(type));
  StoreLittle<std::uint16_t>(header + kFlagsAt, 0);
  StoreLittle(header + kLengthAt, static_cast<std::uint32_t>(bytes));
  StoreLittle<std::uint32_t>(header + kReservedAt, 0);
  StoreLittle(header + kRequestIdAt, request_id);
  StoreLittle(header + kChecksumAt, Checksum({header, kFrameHeaderBytes}, payload));
}

DecodedFrame Malformed(Code code, std::string message) {
  DecodedFrame decoded;
  decoded.state = DecodedFrame::State::kMalformed;
  decoded.error = Status(code, std::move(message));
  return decoded;
}

}  // namespace

std::string_view FrameTypeName(FrameType type) {
  switch (type) {
    case FrameType::kHello: return "Hello";
    case FrameType::kHelloReply: return "HelloReply";
    case FrameType::kGoodbye: return "Goodbye";
    case FrameType::kRequest: return "Request";
    case FrameType::kResponse: return "Response";
    case FrameType::kPeer: return "Peer";
    case FrameType::kChallenge: return "Challenge";
    case FrameType::kProof: return "Proof";
  }
  return "Unknown";
}

void AppendFrameHeader(std::string* out, FrameType type, std::uint64_t request_id,
                       std::span<const std::string_view> payload) {
  char header[kFrameHeaderBytes];
  WriteFrameHeader(header, type, request_id, payload);
  out->append(header, sizeof(header));
}

void SealFrame(std::string* out, std::size_t begin, FrameType type, std::uint64_t request_id) {
  const std::string_view payload = std::string_view(*out).substr(begin + kFrameHeaderBytes);
  WriteFrameHeader(out->data() + begin, type, request_id, {&payload, 1});
}

void AppendFrame(std::string* out, FrameType type, std::uint64_t request_id,
                 std::string_view payload) {
  AppendFrameHeader(out, type, request_id, {&payload, 1});
  out->append(payload);
}

bool AppendFrame(std::string* out, FrameType type, std::uint64_t request_id,
                 const google::protobuf::MessageLite& message) {
  const std::size_t size = message.ByteSizeLong();
  if (size > limits::kFrameMax - kFrameHeaderBytes) return false;
  const std::size_t begin = out->size();
  out->resize(begin + kFrameHeaderBytes + size);
  message.SerializeWithCachedSizesToArray(
      reinterpret_cast<std::uint8_t*>(out->data() + begin + kFrameHeaderBytes));
  SealFrame(out, begin, type, request_id);
  return true;
}

DecodedFrame DecodeFrame(std::string_view bytes, std::size_t frame_bytes_max) {
  DecodedFrame decoded;
  if (bytes.empty()) return decoded;
  const std::size_t magic_bytes = std::min(bytes.size(), kMagic.size());
  if (bytes.substr(0, magic_bytes) != kMagic.substr(0, magic_bytes)) {
    return Malformed(Code::kInvalidArgument,
                     "what arrived is no Ringfort frame" + std::string(GuessSpeaker(bytes)));
  }
  if (bytes.size() > kVersionAt) {
    const auto version = LoadLittle<std::uint8_t>(bytes.data() + kVersionAt);
    if (version != kFrameVersion) {
      return Malformed(Code::kUnsupported,
                       "frame version " + std::to_string(version) + " is not known here, only " +
                           std::to_string(kFrameVersion) + "; use programs of one release");
    }
  }
  if (bytes.size() > kTypeAt) {
    const auto type = LoadLittle<std::uint8_t>(bytes.data() + kTypeAt);
    if (!IsKnownType(type)) {
      return Malformed(Code::kUnsupported, "frame type " + std::to_string(type) +
                                               " is not known here; use programs of one release");
    }
    decoded.frame.type = static_cast<FrameType>(type);
  }
  if (bytes.size() >= kLengthAt && LoadLittle<std::uint16_t>(bytes.data() + kFlagsAt) != 0) {
    return Malformed(Code::kUnsupported,
                     "a frame has flags that are not known here; use programs of one release");
  }
  if (bytes.size() < kReservedAt) return decoded;

  decoded.size_bytes =
      kFrameHeaderBytes + std::size_t{LoadLittle<std::uint32_t>(bytes.data() + kLengthAt)};
  if (decoded.size_bytes > frame_bytes_max) {
    return Malformed(Code::kTooLarge, "a frame of " + std::to_string(decoded.size_bytes) +
                                          " bytes is over the limit of " +
                                          std::to_string(frame_bytes_max) + "; send less at once");
  }
  if (bytes.size() >= kRequestIdAt && LoadLittle<std::uint32_t>(bytes.data() + kReservedAt) != 0) {
    return Malformed(Code::kUnsupported,
                     "a frame uses reserved bytes; use programs of one release");
  }
  if (bytes.size() < decoded.size_bytes) return decoded;

  decoded.frame.request_id = LoadLittle<std::uint64_t>(bytes.data() + kRequestIdAt);
  decoded.frame.payload = bytes.substr(kFrameHeaderBytes, decoded.size_bytes - kFrameHeaderBytes);
  if (Checksum(bytes, {&decoded.frame.payload, 1}) !=
      LoadLittle<std::uint64_t>(bytes.data() + kChecksumAt)) {
    return Malformed(
        Code::kCorruption,
        "a frame's checksum does not match its bytes; check the network and the memory "
        "of both machines");
  }
  decoded.state = DecodedFrame::State::kFrame;
  return decoded;
}

}  // namespace ringfort::wire
