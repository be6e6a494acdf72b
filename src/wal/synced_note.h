// The side file that notes the newest batch known to be synced. It is not synced after each note,
// so after a crash of the machine it may show an older number: a lower bound [log.batch-numbers].
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "ringfort/status.h"
#include "wal/file.h"

namespace ringfort::wal {

inline constexpr std::string_view kSyncedNoteName = "synced";

/// One note.
struct Note {
  Incarnation incarnation;
  /// Every batch up to this one was synced; 0 before the first.
  std::uint64_t synced_through = 0;
  /// The log was found torn, and that is not yet written into the log itself.
  bool torn = false;
  /// Disk::BootId while the log is open with relaxed durability, else 0. If that boot ends first,
  /// whole batches may be gone without a trace [log.relaxed]. Not beside `torn`.
  std::uint64_t relaxed_in_boot = 0;

  bool operator==(const Note&) const = default;
};

/// A note as it stands in the file.
struct NoteSlot {
  Note note;
  /// How many were written before it.
  std::uint64_t turn = 0;
};
std::string EncodeNoteSlot(const NoteSlot& noted);
/// None: the bytes are no slot of this format, or its checksum is wrong.
std::optional<NoteSlot> DecodeNoteSlot(std::string_view bytes);

/// Two slots of 64 bytes in pages of their own, written in turns: a note torn by a crash leaves the
/// one before. Not thread-safe.
class SyncedNote {
 public:
  /// Makes the file, durably, with a first note.
  static Result<SyncedNote> Create(Directory& directory, const Note& note, Disk& disk);
  /// kNotFound when there is no file, kCorruption when it holds no valid note.
  static Result<SyncedNote> Open(Directory& directory, bool writable, Disk& disk);

  [[nodiscard]] const Note& note() const { return note_; }
  /// Writes the note; `sync` makes it last.
  Status Write(const Note& note, bool sync);
  /// Into both slots, durably: for a note that must hold also where one of them is damaged.
  Status WriteTwice(const Note& note);
  /// A write or sync of the log has failed, so the kernel may drop what it had. Of a relaxed log
  /// that was acknowledged: it counts as torn from now on [log.relaxed]. Returns `failure`; where
  /// the disk takes no note either, with what the operator must do instead.
  Status NoteFailure(Status failure);

 private:
  SyncedNote(File file, Note note, std::uint64_t turn)
      : file_(std::move(file)), note_(note), turn_(turn) {}

  File file_;
  Note note_;
  /// How many notes were written; its lowest bit names the slot of the newest.
  std::uint64_t turn_;
};

}  // namespace ringfort::wal
