#include "storage/sql/workflow/jobs.hpp"

#include "storage/sql/states/state_changes.hpp"
#include "storage/sql/workflow/fragments.hpp"

#include <bit>

namespace rowq::detail::sql {

Statement select_jobs(
    const WorkflowSql& w, std::span<const Id> ids, PromiseLock lock, std::string_view from) {
    return w.table().statement(
        select_stored_jobs({w.table()}, from) + where({id_among(w.table(), ids)}) +
        (lock == PromiseLock::none ? "" : w.table().lock_or_skip(RowChange::keeps_keys)));
}

Statement select_markers(const WorkflowSql& w, std::span<const Id> ids) {
    std::vector<Sql> list;
    for (std::size_t i = 0; i < std::bit_ceil(ids.size()); ++i)
        list.push_back(id_value(w, ids[std::min(i, ids.size() - 1)]));
    return w.table().statement(
        "SELECT " + w.table().id + ", " + marked_headers(w.table()) + " AS rowq_headers FROM " +
        w.table().name + " WHERE " + w.table().id + " IN (" + separated(list, ", ") + ")");
}

Statement select_oldest_job(const WorkflowSql& w) {
    if (!w.table().has(Role::created_at))
        return "SELECT min(changed_us) FROM " + w.promises() + " WHERE scope LIKE 'steps:%' AND " +
               w.in_table();
    const auto in_relation_to_done = [&](const char* comparison) {
        return job_state({w.table()}) + comparison +
               std::to_string(static_cast<int>(JobState::done));
    };
    const Sql is_unfinished = in_relation_to_done(" < "), has_failed = in_relation_to_done(" > ");
    const Sql has_steps = "EXISTS (SELECT 1 FROM " + w.promises() + " WHERE scope = 'steps:' || " +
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

} // namespace rowq::detail::sql
