// Which release this is.
#pragma once

namespace ringfort {

inline constexpr char kVersion[] = "0.11.5";

}  // namespace ringfort
