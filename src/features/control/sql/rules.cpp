#include "features/control/sql/rules.hpp"

#include <fmt/format.h>

namespace rowq::detail::sql {

std::string rules_version(const ControlSql& control) {
    return fmt::format(
        "(SELECT changed_ms FROM {} WHERE table_name = {} AND partition_key = ''"
        " AND subject = 'version' AND queue = '')",
        control.qualified(rules_table), control.job_table_key());
}

RuleSql::RuleSql(const ControlSql& control) {
    const auto query = [&](const std::string& text) {
        const auto p = [&](std::size_t number) { return control.dialect().placeholder(number); };
        return db::Query(fmt::format(
            fmt::runtime(text), "", p(1), p(2), p(3), p(4), p(5), p(6), p(7), p(8), p(9), p(10),
            fmt::arg("rules", control.qualified(rules_table)),
            fmt::arg("table", control.job_table_key()),
            fmt::arg("now", control.epoch_milliseconds()),
            fmt::arg("greatest", control.pick("GREATEST", "GREATEST", "max")),
            fmt::arg("retention", std::chrono::milliseconds(ended_rule_retention).count())));
    };
    const std::string key = "table_name, partition_key, subject, queue";
    const std::string columns =
        "partition_key, subject, queue, changed_ms, since_ms, until_ms, concurrency, rate_jobs,"
        " rate_period_ms, burst";

    raise_version = query(
        "INSERT INTO {rules} (" + key +
        ", changed_ms, since_ms, until_ms) VALUES ({table}, '', 'version', '', {now}, 0, 0)" +
        control.on_duplicate(key, control.advance_changed_time(rules_table)));
    select_version =
        db::Query("SELECT " + rules_version(control) + ", " + control.epoch_milliseconds());

    // MySQL evaluates assignments from left to right, so since_ms precedes until_ms.
    const auto upsert = [&](const char* is_continued, const char* until) {
        return query(
            "INSERT INTO {rules} (table_name, " + columns +
            ") VALUES ({table}, {1}, {2}, {3}, {4}, {5}, {6}, {7}, {8}, {9}, {10})" +
            control.on_duplicate(
                key,
                std::string("changed_ms = {4}, since_ms = CASE WHEN ") + is_continued +
                    " THEN rowq_rules.since_ms ELSE {5} END, until_ms = " + until +
                    ", concurrency = {7}, rate_jobs = {8}, rate_period_ms = {9}, burst = {10}"));
    };
    set = upsert("rowq_rules.until_ms > {5}", "{6}");
    extend = upsert("rowq_rules.until_ms + 60000 > {5}", "{greatest}(rowq_rules.until_ms, {6})");

    const std::string select =
        "SELECT " + columns + ", {now} FROM {rules} WHERE table_name = {table} AND ";
    select_changed = query(select + "changed_ms > {1}");
    select_of_key = query(select + "partition_key = {1} AND until_ms + 0 > {now}");
    select_of_subjects = query(select + "subject IN ({1}, {2}) AND until_ms > {now}");
    delete_changed_keys = query(
        "DELETE FROM {rules} WHERE table_name = {table} AND subject = 'change' AND partition_key <> ''");
    prune =
        query("DELETE FROM {rules} WHERE table_name = {table} AND until_ms < {now} - {retention}"
              " AND subject <> 'version'");
}

} // namespace rowq::detail::sql
