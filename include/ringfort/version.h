// Which release this is.
#pragma once

namespace ringfort {

inline constexpr char kVersion[] = "0.10.0";

}  // namespace ringfort
