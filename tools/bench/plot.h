// A run of ringfort-bench as a picture.
#pragma once

#include <string>
#include <vector>

namespace ringfort::bench {

/// Of the interval that ended `seconds` after the warm-up.
struct PlotPoint {
  double seconds = 0;
  double per_second = 0;
  double p50_ms = 0;
  double p99_ms = 0;
};

/// An SVG of rate and latency over time; all axes begin at 0. The lines of latency break where the
/// rate is 0. `title` holds no markup. Pure.
std::string PlotSvg(const std::string& title, const std::vector<PlotPoint>& points);

}  // namespace ringfort::bench
