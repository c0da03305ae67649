#include "core/storage/sql/states/bulk_changes.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "features/unique/sql/unique_keys.hpp"
#include "features/control/sql/cancel.hpp"

namespace rowq::detail::sql {

namespace {

// MySQL may scan a table for a list of ids, and wait for every lock in it. So it gets one statement
// per id, unless a hint forces the primary key on it, which DELETE does not allow.
const CatalogIndex* key_for_lists(const TableSql& t, RowChange effect) {
    if (!t.dialect.index_features().hints || effect != RowChange::keeps_keys) return nullptr;
    for (const auto& index : t.catalog.indexes) {
        if (index.name == "PRIMARY" && index.columns == std::vector{t.table.column(Role::id)})
            return &index;
    }
    return nullptr;
}

Sql in_bulk_batch(const TableSql& t, const CatalogIndex* key) {
    if (key != nullptr)
        return Sql(t.id + " IN (") + Parameter::ids + t.list_suffix(Role::id) + "...)";
    const auto syntax = t.dialect.bulk_syntax();
    if (syntax.rows == Parameter::ids && t.table.has_binary_ids())
        return t.id + " IN (" + t.binary_ids(Parameter::ids) + ")";
    return Sql(t.id) + syntax.before + syntax.rows + syntax.after;
}

// IS TRUE keeps this a lookup by id.
Sql where_in_bulk_batch(
    const TableSql& t, const Sql& condition, const CatalogIndex* key = nullptr) {
    return where({in_bulk_batch(t, key), "(" + condition + ") IS TRUE"});
}

// Applies `changes`, which lack their WHERE clause, to the rows that meet `condition`. Pages by id,
// which is always indexed, so the table is scanned once however many rows remain.
BulkStatements bulk_change(
    const TableSql& t, const Sql& condition, const std::vector<Sql>& changes, RowChange effect,
    const Sql& destination = "NULL", const CatalogIndex* key = nullptr) {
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

// The job meets the filter and, unless that names a state, is in one that allows the event.
Sql matches_for(const JobView& view, const JobFilter& filter, lifecycle::Event event) {
    if (filter.state) return matches_filter(view, filter);
    return conjunction({allows_event(view, event), matches_filter(view, filter)});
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

} // namespace

BulkStatements retry_statements(const JobView& view, const JobFilter& filter) {
    const TableSql& t = view.t;
    return bulk_change(
        t, matches_for(view, filter, lifecycle::Event::retry_now),
        {change_to(t, lifecycle::State::due)}, RowChange::keeps_keys);
}

BulkStatements cancel_statements(const JobView& view, const JobFilter& filter) {
    const auto effect = cancel_effect(view.t.table);
    const auto* key = key_for_lists(view.t, row_change(effect));
    auto statements = bulk_change(
        view.t, matches_for(view, filter, lifecycle::Event::cancel),
        {cancel_change(view.t, effect, key)}, row_change(effect), "NULL", key);
    statements.changes_queued_jobs = true;
    return statements;
}

// A unique job gets a rank of its own, so it cannot conflict with a job in the destination.
BulkStatements move_statements(
    const JobView& view, const JobFilter& filter, const std::string& to) {
    const TableSql& t = view.t;
    const Sql condition = conjunction(
        {matches_for(view, filter, lifecycle::Event::move),
         "(" + queue_of_job(t) + " = " + Sql::value(to) + ") IS NOT TRUE"});
    Sql update = "UPDATE " + t.name + " SET " + t.equals(Role::queue, Sql::value(to));
    if (t.has(Role::unique_slot))
        update << ", " << t.equals(Role::unique_slot, redriven_rank(t, true));
    auto statements = bulk_change(t, condition, {update}, RowChange::keeps_keys);
    statements.changes_queued_jobs = true;
    statements.move = statements.change;
    return statements;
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
    auto statements = bulk_change(
        view.t, is_deletable(view, filter, ended_by),
        {change_to(view.t, lifecycle::State::deleted)}, RowChange::removes_key);
    statements.changes_queued_jobs = is_queued(filter.state.value_or(JobState::due));
    return statements;
}

BulkStatements erase_statements(const JobView& view, const EraseQuery& query, bool by_id_alone) {
    const auto deleting = [&](const Sql& condition) {
        return bulk_change(
            view.t, conjunction({condition, matches_erasure(view.t, query)}),
            {change_to(view.t, lifecycle::State::deleted)}, RowChange::removes_key);
    };
    const auto all = deleting(matches_filter(view, {}));
    auto statements = deleting(is_deletable(view, {}, {}));
    statements.find = all.find;
    statements.find_after = all.find_after;
    if (by_id_alone)
        statements.change = delete_statements(view, {}, {}).change;
    statements.changes_queued_jobs = true;
    return statements;
}

BulkStatements redrive_statements(
    const JobView& view, const JobFilter& filter, const TableSql& home, bool has_destination) {
    const TableSql& t = view.t;
    Sql condition = matches_for(view, filter, lifecycle::Event::redrive);
    if (view.is_redrive_source && !t.has(Role::queue))
        return bulk_change(
            t, condition, {redrive_copy(t, home), "DELETE FROM " + t.name}, RowChange::removes_key);

    Sql destination = "NULL";
    if (view.is_redrive_source && !has_destination) {
        if (t.has(Role::errors))
            destination = t.dialect.last_failure(t.column(Role::errors), "queue");
        condition << " AND " << destination << " IS NOT NULL";
    }
    auto statements =
        bulk_change(t, condition, {redrive_update(t, false)}, RowChange::keeps_keys, destination);
    if (t.has(Role::queue))
        statements.move = {
            t.statement(redrive_update(t, true) + where_in_bulk_batch(t, condition))};
    return statements;
}

} // namespace rowq::detail::sql
