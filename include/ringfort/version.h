// Which release this is.
#pragma once

namespace ringfort {

inline constexpr char kVersion[] = "0.6.4";

}  // namespace ringfort
