#include "core/storage/sql/states/state_changes.hpp"

#include "core/storage/sql/claims/settlement.hpp"
#include "core/storage/sql/states/unique_slots.hpp"

namespace rowq::detail::sql {

namespace {

// A job that was waiting waits again. COALESCE gives the placeholders the column's type.
Sql redriven_due_time(const TableSql& t) {
    Sql now = t.time(Role::due_at, Parameter::now);
    if (!can_wait(t)) return now;
    return "CASE WHEN " + has_wait_mark(t) + " THEN COALESCE(" +
           due_time_value(t, lifecycle::waiting_time) + ", " + t.column(Role::due_at) + ") ELSE " +
           now + " END";
}

// The value that a redrive gives the column with this role. Empty if it keeps its value.
Sql redriven_value(const TableSql& t, Role role, bool moves) {
    switch (role) {
    case Role::unique_slot: return redriven_rank(t, moves);
    case Role::attempt: return std::to_string(t.table.first_attempt());
    case Role::due_at: return redriven_due_time(t);
    case Role::status: return constant(t.table.value(Status::pending));
    case Role::locked_until:
    case Role::locked_by:
    case Role::processed_at:
    case Role::failed_at: return "NULL";
    default: return {};
    }
}

} // namespace

// With a status, the columns locked_at and locked_by go on recording when and where the job ran.
Sql set_finished(const TableSql& t, Status status, bool may_block) {
    const Role marker = status == Status::done ? Role::processed_at : Role::failed_at;
    // A dead job that blocks its FIFO group keeps its key, so that it is first again after a redrive.
    const bool keeps_key = status == Status::dead && (may_block || t.table.dead_head_blocks());
    const Sql rank =
        keeps_key ? "CASE WHEN " + t.equals(Role::unique_slot, "0") + " THEN 0 END" : "NULL";
    const auto set_now = [&](Role role) { return t.equals(role, t.time(role, Parameter::now)); };
    const bool shares_time = status == Status::dead && t.table.dead_sets_processed_at();
    const Sql ended = separated(
        {set_now(marker), shares_time ? set_now(Role::processed_at) : Sql(),
         t.equals(Role::unique_slot, rank)},
        ", ");
    const bool keeps_lease = status == Status::done && t.table.keeps_locked_at();
    if (!t.table.has(status)) return separated({ended, keeps_lease ? Sql() : clear_lease(t)}, ", ");
    const auto* lease = t.table.find(Role::locked_until);
    const Sql holder = lease == nullptr        ? t.set_locked_by()
                       : lease->is_lease_start ? Sql()
                                               : t.equals(Role::locked_until, "NULL");
    return separated({t.status_is(status), ended, holder}, ", ");
}

CancelEffect cancel_effect(const TableSpec& table) noexcept {
    if (table.has_dead_state()) return CancelEffect::mark_dead;
    return table.keeps_done_jobs() ? CancelEffect::mark_done : CancelEffect::discard;
}

bool supports_effect(const TableSpec& table, CancelEffect effect) noexcept {
    if (effect == CancelEffect::mark_dead) return table.has_dead_state();
    return effect != CancelEffect::mark_done || table.keeps_done_jobs();
}

RowChange row_change(CancelEffect effect) noexcept {
    const bool deletes = effect == CancelEffect::discard || effect == CancelEffect::remove;
    return deletes ? RowChange::removes_key : RowChange::keeps_keys;
}

Sql cancel_change(const TableSql& t, CancelEffect effect, const CatalogIndex* index) {
    // Only MySQL's DELETE for several tables takes a hint.
    if (row_change(effect) == RowChange::removes_key)
        return index == nullptr ? "DELETE FROM " + t.name
                                : "DELETE " + t.name + " FROM " + t.hinted(index);
    const Status status = effect == CancelEffect::mark_dead ? Status::dead : Status::done;
    // Only the workers know whether they run the keys in strict order, which needs NOT NULL.
    const bool may_block = t.table.keyed() && !t.table.fifo() && !t.nullable(Role::partition_key);
    return "UPDATE " + t.hinted(index) + " SET " +
           separated({set_finished(t, status, may_block), set_failure(t)}, ", ");
}

Sql redrive_update(const TableSql& t, bool moves, const CatalogIndex* index) {
    std::vector<Sql> assignments;
    if (moves) assignments.push_back(t.equals(Role::queue, Parameter::destination));
    for (const auto& column : t.table.columns()) {
        const Sql value = redriven_value(t, column.role, moves);
        if (!value.empty()) assignments.push_back(t.equals(column.role, value));
    }
    return "UPDATE " + t.hinted(index) + " SET " + separated(assignments, ", ");
}

Sql redrive_copy(const TableSql& from, const TableSql& to) {
    std::vector<std::string> names;
    std::vector<Sql> values;
    for (const auto& column : to.catalog.columns) {
        if (column.computed) continue;
        const auto* described = to.table.find_named(column.name);
        names.push_back(to.dialect.quote(column.name));
        const Sql value =
            redriven_value(to, described == nullptr ? Role::data : described->role, true);
        values.push_back(value.empty() ? names.back() : value);
    }
    return "INSERT INTO " + to.name + " (" + joined(names, ", ") + ")" +
           Sql(to.dialect.bulk_syntax().override_ids) + " SELECT " + separated(values, ", ") +
           " FROM " + from.name;
}

Sql change_to(const TableSql& t, lifecycle::State state, const CatalogIndex* index) {
    using enum lifecycle::State;
    switch (state) {
    case due:
        return "UPDATE " + t.hinted(index) + " SET " +
               t.equals(Role::due_at, t.time(Role::due_at, Parameter::due_at));
    case waiting: return redrive_update(t, false, index); // the job has kept its wait mark
    case cancelled:
    case expired: return cancel_change(t, cancel_effect(t.table), index);
    case failed_by_dependency:
        return cancel_change(t, CancelEffect::mark_dead, index) + ", " +
               t.equals(Role::due_at, due_time_value(t, lifecycle::failed_by_dependency_time));
    case deleted: return cancel_change(t, CancelEffect::remove, index);
    default: throw Error(ErrorCode::database, "internal error: only a worker stores this state");
    }
}

} // namespace rowq::detail::sql
