// Timestamps and durations: parsing agrees with the C library, and formatting round-trips.
#include "core/foundation/base/value_conversions.hpp"
#include "duration.hpp"
#include "fuzz.hpp"
#include "global_options.hpp"

#include <ctime>
#include <string>

namespace rowq::test {

namespace {

using namespace detail;
using namespace std::chrono;

void check_round_trip(Timestamp instant) {
    constexpr Timestamp min = sys_days{year{0} / 1 / 1};
    constexpr Timestamp max = sys_days{year{10'000} / 1 / 1} - 1us;
    require(
        parse_timestamp(format_timestamp(instant)) == std::clamp(instant, min, max),
        "a timestamp round-trips, clamped to four-digit years");
}

void check_against_libc(std::string text, Timestamp parsed) {
    text.at(10) = ' ';
    std::tm fields{};
    const char* rest = ::strptime(text.c_str(), "%Y-%m-%d %H:%M:%S", &fields);
    require(rest != nullptr, "strptime accepts the timestamp");
    rest += std::strspn(rest, ".0123456789");
    std::tm zone{};
    require(*rest == '\0' || ::strptime(rest, "%z", &zone) != nullptr, "strptime accepts the zone");
    require(
        floor<seconds>(parsed).time_since_epoch().count() == ::timegm(&fields) - zone.tm_gmtoff,
        "the instant equals timegm's");
}

void check_duration(const std::string& text) {
    milliseconds parsed{};
    try {
        parsed = cli::parse_duration("--poll-interval", text);
    } catch (const cli::UsageError&) {
        return;
    }
    require(parsed >= 0ms && parsed < years(200), "a duration fits in nanoseconds");
    require(
        cli::parse_duration("--poll-interval", std::to_string(parsed.count()) + "ms") == parsed,
        "a duration round-trips");
}

} // namespace

void fuzz(std::string_view input) {
    if (const auto parsed = parse_timestamp(input)) {
        check_against_libc(std::string(input), *parsed);
        check_round_trip(*parsed);
    }
    check_round_trip(Timestamp(microseconds(number_from<std::int64_t>(input))));
    check_duration(std::string(input));
}

} // namespace rowq::test
