// Parses and formats durations.
#include "duration.hpp"

#include "global_options.hpp"

#include <rowq/config.hpp>

#include <fmt/format.h>

namespace rowq::cli {

using namespace std::chrono_literals;

std::chrono::milliseconds parse_duration(std::string_view option, const std::string& text) {
    return parse_option(option, rowq::parse_duration, text);
}

std::string format_relative_time(std::chrono::microseconds from_now) {
    const auto span = std::chrono::abs(from_now);
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(span).count();
    const std::string text = seconds >= 172'800 ? fmt::format("{}d", seconds / 86'400)
                             : seconds >= 7'200 ? fmt::format("{}h", seconds / 3'600)
                             : seconds >= 120   ? fmt::format("{}m", seconds / 60)
                                                : fmt::format("{}s", seconds);
    return from_now > 0us ? "in " + text : text + " ago";
}

} // namespace rowq::cli
