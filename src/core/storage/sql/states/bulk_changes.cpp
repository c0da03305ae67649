#include "core/storage/sql/states/bulk_changes.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/states/state_changes.hpp"

namespace rowq::detail::sql {

namespace {

// Returns a condition that is always true, but reads a small column besides the id. Without one, MySQL takes the
// primary key for a covering index, and may scan it despite a hint. Empty if the table has no such column.
std::string reads_beyond_id(const TableSql& t) {
    for (const Role role : {Role::due_at, Role::attempt, Role::queue, Role::locked_until}) {
        if (t.has(role)) return t.column(role) + " <=> " + t.column(role);
    }
    return {};
}

Sql in_bulk_batch(const TableSql& t, const CatalogIndex* key) {
    if (key != nullptr)
        return Sql(t.id + " IN (") + Parameter::ids + t.list_suffix(Role::id) + "...) AND " +
               reads_beyond_id(t);
    const auto syntax = t.dialect.bulk_syntax();
    if (syntax.rows == Parameter::ids && t.table.has_binary_ids())
        return t.id + " IN (" + t.binary_ids(Parameter::ids) + ")";
    return Sql(t.id) + syntax.before + syntax.rows + syntax.after;
}

// One condition for each column that may tell when a job ended, the most exact first.
std::vector<Sql> end_time_tests(const JobView& view, JobState state, Timestamp ended_by) {
    const TableSql& t = view.t;
    std::vector<Sql> tests;
    const auto add = [&](Role role) {
        if (!t.has(role)) return;
        auto encoding = t.table.time(role);
        encoding.offset = {}; // compare locked_at itself, not the end of its lease
        tests.push_back(t.column(role) + " <= " + Sql::value(encoding.encode(ended_by)));
    };
    const bool dead = base_state(state) == JobState::dead;
    add(dead ? Role::failed_at : Role::processed_at);
    if (dead && t.table.dead_sets_processed_at()) add(Role::processed_at);
    // A job that ends without a status value always has its marker set.
    if (!t.table.has(dead ? Status::dead : Status::done)) return tests;
    if (t.has(Role::locked_until) && t.table.find(Role::locked_until)->is_lease_start)
        add(Role::locked_until);
    add(Role::started_at);
    add(Role::created_at);
    return tests;
}

} // namespace

const CatalogIndex* key_for_lists(const TableSql& t) {
    if (!t.dialect.index_features().hints || reads_beyond_id(t).empty()) return nullptr;
    for (const auto& index : t.catalog.indexes) {
        if (index.name == "PRIMARY" && index.columns == std::vector{t.table.column(Role::id)})
            return &index;
    }
    return nullptr;
}

// IS TRUE keeps this a lookup by id.
Sql where_in_bulk_batch(const TableSql& t, const Sql& condition, const CatalogIndex* key) {
    return where({in_bulk_batch(t, key), "(" + condition + ") IS TRUE"});
}

// Pages by id, which is always indexed, so the table is scanned once however many rows remain.
BulkStatements bulk_change(
    const TableSql& t, const Sql& condition, const std::vector<Sql>& changes, RowChange effect,
    const Sql& destination, const CatalogIndex* key) {
    const auto find = [&](const Sql& range) {
        return t.statement(
            "SELECT " + t.id + " FROM " + t.name + where({range, condition}) + " ORDER BY " + t.id +
            " LIMIT " + Parameter::limit);
    };
    // The changes repeat the condition, because a row in another partition may have the same id.
    const Sql batch = where_in_bulk_batch(t, condition, key);
    const Sql check = "SELECT " + t.id + ", " + destination + " FROM " + t.hinted(key) + batch;
    BulkStatements statements{
        find(""),
        find(t.id + " > " + Parameter::cursor_id),
        t.statement(check),
        t.statement(check + t.lock_or_skip(effect)),
        {}};
    for (const auto& change : changes) statements.change.push_back(t.statement(change + batch));
    return statements;
}

Sql is_deletable(const JobView& view, const JobFilter& filter, std::optional<Timestamp> ended_by) {
    std::vector<Sql> conditions{matches_filter(view, filter)};
    if (!filter.state)
        conditions.push_back("(" + has_job_state(view, JobState::running) + ") IS NOT TRUE");
    if (ended_by && filter.state) {
        const auto tests = end_time_tests(view, *filter.state, *ended_by);
        conditions.push_back(
            tests.empty() ? "false" : "COALESCE(" + separated(tests, ", ") + ", false)");
    }
    return conjunction(conditions);
}

bool records_end_time(const JobView& view, JobState state) {
    return !end_time_tests(view, state, {}).empty();
}

Statement deletion_page(
    const JobView& view, const JobFilter& filter, Timestamp ended_by, bool after_cursor) {
    const TableSql& t = view.t;
    return t.statement(
        "SELECT " + t.id + ", CASE WHEN " + is_deletable(view, filter, ended_by) +
        " THEN 1 ELSE 0 END FROM " + t.name +
        where({after_cursor ? t.id + " > " + Parameter::cursor_id : Sql()}) + " ORDER BY " + t.id +
        " LIMIT " + Parameter::limit);
}

BulkStatements delete_statements(
    const JobView& view, const JobFilter& filter, std::optional<Timestamp> ended_by) {
    const auto* key = key_for_lists(view.t);
    auto statements = bulk_change(
        view.t, is_deletable(view, filter, ended_by),
        {change_to(view.t, lifecycle::State::deleted, key)}, RowChange::removes_key, "NULL", key);
    statements.changes_queued_jobs = is_queued(filter.state.value_or(JobState::due));
    return statements;
}

} // namespace rowq::detail::sql
