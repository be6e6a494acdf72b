// Takes a snapshot from one store to another.
#pragma once

#include <string>

#include "storage/shard_store.h"

namespace ringfort::rocks {

/// All of its bytes that `to` lacks. Does not finish the import.
inline Status Carry(const storage::Snapshot& from, storage::Import* to) {
  while (to->position().file < from.files().size()) {
    const storage::Import::Position at = to->position();
    const Result<std::string> bytes = from.Read(at.file, at.offset, 64 << 10);
    if (!bytes.ok()) return bytes.status();
    if (Status written = to->Write(at, *bytes); !written.ok()) return written;
  }
  return {};
}

/// Makes the map `name` of it.
inline Status Install(const storage::Snapshot& from, storage::ShardStore* to,
                      storage::ShardStore::Name name) {
  const auto import = to->BeginImport(name, from.applied(), from.files());
  if (!import.ok()) return import.status();
  if (Status carried = Carry(from, import->get()); !carried.ok()) return carried;
  return (*import)->Finish();
}

}  // namespace ringfort::rocks
