#include "operations/sql/bulk_actions.hpp"

#include "core/storage/sql/states/state_changes.hpp"
#include "core/storage/sql/states/unique_slots.hpp"

namespace rowq::detail::sql {

namespace {

// The job meets the filter and, unless that names a state, is in one that allows the event.
Sql matches_for(const JobView& view, const JobFilter& filter, lifecycle::Event event) {
    if (filter.state) return matches_filter(view, filter);
    return conjunction({allows_event(view, event), matches_filter(view, filter)});
}

} // namespace

BulkStatements retry_statements(const JobView& view, const JobFilter& filter) {
    const TableSql& t = view.t;
    const auto* key = key_for_lists(t);
    return bulk_change(
        t, matches_for(view, filter, lifecycle::Event::retry_now),
        {change_to(t, lifecycle::State::due, key)}, RowChange::keeps_keys, "NULL", key);
}

BulkStatements cancel_statements(const JobView& view, const JobFilter& filter) {
    const auto effect = cancel_effect(view.t.table);
    const auto* key = key_for_lists(view.t);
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
    const auto* key = key_for_lists(t);
    Sql update = "UPDATE " + t.hinted(key) + " SET " + t.equals(Role::queue, Sql::value(to));
    if (t.has(Role::unique_slot))
        update << ", " << t.equals(Role::unique_slot, redriven_rank(t, true));
    auto statements = bulk_change(t, condition, {update}, RowChange::keeps_keys, "NULL", key);
    statements.changes_queued_jobs = true;
    statements.move = statements.change;
    return statements;
}

BulkStatements erase_statements(const JobView& view, const EraseQuery& query, bool by_id_alone) {
    const auto* key = key_for_lists(view.t);
    const auto deleting = [&](const Sql& condition) {
        return bulk_change(
            view.t, conjunction({condition, matches_erasure(view.t, query)}),
            {change_to(view.t, lifecycle::State::deleted, key)}, RowChange::removes_key, "NULL",
            key);
    };
    const auto all = deleting(matches_filter(view, {}));
    auto statements = deleting(is_deletable(view, {}, {}));
    statements.find = all.find;
    statements.find_after = all.find_after;
    if (by_id_alone) statements.change = delete_statements(view, {}, {}).change;
    statements.changes_queued_jobs = true;
    return statements;
}

BulkStatements redrive_statements(
    const JobView& view, const JobFilter& filter, const TableSql& home, bool has_destination) {
    const TableSql& t = view.t;
    Sql condition = matches_for(view, filter, lifecycle::Event::redrive);
    // Nothing else tells a dead letter from a live queue, whose jobs must keep their due times.
    if (const Sql failed = has_failed(t); view.is_redrive_source && !failed.empty())
        condition << " AND " << failed;
    if (view.is_redrive_source && !t.has(Role::queue))
        return bulk_change(
            t, condition, {redrive_copy(t, home), "DELETE FROM " + t.name}, RowChange::removes_key);

    Sql destination = "NULL";
    if (view.is_redrive_source && !has_destination) {
        if (t.has(Role::errors))
            destination = t.dialect.last_failure(t.column(Role::errors), "queue");
        condition << " AND " << destination << " IS NOT NULL";
    }
    const auto* key = key_for_lists(t);
    auto statements = bulk_change(
        t, condition, {redrive_update(t, false, key)}, RowChange::keeps_keys, destination, key);
    if (t.has(Role::queue))
        statements.move = {
            t.statement(redrive_update(t, true, key) + where_in_bulk_batch(t, condition, key))};
    return statements;
}

} // namespace rowq::detail::sql
