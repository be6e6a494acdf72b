// What an entry of the log tells the state machine. The primary encodes it once; every replica
// reads it in place. From features::kEnvelopes on its bytes are those of envelope.h, below that
// level those of proto::Command. All functions are pure, but that a draft is sealed.
#pragma once

#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "base/ids.h"
#include "ringfort/disk.pb.h"

namespace ringfort::wire {

// The messages of the same names in client.proto and disk.proto, where each field is explained.
// Keys and values are views into what they were read from.

struct Condition {
  proto::Condition::Kind kind = proto::Condition::NONE;
  std::uint64_t version = 0;

  [[nodiscard]] bool empty() const { return kind == proto::Condition::NONE && version == 0; }
};

struct Increment {
  std::int64_t by = 0;
  std::int64_t initial = 0;
  std::optional<std::int64_t> floor = {};
  std::optional<std::int64_t> ceiling = {};
};

struct Expiry {
  std::uint64_t ttl_ms = 0;
  bool keep = false;
};

struct Operation {
  proto::Operation::Kind kind = proto::Operation::PUT;
  std::string_view shard_key;
  std::string_view sort_key;
  std::string_view value;
  Condition condition;
  std::optional<Increment> increment;
  std::optional<Expiry> expiry;
  std::optional<std::string_view> end;
};

struct Write {
  SessionId session;
  Sequence sequence;
  Sequence first_unanswered;
  boost::container::small_vector<Operation, 1> operations;
  bool return_previous = false;
};

struct Command {
  std::uint64_t session_time_us = 0;
  FeatureLevel level;
  SessionId drawn_session;
  ShardTime shard_time;
  std::uint64_t session_owner = 0;
  proto::Command::BodyCase body = proto::Command::BODY_NOT_SET;
  /// Of kWrite. Of kKeepSession: its `session` and `first_unanswered`.
  Write write;
};

/// What this release knows of a client's write. The rest stays out of the log, where another
/// release would read it [release.understood].
Write ViewOf(const proto::Write& write);

class PutDraft;

/// In the format of its level. `command.body` is set, and keys are within limits.h. `draft` may be
/// null. Else it is of the command's one operation, and becomes the entry where that is an
/// envelope.
SharedBytes EncodeCommand(const Command& command, const PutDraft* draft = nullptr);
/// None: the bytes are of neither format. Level and kinds may be unknown, and the body not set.
std::optional<Command> DecodeCommand(std::string_view bytes);
/// Without a look at the body. 0 also of what cannot be read: that stops whoever applies it.
FeatureLevel LevelOfCommand(std::string_view bytes);

}  // namespace ringfort::wire
