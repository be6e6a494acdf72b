// What a node would know of the cluster after a crash.
#pragma once

#include <filesystem>

#include "ringfort/disk.pb.h"
#include "wal/identity_file.h"

namespace ringfort::integration {

/// The map in a node's data directory; an empty one while there is none.
inline proto::ClusterMap StoredMap(const std::filesystem::path& data_dir) {
  const auto stored = wal::LoadBlob(data_dir / "identity");
  proto::Identity identity;
  if (!stored.ok() || !identity.ParseFromString(stored->value_or(""))) return {};
  return identity.map();
}

}  // namespace ringfort::integration
