// Work on many bytes, with room for other threads in between (decision 0038).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace ringfort {

/// What is copied, encrypted, sent or written at a time: some tens of microseconds of work.
inline constexpr std::size_t kPieceBytes = std::size_t{64} << 10;

/// Lets a thread run that waits for this processor. Where none does, it returns at once.
void YieldProcessor();

/// Calls `take(std::string_view)` with each piece in order, at least once, until it returns false.
template <typename Take>
void ForEachPiece(std::string_view bytes, const Take& take) {
  while (take(bytes.substr(0, kPieceBytes)) && bytes.size() > kPieceBytes) {
    bytes.remove_prefix(kPieceBytes);
    YieldProcessor();
  }
}

/// `to` has room for them. Returns their end there.
inline char* CopyInPieces(std::string_view bytes, char* to) {
  ForEachPiece(bytes, [&to](std::string_view piece) {
    to += piece.copy(to, piece.size());
    return true;
  });
  return to;
}

/// `bytes` are no part of `to`.
void AppendInPieces(std::string_view bytes, std::string* to);

}  // namespace ringfort
