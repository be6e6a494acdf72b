#include "tools/bench/plot.h"

#include <gtest/gtest.h>

#include <string>

namespace ringfort::bench {
namespace {

TEST(Plot, AnOutageHasARateButNoLatency) {
  const std::string svg = PlotSvg("put", {{1, 100, 1, 2}, {2, 0, 0, 0}, {3, 100, 1, 2}});
  std::string strokes;
  for (auto at = svg.find("'series'"); at != std::string::npos; at = svg.find("'series'", at)) {
    for (; svg[at] != '>'; ++at) {
      if (svg[at] == 'M' || svg[at] == 'L') strokes += svg[at];
    }
    strokes += ' ';
  }
  EXPECT_EQ(strokes, "MLL MM MM ");
}

}  // namespace
}  // namespace ringfort::bench
