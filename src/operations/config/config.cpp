// Applies a configuration, and parses the values that it shares with the command line.
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/text.hpp"
#include "operations/config/options.hpp"

#include <rowq/config.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdlib>

namespace rowq {

namespace {

struct Quantity {
    double count = 0;
    std::string_view unit;
};

// Removes a number and the letters after it from the start of `text`. Spaces may follow either.
// Returns nothing unless the number is finite and not negative.
std::optional<Quantity> take_quantity(std::string_view& text) {
    Quantity quantity;
    const auto number = std::from_chars(text.data(), text.data() + text.size(), quantity.count);
    if (number.ec != std::errc() || text.starts_with('-') || !std::isfinite(quantity.count))
        return std::nullopt;
    const auto take_up_to = [&](std::size_t end) {
        const auto part = text.substr(0, end);
        text.remove_prefix(part.size());
        return part;
    };
    take_up_to(static_cast<std::size_t>(number.ptr - text.data()));
    take_up_to(text.find_first_not_of(' '));
    quantity.unit = take_up_to(text.find_first_of(" 0123456789"));
    take_up_to(text.find_first_not_of(' '));
    return quantity;
}

// Returns 0 for an unknown unit. Months and years have no fixed length, and "M" could mean either minutes or months.
double milliseconds_in(std::string_view unit) {
    constexpr std::array<std::pair<std::string_view, double>, 6> units{
        {{" ms msec millisecond milliseconds ", 1},
         {" s sec secs second seconds ", 1e3},
         {" m min mins minute minutes ", 60e3},
         {" h hr hrs hour hours ", 3'600e3},
         {" d day days ", 86'400e3},
         {" w week weeks ", 604'800e3}}};
    for (const auto& [names, length] : units) {
        if (names.find(fmt::format(" {} ", unit)) != std::string_view::npos) return length;
    }
    return 0;
}

// Returns 0 for an unknown unit.
double bytes_in(std::string_view given) {
    auto unit = detail::sql::lower(given);
    if (unit == "b") return 1;
    if (unit.ends_with('b')) unit.pop_back();
    const bool is_binary = unit.ends_with('i');
    if (is_binary) unit.pop_back();
    const auto power = std::string_view("kmgtpe").find(unit);
    if (unit.size() != 1 || power == std::string_view::npos) return 0;
    return std::pow(is_binary ? 1024 : 1000, power + 1);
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
    double total = 0;
    auto rest = text;
    do {
        const auto part = take_quantity(rest);
        const double length = part ? milliseconds_in(part->unit) : 0;
        if (!part || length == 0)
            reject_config_value(text, "is not a duration; write 500ms, 30s, 5m, 2h or 7d");
        total += part->count * length;
    } while (!rest.empty());
    if (total > 3.2e12) reject_config_value(text, "exceeds the limit of about 100 years");
    return std::chrono::milliseconds(std::llround(total));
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
    auto rest = text;
    const auto size = take_quantity(rest);
    const double bytes = size && rest.empty() ? std::round(size->count * bytes_in(size->unit)) : 0;
    if (bytes < 1 || bytes >= static_cast<double>(SIZE_MAX / 2))
        reject_config_value(text, "is not a size; write 500MB, 2GB or 512MiB");
    return static_cast<std::size_t>(bytes);
}

Rate parse_rate(std::string_view text) {
    const auto slash = text.find('/');
    const auto count = text.substr(0, slash);
    const auto jobs =
        detail::parse_number<std::int64_t>(count.substr(0, count.find_last_not_of(' ') + 1));
    const auto start =
        slash == std::string_view::npos ? slash : text.find_first_not_of(' ', slash + 1);
    if (!jobs || start == std::string_view::npos)
        reject_config_value(text, "is not a rate; write 100/s, 600/m or 5/10s");
    std::string period(text.substr(start));
    if (milliseconds_in(period) > 0) period.insert(0, 1, '1');
    const Rate rate{*jobs, parse_duration(period)};
    if (rate.jobs < 1 || rate.jobs > max_limit || rate.period.count() < 1 ||
        rate.period > max_rate_period)
        throw Error(
            ErrorCode::invalid_config,
            fmt::format("a rate needs 1 to {} jobs, and a period of 1ms to 744h", max_limit));
    return rate;
}

} // namespace rowq
