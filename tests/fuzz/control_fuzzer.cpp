// The contents of the control tables: whatever a row holds, it is read into values that are safe to
// use, or is rejected. The input is a JSON or text column, and its lines are the columns of a row.
#include "core/foundation/base/json_object.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "features/control/heartbeat.hpp"
#include "features/cron/definition.hpp"
#include "features/limits/limit_store.hpp"
#include "features/limits/limit_usage.hpp"
#include "fuzz.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/text.hpp>

#include <nlohmann/json.hpp>

#include <chrono>
#include <string>

namespace rowq::test {

namespace {

using namespace detail;

constexpr Timestamp now{std::chrono::years(56)};

void check_heartbeat(std::string_view input) {
    WorkerInfo worker{.heartbeat_at = now};
    control::decode_status(input, worker);
    require(worker.error.empty() || worker.subscriptions.empty(), "a bad status is skipped whole");
    require(worker.started_at <= now, "a worker starts before its heartbeat");
    WorkerInfo again{.heartbeat_at = now};
    control::decode_status(control::encode_status(worker), again);
    require(again.error.empty(), "rowq can read what it writes");
    require(again.subscriptions.size() == worker.subscriptions.size(), "no subscription is lost");
}

void check_definition(std::string_view input) try {
    auto schedule = cron::decode_definition(input);
    schedule.name = "name";
    cron::check_schedule(schedule);
    const auto text = cron::encode_definition(schedule);
    require(cron::encode_definition(cron::decode_definition(text)) == text, "it round-trips");
} catch (const Error& error) {
    require(
        error.code() == ErrorCode::schema || error.code() == ErrorCode::invalid_config,
        "a bad definition is reported as such");
}

// An empty line is NULL.
db::Result limit_row(std::string_view input) {
    db::Result row;
    row.columns = 8;
    while (row.values.size() < row.columns) {
        const auto line = input.substr(0, input.find('\n'));
        input.remove_prefix(std::min(line.size() + 1, input.size()));
        row.values.push_back(line.empty() ? Value() : Value(std::string(line)));
    }
    return row;
}

void check_limit(std::string_view input) {
    const auto row = limit_row(input);
    const auto is_set = [&](std::size_t column) {
        return !std::holds_alternative<Null>(row.at(0, column));
    };
    const auto limits = limits::decode_limits(row);
    const Limit limit = limits.begin()->second.restriction.value_or(Limit());
    require(limit.concurrency.has_value() == is_set(2), "no value lifts a concurrency limit");
    require(limit.rate.has_value() == is_set(3), "no value lifts a rate limit");
    if (!limit.rate) return;
    const limits::TokenBucket bucket(
        *limit.rate, clamped_time<Timestamp::duration>(row.at(0, 6)), now);
    require(bucket.tokens() <= limit.rate->effective_burst(), "no usage exceeds the burst");
}

} // namespace

void fuzz(std::string_view input) {
    if (const auto value = parse_json(input))
        require(nlohmann::json(*value) == *value, "a parsed value can be copied and compared");
    check_heartbeat(input);
    check_definition(input);
    check_limit(input);
    const auto usage = limits::decode_usage(input);
    require(limits::decode_usage(limits::encode_usage(usage)) == usage, "usage round-trips");
    const auto word = shell_word(input);
    require(
        word.find_first_of("`\"\n") == std::string::npos && printable(word) == word,
        "a stored name cannot end a suggested command");
}

} // namespace rowq::test
