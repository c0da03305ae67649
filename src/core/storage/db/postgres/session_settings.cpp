#include "core/storage/db/postgres/session_settings.hpp"

#include "core/foundation/base/never_destroyed.hpp"

#include <fmt/format.h>

#include <array>
#include <span>

namespace rowq::detail::db {

namespace {

struct Setting {
    std::string_view name;
    std::string_view value;
};

// Settings for the text format of values.
constexpr std::array value_formats{
    Setting{"TimeZone", "UTC"}, Setting{"DateStyle", "ISO"},
    Setting{"standard_conforming_strings", "on"}};

// Forces generic plans; otherwise the server would plan every claim again, because its LIMIT is a
// parameter. A generic plan is often made while the table is empty or has no statistics, so the
// planner is restricted to what queue statements always need: ordered index scans and nested loops.
// Without an index, all plans get the same cost penalty, which would trigger JIT compilation.
constexpr std::array planner_limits{
    Setting{"enable_seqscan", "off"}, Setting{"enable_sort", "off"}, Setting{"jit", "off"},
    Setting{"enable_hashjoin", "off"}, Setting{"enable_mergejoin", "off"}};

// The other settings that each transaction repeats behind a transaction pooler.
constexpr std::array per_transaction{
    Setting{"bytea_output", "hex"}, Setting{"quote_all_identifiers", "off"},
    Setting{"plan_cache_mode", "force_generic_plan"}};

constexpr std::string_view has_citus = "to_regclass('pg_catalog.pg_dist_partition') IS NOT NULL";

// Citus must see the parameters to choose a shard, and fails if generic plans are forced. This
// follows the settings above.
std::string citus_plan_mode(bool local) {
    return fmt::format(
        "CASE WHEN {} THEN set_config('plan_cache_mode', 'auto', {}) END", has_citus, local);
}

// PostgreSQL's planner defaults, restored for a handler's statements.
constexpr std::array planner_defaults{
    Setting{"enable_seqscan", "on"}, Setting{"enable_sort", "on"}, Setting{"enable_hashjoin", "on"},
    Setting{"enable_mergejoin", "on"}, Setting{"plan_cache_mode", "auto"}};

// Settings that are omitted behind a transaction pooler. The server gives up on a silent client
// after 30 s. Keepalives only probe a connection with nothing to send; tcp_user_timeout covers one
// whose client has stopped receiving in the middle of a result.
constexpr std::array per_session{
    Setting{transaction_marker, marker_outside},
    Setting{"default_transaction_isolation", "read committed"},
    Setting{"tcp_keepalives_idle", "15"},
    Setting{"tcp_keepalives_interval", "5"},
    Setting{"tcp_keepalives_count", "3"},
    Setting{"tcp_user_timeout", "30s"}};

std::string set_statements(std::span<const Setting> settings) {
    std::string text;
    for (const auto& [name, value] : settings) text += fmt::format("SET {} = '{}'; ", name, value);
    return text;
}

} // namespace

std::string session_settings(bool checked) {
    std::string text = set_statements(value_formats) + set_statements(planner_limits) +
                       set_statements(per_transaction) + set_statements(per_session);
    text += fmt::format("VALUES ({}, {}); ", has_citus, citus_plan_mode(false));
    if (checked) text += "SET client_connection_check_interval = '5s'";
    return text;
}

std::string select_has_citus() { return fmt::format("VALUES ({})", has_citus); }

const Query& local_settings_query() {
    static const auto& query = never_destroyed<Query>(
        "VALUES (CASE WHEN $1 <> '0' THEN set_config('lock_timeout', $1, true) END,"
        " CASE WHEN $2 THEN set_config('synchronous_commit', 'off', true) END)");
    return query;
}

const std::string& transaction_settings() {
    static const auto& text = never_destroyed<std::string>([] {
        std::string all = "VALUES (";
        const auto add = [&](std::span<const Setting> settings) {
            for (const auto& [name, value] : settings)
                all += fmt::format("set_config('{}', '{}', true), ", name, value);
        };
        add(value_formats);
        add(planner_limits);
        add(per_transaction);
        return all + citus_plan_mode(true) + ")";
    }());
    return text;
}

// Citus forwards the text of each SET LOCAL, but not set_config() or the session's settings.
const std::vector<std::string>& data_node_settings() {
    static const auto& statements = never_destroyed<std::vector<std::string>>([] {
        std::vector<std::string> all{"SET LOCAL citus.propagate_set_commands = 'local'"};
        for (const auto& [name, value] : planner_limits)
            all.push_back(fmt::format("SET LOCAL {} = '{}'", name, value));
        return all;
    }());
    return statements;
}

std::vector<Query> planner_reset_queries() {
    std::vector<Query> queries;
    for (const auto& [name, value] : planner_defaults)
        queries.emplace_back(fmt::format("SET LOCAL {} = '{}'", name, value));
    queries.emplace_back(fmt::format("SET LOCAL {} = 'open'", transaction_marker));
    return queries;
}

std::vector<std::string_view> session_setting_names() {
    std::vector<std::string_view> names{"client_connection_check_interval"};
    for (const auto& setting : value_formats) names.push_back(setting.name);
    for (const auto& setting : planner_limits) names.push_back(setting.name);
    for (const auto& setting : per_transaction) names.push_back(setting.name);
    for (const auto& setting : per_session) names.push_back(setting.name);
    return names;
}

} // namespace rowq::detail::db
