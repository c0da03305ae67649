// Draws the SVG throughput plot: a panel per database and claim strategy, a line per consumer.
#include "harness/results.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

namespace rowq::bench {

namespace {

constexpr int columns = 3;
constexpr double width = 300;
constexpr double height = 270;
constexpr double left = 60; // this and the next three values bound the plot area in a panel
constexpr double right = 280;
constexpr double top = 110;
constexpr double bottom = 235;

constexpr std::array colors{"#c2410c", "#64748b", "#0f766e", "#7c3aed", "#0284c7"};

std::string text_at(
    double x, double y, std::string_view text, std::string_view anchor = "start",
    std::string_view color = "#334155") {
    return fmt::format(
        R"(<text x="{:.0f}" y="{:.0f}" text-anchor="{}" fill="{}">{}</text>)"
        "\n",
        x, y, anchor, color, text);
}

std::string panel(const CaseResults& results, const std::vector<std::size_t>& workers) {
    double highest = 0;
    for (const Series& each : results.series)
        for (const std::size_t count : workers)
            highest = std::max(highest, median(each.rates(count)));
    const double step =
        (right - left) / static_cast<double>(std::max<std::size_t>(workers.size(), 2) - 1);
    const auto height_of = [&](double rate) { return bottom - (bottom - top) * rate / highest; };

    std::string svg = text_at(left, 20, results.name);
    for (const double rate : {0.0, highest / 2, highest}) {
        const double y = height_of(rate);
        svg += fmt::format(
            R"(<path d="M{} {:.0f}H{}" stroke="#e2e8f0"/>)"
            "\n",
            left, y, right);
        svg += text_at(left - 6, y + 4, fmt::format("{:.0f}", rate), "end");
    }
    for (std::size_t i = 0; i < workers.size(); ++i)
        svg += text_at(
            left + step * static_cast<double>(i), bottom + 18, fmt::format("{}", workers[i]),
            "middle");
    for (std::size_t consumer = 0; consumer < results.series.size(); ++consumer) {
        const auto* const color = colors.at(consumer);
        std::string points;
        for (std::size_t i = 0; i < workers.size(); ++i)
            points += fmt::format(
                "{:.0f},{:.0f} ", left + step * static_cast<double>(i),
                height_of(median(results.series[consumer].rates(workers[i]))));
        svg += fmt::format(
            R"(<polyline points="{}" fill="none" stroke="{}" stroke-width="{}"/>)"
            "\n",
            points, color, consumer == 0 ? 3 : 1.5);
        svg += text_at(
            left, 36 + 15 * static_cast<double>(consumer), results.series[consumer].consumer.name,
            "start", color);
    }
    return svg;
}

} // namespace

std::string throughput_plot(
    const std::vector<CaseResults>& cases, const std::vector<std::size_t>& workers) {
    const auto rows = (cases.size() + columns - 1) / columns;
    const double total = height * static_cast<double>(rows) + 20;
    std::string svg = fmt::format(
        R"(<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {0} {1}" width="{0}" height="{1}" )"
        R"(font-family="sans-serif" font-size="12"><rect width="100%" height="100%" fill="white"/>)"
        "\n",
        width * columns, total);
    for (std::size_t i = 0; i < cases.size(); ++i) {
        const std::size_t column = i % columns;
        const std::size_t row = i / columns;
        svg += fmt::format(
            "<g transform=\"translate({},{})\">\n{}</g>\n", width * static_cast<double>(column),
            height * static_cast<double>(row), panel(cases[i], workers));
    }
    return svg + text_at(left, total - 8, "jobs per second by worker count") + "</svg>\n";
}

} // namespace rowq::bench
