// What a caller of the C interface gives, in the types of ringfort::Client.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ringfort/c.h"
#include "ringfort/client.h"

namespace ringfort::sdk {

std::string_view ViewOf(ringfort_bytes bytes);
std::string TextOf(ringfort_bytes bytes);
Key KeyOf(const ringfort_key& key);
std::vector<Key> KeysOf(const ringfort_key* keys, std::size_t count);

/// What the caller gave, as far as this library knows it; or why that cannot be done.
Result<ringfort_options> Read(const ringfort_options* given, std::uint32_t known_flags);
Timeout TimeoutOf(const ringfort_options& options);
Consistency ConsistencyOf(const ringfort_options& options);
std::optional<Version> VersionOf(const ringfort_options& options);
TimeToLive TtlOf(const ringfort_options& options);
Condition ConditionOf(const ringfort_options& options);
CounterOptions CounterOf(const ringfort_options& options);
MaxAge AgeOf(const ringfort_options& options);
bool IsLoose(const ringfort_options& options);
CallOptions CallOf(const ringfort_options& options);
GetOptions GetOf(const ringfort_options& options);
/// NULL: all sort keys.
ScanRange RangeOf(const ringfort_range* range);
ScanOptions ScanOf(const ringfort_options& options);

}  // namespace ringfort::sdk
