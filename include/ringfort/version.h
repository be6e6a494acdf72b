// Which release this is.
#pragma once

namespace ringfort {

inline constexpr char kVersion[] = "0.9.1";

}  // namespace ringfort
