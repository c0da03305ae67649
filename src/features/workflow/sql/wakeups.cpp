#include "features/workflow/sql/wakeups.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <fmt/format.h>

#include <sstream>

namespace rowq::detail::sql {

namespace {

std::string wakeups_of(const WorkflowSql& w) { return w.control().qualified(wakeups_table); }

} // namespace

// Each subject ends with a zero byte, which no name contains.
db::Parameters wakeup_values(const Wakeup& wakeup) {
    std::string list;
    for (const auto& subject : wakeup.subjects) list.append(subject).push_back('\0');
    return {wakeup.due_us, wakeup.id, copy_bytes(list)};
}

std::vector<Wakeup> read_wakeups(const db::Result& rows) {
    std::vector<Wakeup> found;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        found.push_back(
            {as_integer(rows.at(i, 0)).value_or(0), as_text(rows.at(i, 1)).value_or("")});
        std::istringstream list(as_text(rows.at(i, 2)).value_or(""));
        for (std::string subject; std::getline(list, subject, '\0');) {
            if (is_text_id(subject)) found.back().subjects.push_back(subject);
        }
    }
    return found;
}

Statement lock_due_wakeups(const WorkflowSql& w, Timestamp now, std::size_t limit) {
    const Sql now_us = Sql::value(std::int64_t{now.time_since_epoch().count()});
    return w.table().statement(
        "SELECT due_us, id, subjects FROM " + wakeups_of(w) +
        where({w.table_key(), "due_us <= " + now_us}) + " ORDER BY due_us, id LIMIT " +
        std::to_string(limit) + w.control().pick(skip_locked, skip_locked, ""));
}

Statement remove_wakeup(const WorkflowSql& w, const Wakeup& wakeup) {
    return w.table().statement(
        "DELETE FROM " + wakeups_of(w) +
        where(
            {w.table_key(), "due_us = " + Sql::value(wakeup.due_us),
             "id = " + Sql::value(wakeup.id)}));
}

Statement select_agenda(const WorkflowSql& w) {
    const auto clock = w.table().dialect.server_clock();
    return fmt::format(
        "SELECT (SELECT due_us FROM {wakeups} WHERE {table} ORDER BY due_us LIMIT 1),"
        " (SELECT check_us FROM {waits} WHERE {table} ORDER BY check_us LIMIT 1),"
        " (SELECT version FROM {waits} WHERE {table} AND version > 0 ORDER BY version DESC LIMIT 1),"
        " ({time}), (SELECT swept_us FROM {sweeps} WHERE {table}),"
        " (SELECT next_version FROM {sweeps} WHERE {table})",
        fmt::arg("time", clock ? clock->text() : "NULL"), fmt::arg("wakeups", wakeups_of(w)),
        fmt::arg("waits", w.control().qualified(waits_table)), fmt::arg("table", w.table_key()),
        fmt::arg("sweeps", w.control().qualified(sweeps_table)));
}

Statement select_next_promise_check(const WorkflowSql& w) {
    return fmt::format(
        "SELECT check_us FROM {} WHERE {} ORDER BY check_us LIMIT 1",
        w.control().qualified(promises_table), w.table_key());
}

Statement move_sweep(
    const WorkflowSql& w, const std::optional<SweepPosition>& from, const SweepPosition& to) {
    const auto sweeps = w.control().qualified(sweeps_table);
    const Sql time = Sql::value(to.swept_us), version = Sql::value(to.next_version);
    if (from)
        return w.table().statement(
            "UPDATE " + sweeps + " SET swept_us = " + time + ", next_version = " + version +
            where({w.table_key(), "swept_us = " + Sql::value(from->swept_us)}));
    return w.table().statement(
        "INSERT INTO " + sweeps + " (table_name, swept_us, next_version) VALUES (" +
        w.control().job_table_key() + ", " + time + ", " + version + ")" +
        w.control().on_duplicate("table_name", ""));
}

} // namespace rowq::detail::sql
