// Which of the mistakes in a planted program is at work. plant.py writes the code that asks.
#pragma once

#include <string_view>

namespace ringfort {

/// What the environment variable RINGFORT_MISTAKE names; empty: none. A name that no patch has ends
/// the program before `main`, with exit code 2.
extern const std::string_view kPlantedMistake;

inline bool IsPlanted(std::string_view mistake) {
  return kPlantedMistake == mistake;
}

}  // namespace ringfort
