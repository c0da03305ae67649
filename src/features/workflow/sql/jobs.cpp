#include "features/workflow/sql/jobs.hpp"

#include "core/storage/sql/push/insert.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "core/storage/sql/states/state_changes.hpp"
#include "features/workflow/sql/fragments.hpp"

#include <fmt/format.h>

#include <bit>

namespace rowq::detail::sql {

Statement select_jobs(const WorkflowSql& w, std::span<const Id> ids, PromiseLock lock) {
    return w.table().statement(
        select_stored_jobs({w.table()}) + where({id_among(w.table(), ids)}) +
        (lock == PromiseLock::none ? "" : w.table().lock_or_skip(RowChange::keeps_keys)));
}

Statement select_job_and_headers(const WorkflowSql& w, const Id& job) {
    const auto& t = w.table();
    return t.statement(select_stored_jobs({t}, true) + where({id_among(t, {&job, 1})}));
}

Statement replace_headers(
    const WorkflowSql& w, const Id& job, const std::string& old, const std::string& headers) {
    const auto& t = w.table();
    const auto column = t.column(Role::headers);
    const Sql is_unchanged = "COALESCE(" + t.as_text(column) + ", '') = " + Sql::value(old);
    return t.statement(
        "UPDATE " + t.name + " SET " + column + " = " + Sql::value(headers) +
        where({t.id + " = " + id_value(w, job), is_unchanged}));
}

Statement update_no_headers(const WorkflowSql& w) {
    const auto& t = w.table();
    const auto column = t.column(Role::headers);
    return t.statement("UPDATE " + t.name + " SET " + column + " = " + column + " WHERE false");
}

Statement select_markers(const WorkflowSql& w, std::span<const Id> ids) {
    // The text of MySQL's timestamp depends on the time zone of the session, which may be the application's.
    const auto* created_at = w.table().find(Role::created_at);
    const bool is_stable = created_at != nullptr &&
                           !(w.control().is_mysql() && created_at->type.starts_with("timestamp"));
    const auto incarnation = is_stable ? w.table().incarnation() : "''";
    std::vector<Sql> list;
    for (std::size_t i = 0; i < std::bit_ceil(ids.size()); ++i)
        list.push_back(id_value(w, ids[std::min(i, ids.size() - 1)]));
    return w.table().statement(
        "SELECT " + w.table().id + ", " + marked_headers(w.table()) + " AS rowq_headers, " +
        incarnation + " AS rowq_created_at FROM " + w.table().name + " WHERE " + w.table().id +
        " IN (" + separated(list, ", ") + ")");
}

Statement select_oldest_job(const WorkflowSql& w) {
    if (!w.table().has(Role::created_at))
        return "SELECT min(changed_us) FROM " + w.promises() + " WHERE owner LIKE 'steps:%' AND " +
               w.in_table();
    const auto in_relation_to_done = [&](const char* comparison) {
        return job_state({w.table()}) + comparison +
               std::to_string(static_cast<int>(JobState::done));
    };
    const Sql is_unfinished = in_relation_to_done(" < "), has_failed = in_relation_to_done(" > ");
    const Sql has_steps = "EXISTS (SELECT 1 FROM " + w.promises() + " WHERE owner = 'steps:' || " +
                          w.table().as_text(w.table().name + "." + w.table().id) + " AND " +
                          w.in_table() + ")";
    return w.table().statement(
        "SELECT min(" + w.table().column(Role::created_at) + ") FROM " + w.table().name +
        " WHERE " + is_unfinished + " OR " + has_failed + " AND " + has_steps);
}

Statement change_job(const WorkflowSql& w, lifecycle::State state) {
    return w.table().statement(
        change_to(w.table(), state) + where({w.table().equals(Role::id, Parameter::id)}));
}

Statement insert_death_hook(const WorkflowSql& w, const DeathHook& hook) {
    const auto& t = w.table();
    std::vector<std::string> names{t.column(Role::kind)};
    std::vector<Sql> values{Sql::value(hook.kind)};
    const InsertShape shape{.headers = true, .columns = hook.copied_columns};
    for (const auto& column : written_columns(t.table, shape)) {
        if (column.name == t.table.column(Role::kind)) continue;
        names.push_back(t.dialect.quote(column.name));
        const bool is_copied =
            column.value == Parameter::data || column.value == Parameter::payload;
        values.push_back(is_copied ? Sql(names.back()) : Sql(column.value, column.time));
    }
    return t.statement(
        "INSERT INTO " + t.name + " (" + joined(names, ", ") + ") SELECT " +
        separated(values, ", ") + " FROM " + t.name + where({t.equals(Role::id, Parameter::id)}));
}

// MySQL never lowers the sequence below the table's ids, and SQLite takes the higher of the two.
std::optional<std::string> raise_id_sequence(const WorkflowSql& w) {
    const auto& t = w.table();
    if (const auto* id = t.find(Role::id); id == nullptr || !is_integer(*id)) return std::nullopt;
    const auto& control = w.control();
    const auto highest = fmt::format(
        "(SELECT max(CAST(substr(owner, 5) AS {})) FROM {} WHERE owner LIKE 'job:%' AND {})",
        control.pick("bigint", "signed", "integer"), w.promises(), w.in_table());
    if (control.kind() == db::Kind::postgres)
        return fmt::format(
            "SELECT setval(pg_get_serial_sequence({}, {}), greatest({}, (SELECT max({}) FROM {})))",
            literal(t.name), literal(t.table.column(Role::id)), highest, t.id, t.name);
    if (control.is_mysql())
        return fmt::format(
            "SET @repair = CONCAT({}, {} + 1); PREPARE repair FROM @repair; EXECUTE repair",
            literal("ALTER TABLE " + t.name + " AUTO_INCREMENT = "), highest);
    return fmt::format(
        "DELETE FROM sqlite_sequence WHERE name = {0}; INSERT INTO sqlite_sequence VALUES ({0}, {1})",
        literal(t.table.relation()), highest);
}

std::string select_former_dead_letters(const ControlSql& control, DeadLetterType type) {
    return "SELECT name FROM " + control.qualified(former_dead_letters_table) +
           " WHERE table_name = " + control.job_table_key() +
           " AND is_table = " + std::to_string(static_cast<int>(type));
}

Statement select_ids_in(const WorkflowSql& w, std::string_view table, std::span<const Id> ids) {
    const auto& t = w.table();
    return t.statement(
        "SELECT " + t.id + " FROM " + t.dialect.quote_table(table) + where({id_among(t, ids)}));
}

} // namespace rowq::detail::sql
