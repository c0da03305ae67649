// Applies a configuration, and parses the values that it shares with the command line.
#include "base/value_conversions.hpp"

#include <rowq/config.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdlib>

namespace rowq {

namespace {

template <class Target>
void apply_job_options(const Config::JobOptions& options, Target& target) {
    if (options.max_attempts) target.max_attempts(*options.max_attempts);
    if (options.backoff) target.backoff(options.backoff->first, options.backoff->second);
    if (options.timeout) target.timeout(*options.timeout);
}

std::string environment_value(const std::string& name) {
    const char* value = std::getenv(name.c_str());
    return value != nullptr ? value : "";
}

[[noreturn]] void reject_config_value(std::string_view text, std::string_view problem) {
    throw Error(ErrorCode::invalid_config, fmt::format("\"{}\" {}", text, problem));
}

} // namespace

Kind Config::Kind::apply_to(rowq::Kind target) const {
    for (const auto& alias : aliases) target.alias(alias);
    apply_job_options(*this, target);
    return target;
}

Config::Kind Config::Subscription::kind(std::string_view name) const {
    for (auto one : kinds) {
        const auto alias = std::ranges::find(one.aliases, name);
        if (alias != one.aliases.end()) std::swap(one.name, *alias);
        if (one.name == name) return one;
    }
    const JobOptions& inherited = *this;
    return {inherited, std::string(name)};
}

Subscription Config::Subscription::apply_to(rowq::Subscription target) const {
    apply_job_options(*this, target);
    if (workers) target.workers(*workers);
    if (worker_pool) target.workers(*worker_pool, {share.priority, share.weight, workers});
    if (max_in_flight) target.max_in_flight(*max_in_flight);
    if (batch) target.batch(*batch);
    if (batch && batch_wait) target.batch_wait(*batch_wait);
    if (sync_settle) target.sync_settle(*sync_settle);
    if (lease) target.lease(*lease);
    if (poll_interval) target.poll_interval(*poll_interval);
    if (!dead_letter.empty()) target.dead_letter(dead_letter);
    if (keep_done) target.keep_done(*keep_done);
    if (keep_dead) target.keep_dead(*keep_dead);
    if (order) target.order(*order);
    if (fair) target.fair(*fair);
    if (sql) target.sql(*sql);
    return target;
}

std::string Config::url() const {
    if (auto value = environment_value("ROWQ_DB"); !value.empty()) return value;
    if (!db_env) return db.value_or("sqlite:rowq.db");
    if (auto value = environment_value(*db_env); !value.empty()) return value;
    throw Error(
        ErrorCode::invalid_config,
        fmt::format(
            "{}: db_env names the variable {}, which is not set: set it to the connection URL",
            file, *db_env));
}

BrokerOptions Config::broker_options(BrokerOptions options) const {
    if (grace) options.grace(*grace);
    if (pool_size) options.pool_size(*pool_size);
    if (connect_timeout) options.connect_timeout(*connect_timeout);
    if (statement_timeout) options.statement_timeout(*statement_timeout);
    if (log_format && !detail::Access::config(options).observer)
        options.observer(log_observer(*log_format));
    if (!on_connect.empty())
        options.on_connect([statements = on_connect](NewConnection& connection) {
            for (const auto& statement : statements) connection.run(statement);
        });
    return options;
}

const Config::Subscription& Config::subscription(
    std::string_view queue, std::string_view table) const {
    const auto matches = [&](const Subscription& one) {
        return one.queue == queue && (table.empty() || one.table == table);
    };
    const auto count = std::ranges::count_if(subscriptions, matches);
    if (count == 1) return *std::ranges::find_if(subscriptions, matches);
    throw Error(
        ErrorCode::invalid_config,
        fmt::format(
            "{} has {} subscriptions to the queue \"{}\": {}", file, count, queue,
            count == 0 ? "add a [[subscription]]" : "name the table too"));
}

std::chrono::milliseconds parse_duration(std::string_view text) {
    double count = 0;
    const auto number = std::from_chars(text.data(), text.data() + text.size(), count);
    const std::string_view unit(number.ptr, text.data() + text.size());
    const double factor = unit == "ms"  ? 1
                          : unit == "s" ? 1e3
                          : unit == "m" ? 60e3
                          : unit == "h" ? 3'600e3
                          : unit == "d" ? 86'400e3
                                        : 0;
    if (number.ec != std::errc() || text.starts_with('-') || factor == 0 || !std::isfinite(count))
        reject_config_value(text, "is not a duration; write 500ms, 30s, 5m, 2h or 7d");
    if (count * factor > 3.2e12) reject_config_value(text, "exceeds the limit of about 100 years");
    return std::chrono::milliseconds(std::llround(count * factor));
}

BackoffRange parse_backoff(std::string_view text) {
    const auto dots = text.find("..");
    if (dots == std::string_view::npos || text.find("...") != std::string_view::npos)
        reject_config_value(text, "is not a range of delays; write MIN..MAX, such as 10s..1h");
    const BackoffRange range{
        parse_duration(text.substr(0, dots)), parse_duration(text.substr(dots + 2))};
    if (range.first > range.second) reject_config_value(text, "must start with the shorter delay");
    return range;
}

Rate parse_rate(std::string_view text) {
    const auto slash = text.find('/');
    const auto jobs = detail::parse_number<std::int64_t>(text.substr(0, slash));
    if (!jobs || slash == std::string_view::npos || slash + 1 == text.size())
        reject_config_value(text, "is not a rate; write 100/s, 600/m or 5/10s");
    std::string period(text.substr(slash + 1));
    if (period.find_first_of("0123456789") == std::string::npos) period.insert(0, 1, '1');
    const Rate rate{*jobs, parse_duration(period)};
    if (rate.jobs < 1 || rate.jobs > max_limit || rate.period.count() < 1 ||
        rate.period > max_rate_period)
        throw Error(
            ErrorCode::invalid_config,
            fmt::format("a rate needs 1 to {} jobs, and a period of 1ms to 744h", max_limit));
    return rate;
}

} // namespace rowq
