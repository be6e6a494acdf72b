#include "base/pieces.h"

#include <thread>

namespace ringfort {

void YieldProcessor() {
  std::this_thread::yield();
}

void AppendInPieces(std::string_view bytes, std::string* to) {
  if (bytes.size() > kPieceBytes) to->reserve(to->size() + bytes.size());
  ForEachPiece(bytes, [to](std::string_view piece) {
    to->append(piece);
    return true;
  });
}

}  // namespace ringfort
