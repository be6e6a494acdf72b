#include "tests/sim/mistakes/planted.h"

#include <cstdio>
#include <cstdlib>

namespace ringfort {
namespace {

std::string_view MistakeOfEnvironment() {
  const char* const named = std::getenv("RINGFORT_MISTAKE");
  if (named == nullptr) return {};
  for (const std::string_view known : {RINGFORT_MISTAKES}) {
    if (known == named) return known;
  }
  std::fprintf(stderr,
               "error: RINGFORT_MISTAKE=%s: no such mistake (name a patch of tests/sim/mistakes/ "
               "or tests/chaos/, without '.patch')\n",
               named);
  std::exit(2);
}

}  // namespace

const std::string_view kPlantedMistake = MistakeOfEnvironment();

}  // namespace ringfort
