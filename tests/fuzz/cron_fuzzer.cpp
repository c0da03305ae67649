// Cron expressions: each is rejected with a printable error, or has a next time that matches it.
#include "features/cron/timing.hpp"
#include "fuzz.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/text.hpp>

#include <functional>
#include <optional>
#include <string>

namespace rowq::test {

namespace {

using namespace detail::cron;
using namespace std::chrono;

void check_next_match(const CronExpression& expression, LocalMinute start) {
    const auto next = expression.next(start);
    require(next > start && next - start < years(9), "the next match is within eight years");
    require(expression.matches(next), "the next match matches");
    for (auto time = start + 1min; time < std::min(next, start + days(2)); time += 1min)
        require(!expression.matches(time), "no earlier minute matches");
}

// Lord Howe Island moves its clocks by half an hour.
void check_zones(std::string_view text, Timestamp start) {
    for (const char* zone : {"UTC", "America/Santiago", "Australia/Lord_Howe"}) {
        const Timing timing({.cron = std::string(text), .time_zone = zone});
        const auto next = timing.next(start);
        require(next > start, "time advances");
        require(timing.next(next - 1us) == next, "a run does not depend on when it is asked for");
        require(timing.next(next) > next, "a run happens once");
    }
}

} // namespace

void fuzz(std::string_view input) {
    std::optional<CronExpression> expression;
    try {
        expression.emplace(input);
    } catch (const Error& error) {
        require(error.code() == ErrorCode::invalid_config, "a mistake is invalid_config");
        require(printable(error.what()) == error.what(), "the error is printable");
        return;
    }
    const minutes start(std::hash<std::string_view>()(input) % (100 * 525'600));
    check_next_match(*expression, LocalMinute(start));
    check_zones(input, Timestamp(start));
}

} // namespace rowq::test
