// For tests that judge a time: the figures are those of an optimized build without a sanitizer.
#pragma once

namespace ringfort {

#if defined(__OPTIMIZE__) && !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
inline constexpr bool kAsUsersRunIt = true;
#else
inline constexpr bool kAsUsersRunIt = false;
#endif

}  // namespace ringfort
