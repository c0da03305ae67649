// Parses and formats durations.
#include "duration.hpp"

#include "global_options.hpp"

#include <fmt/format.h>

#include <cmath>
#include <cstdlib>

namespace rowq::cli {

using namespace std::chrono_literals;

std::chrono::milliseconds parse_duration(std::string_view option, const std::string& text) {
    char* end = nullptr;
    const double count = std::strtod(text.c_str(), &end);
    const bool hexadecimal = text.find_first_of("xX") != std::string::npos;
    const std::string_view unit(end);
    const double factor = unit == "ms"  ? 1
                          : unit == "s" ? 1e3
                          : unit == "m" ? 60e3
                          : unit == "h" ? 3'600e3
                          : unit == "d" ? 86'400e3
                                        : 0;
    const bool starts_as_number =
        !text.empty() && (text[0] == '.' || (text[0] >= '0' && text[0] <= '9'));
    if (!starts_as_number || hexadecimal || factor == 0 || !std::isfinite(count))
        throw UsageError(fmt::format(
            "{}: \"{}\" is not a duration; write 500ms, 30s, 5m, 2h or 7d", option, text));
    if (count * factor > 3.2e12)
        throw UsageError(
            fmt::format("{}: \"{}\" exceeds the limit of about 100 years", option, text));
    return std::chrono::milliseconds(std::llround(count * factor));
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
