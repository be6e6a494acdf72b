// What the column family of a replica is called: "shard-12-gen-3".
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "storage/shard_store.h"

namespace ringfort::rocks {

std::string FamilyName(storage::ShardStore::Name name);
/// None: FamilyName makes no such text.
std::optional<storage::ShardStore::Name> ParseFamilyName(std::string_view text);

}  // namespace ringfort::rocks
