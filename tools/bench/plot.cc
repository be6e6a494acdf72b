#include "tools/bench/plot.h"

#include <algorithm>
#include <cmath>
#include <ostream>
#include <sstream>

namespace ringfort::bench {
namespace {

// Of one chart, in pixels.
constexpr double kLeft = 80;
constexpr double kWidth = 680;
constexpr double kHeight = 180;

struct Series {
  const char* name;
  const char* colour;
  double PlotPoint::* value;
};

/// From 0, in at most five steps of 1, 2 or 5 times a power of ten.
struct Axis {
  Axis(const std::vector<PlotPoint>& points, double PlotPoint::* value) {
    double most = 1e-3;
    for (const PlotPoint& point : points) most = std::max(most, point.*value);
    const double power = std::pow(10, std::floor(std::log10(most / 5)));
    for (const int factor : {10, 5, 2, 1}) {
      if (5 * factor * power >= most) step = factor * power;
    }
    steps = static_cast<int>(std::ceil(most / step));
  }
  [[nodiscard]] double PartOf(double value) const { return value / (step * steps); }

  double step = 1;
  int steps = 1;
};

void DrawText(double x, double y, const std::string& style, const auto& text, std::ostream& out) {
  out << "<text x='" << x << "' y='" << y << "' style='" << style << "'>" << text << "</text>\n";
}

/// The first series is the highest.
void DrawChart(double top, const std::vector<Series>& all, const std::vector<PlotPoint>& points,
               std::ostream& out) {
  const Axis time(points, &PlotPoint::seconds);
  const Axis values(points, all.front().value);
  const auto x = [&](double seconds) { return kLeft + kWidth * time.PartOf(seconds); };
  const auto y = [&](double value) { return top + kHeight * (1 - values.PartOf(value)); };
  for (int i = 0; i <= values.steps; ++i) {
    const double at = y(i * values.step);
    out << "<path stroke='#ddd' d='M" << kLeft << " " << at << "h" << kWidth << "'/>\n";
    DrawText(kLeft - 8, at + 4, "text-anchor:end", i * values.step, out);
  }
  for (int i = 0; i <= time.steps; ++i) {
    DrawText(x(i * time.step), y(0) + 18, "text-anchor:middle", i * time.step, out);
  }
  double legend = kLeft;
  for (const Series& series : all) {
    DrawText(legend, top - 10, std::string("fill:") + series.colour, series.name, out);
    legend += 140;
    out << "<path class='series' fill='none' stroke-width='2' stroke-linecap='round' stroke='"
        << series.colour << "' d='";
    bool begun = false;
    for (const PlotPoint& point : points) {
      // Where nothing was answered there is no latency: 0 would look like the best of the run.
      const bool known = point.per_second > 0 || series.value == &PlotPoint::per_second;
      if (known) {
        out << (begun ? "L" : "M") << x(point.seconds) << "," << y(point.*series.value)
            << (begun ? "" : "h0");  // A point alone is a dot.
      }
      begun = known;
    }
    out << "'/>\n";
  }
}

}  // namespace

std::string PlotSvg(const std::string& title, const std::vector<PlotPoint>& points) {
  std::ostringstream out;
  out << "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 800 550' font-family='sans-serif'"
      << " font-size='13'>\n<title>" << title << "</title>\n"
      << "<rect width='800' height='550' fill='white'/>\n";
  DrawText(kLeft, 28, "font-size:16px", title, out);
  DrawChart(70, {{"requests a second", "#1f5fa8", &PlotPoint::per_second}}, points, out);
  DrawChart(315,
            {{"latency p99, ms", "#b3400b", &PlotPoint::p99_ms},
             {"latency p50, ms", "#1f5fa8", &PlotPoint::p50_ms}},
            points, out);
  DrawText(kLeft + kWidth / 2, 536, "text-anchor:middle", "seconds", out);
  out << "</svg>\n";
  return out.str();
}

}  // namespace ringfort::bench
