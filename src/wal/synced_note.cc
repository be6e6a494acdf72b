// Slot: magic "RFSYNCED", turn, incarnation (high, low), batch, torn: u64 each; XXH3 of those.
// Torn is 0, 1, or Note::relaxed_in_boot, which releases up to 0.11.1 take for 1.
#include "wal/synced_note.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "features/features.h"

namespace ringfort::wal {
namespace {

constexpr std::string_view kNoteMagic = "RFSYNCED";
/// A later format has its number at the end.
constexpr std::string_view kNoteMagicStart = "RFSYNCE";
constexpr std::size_t kSlotBytes = 56;
constexpr std::size_t kSlotStride = 4096;

}  // namespace

std::string EncodeNoteSlot(const NoteSlot& noted) {
  const auto& [note, turn] = noted;
  std::string slot(kNoteMagic);
  AppendLittle(&slot, turn);
  AppendLittle(&slot, note.incarnation.high);
  AppendLittle(&slot, note.incarnation.low);
  AppendLittle(&slot, note.synced_through);
  AppendLittle(&slot, note.torn ? std::uint64_t{1} : note.relaxed_in_boot);
  AppendLittle(&slot, Hash64(slot));
  return slot;
}

std::optional<NoteSlot> DecodeNoteSlot(std::string_view bytes) {
  if (bytes.size() != kSlotBytes || !bytes.starts_with(kNoteMagic)) return std::nullopt;
  const char* at = bytes.data();
  if (LoadLittle<std::uint64_t>(at + 48) != Hash64(bytes.substr(0, 48))) return std::nullopt;
  NoteSlot slot;
  slot.turn = LoadLittle<std::uint64_t>(at + 8);
  slot.note.incarnation.high = LoadLittle<std::uint64_t>(at + 16);
  slot.note.incarnation.low = LoadLittle<std::uint64_t>(at + 24);
  slot.note.synced_through = LoadLittle<std::uint64_t>(at + 32);
  const auto torn = LoadLittle<std::uint64_t>(at + 40);
  slot.note.torn = torn == 1;
  slot.note.relaxed_in_boot = torn > 1 ? torn : 0;
  return slot;
}

Result<SyncedNote> SyncedNote::Create(Directory& directory, const Note& note, Disk& disk) {
  const std::string temporary = std::string(kSyncedNoteName) + ".new";
  Result<File> file = File::Create(directory.PathOf(temporary), disk);
  if (!file.ok()) return file.status();
  std::string contents = EncodeNoteSlot({note, 0});
  contents.resize(2 * kSlotStride);
  if (Status status = file->WriteAt(0, contents); !status.ok()) return status;
  if (Status status = file->Sync(); !status.ok()) return status;
  const std::string name(kSyncedNoteName);
  if (Status status = directory.Rename(temporary, name); !status.ok()) return status;
  if (Status status = directory.Sync(); !status.ok()) return status;
  file->set_path(directory.PathOf(name));
  return SyncedNote(std::move(*file), note, 0);
}

Result<SyncedNote> SyncedNote::Open(Directory& directory, bool writable, Disk& disk) {
  Result<File> file = File::Open(directory.PathOf(kSyncedNoteName), writable, disk);
  if (!file.ok()) return file.status();
  const Result<std::uint64_t> size = file->size_bytes();
  if (!size.ok()) return size.status();
  std::optional<NoteSlot> newest;
  bool newer = false;
  if (*size == 2 * kSlotStride) {
    for (std::uint64_t i = 0; i < 2; ++i) {
      char bytes[kSlotBytes];
      Status status = file->ReadAt(i * kSlotStride, bytes, sizeof(bytes));
      if (!status.ok()) return status;
      const char format = bytes[kNoteMagicStart.size()];
      newer = newer || (std::string_view(bytes, sizeof(bytes)).starts_with(kNoteMagicStart) &&
                        format >= '2' && format <= '9');
      const std::optional<NoteSlot> slot = DecodeNoteSlot(std::string_view(bytes, sizeof(bytes)));
      if (slot && (!newest || slot->turn > newest->turn)) newest = slot;
    }
  }
  if (!newest && newer) return features::UnknownFormat(file->path());
  if (!newest) {
    return Status(
        Code::kCorruption,
        file->path() +
            " holds no valid note, so nobody knows how far the log must reach (a node sets such "
            "a log aside at its start, and its peers fill it again)");
  }
  return SyncedNote(std::move(*file), newest->note, newest->turn);
}

Status SyncedNote::Write(const Note& note, bool sync) {
  ++turn_;
  const std::uint64_t offset = (turn_ & 1) * kSlotStride;
  if (Status status = file_.WriteAt(offset, EncodeNoteSlot({note, turn_})); !status.ok())
    return status;
  note_ = note;
  return sync ? file_.Sync() : Status::Ok();
}

Status SyncedNote::WriteTwice(const Note& note) {
  const Status status = Write(note, /*sync=*/true);
  return status.ok() ? Write(note, /*sync=*/true) : status;
}

Status SyncedNote::NoteFailure(Status failure) {
  if (note_.relaxed_in_boot == 0) return failure;
  const Note torn{note_.incarnation, note_.synced_through, /*torn=*/true};
  if (WriteTwice(torn).ok()) return failure;
  return {failure.code(),
          failure.message() +
              "; with --durability=relaxed the node may have lost writes, and cannot note that "
              "(reboot its machine before you start it again)",
          failure.effect()};
}

}  // namespace ringfort::wal
