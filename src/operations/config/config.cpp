// Applies a configuration, and parses the values that it shares with the command line.
#include "core/foundation/base/value_conversions.hpp"
#include "operations/config/options.hpp"

#include <rowq/config.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdlib>

namespace rowq {

namespace {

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
    if (on_death) target.on_death(*on_death, on_death_queue);
    detail::config::apply_declared(*this, detail::Access::options(target));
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
    detail::config::apply_declared(*this, target);
    if (worker_pool) target.workers(*worker_pool, share);
    if (sql) target.sql(*sql);
    return target;
}

std::string Config::url() const {
    if (auto value = environment_value("ROWQ_DB"); !value.empty()) return value;
    if (!db && !db_env && std::getenv("ROWQ_DB") != nullptr)
        throw Error(
            ErrorCode::invalid_config,
            "the variable ROWQ_DB is empty: set it to a connection URL, or unset it to use "
            "sqlite:rowq.db");
    if (!db_env) return db.value_or("sqlite:rowq.db");
    if (auto value = environment_value(*db_env); !value.empty()) return value;
    throw Error(
        ErrorCode::invalid_config,
        fmt::format(
            "{}: db_env names the variable {}, which is not set: set it to the connection URL",
            file, *db_env));
}

std::vector<std::string> Config::secret_variables() const {
    std::vector<std::string> names{"ROWQ_UI_TOKEN"};
    const auto add = [&](const JobOptions& options) {
        if (const auto& name = options.handler.secret_env) names.push_back(*name);
    };
    add(defaults);
    std::ranges::for_each(relays, add);
    for (const auto& one : subscriptions) {
        add(one);
        std::ranges::for_each(one.kinds, add);
    }
    return names;
}

BrokerOptions Config::broker_options(BrokerOptions options) const {
    detail::config::apply_declared(*this, options);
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

std::size_t parse_size(std::string_view text) {
    double count = 0;
    const auto number = std::from_chars(text.data(), text.data() + text.size(), count);
    std::string_view unit(number.ptr, text.data() + text.size());
    if (unit.ends_with('B')) unit.remove_suffix(1);
    const double factor = unit == "M"    ? 1e6
                          : unit == "G"  ? 1e9
                          : unit == "Mi" ? 0x1p20
                          : unit == "Gi" ? 0x1p30
                                         : 0;
    const double bytes = count * factor;
    if (number.ec != std::errc() || !(bytes >= 1 && bytes <= static_cast<double>(SIZE_MAX / 2)))
        reject_config_value(text, "is not a size; write 500MB, 2GB or 512MiB");
    return static_cast<std::size_t>(bytes);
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
