#include "features/workflow/sql/waits.hpp"

#include "features/workflow/sql/fragments.hpp"

namespace rowq::detail::sql {

// Here and below, "+ 0" keeps planners from choosing an index by that column.
Statement waits_of(const WorkflowSql& w, NameList jobs, bool only_active) {
    return w.table().statement(
        w.waits_where(is_named_in("job_id", jobs) + (only_active ? " AND version + 0 > 0" : "")));
}

Statement waits_between(const WorkflowSql& w, const std::string& job, NameList owners) {
    return w.table().statement(
        w.waits_where("job_id = " + Sql::value(job) + " AND " + is_named_in("owner", owners)));
}

Statement parent_waits_of(const WorkflowSql& w, const std::string& job) {
    return w.table().statement(
        w.waits_where("job_id = " + Sql::value(job) + " AND relation + 0 IN (1, 2)"));
}

Statement active_waits_for(const WorkflowSql& w, NameList owners) {
    return w.table().statement(
        w.waits_where(is_named_in("owner", owners) + " AND version + 0 > 0"));
}

Statement waiting_for(const WorkflowSql& w, NameList owners) {
    return w.table().statement(
        "SELECT job_id FROM " + w.waits() +
        where({is_named_in("owner", owners), "version + 0 > 0", w.in_table()}));
}

// On MySQL, the lock makes this wait for the pushes that PromiseLock::against_deletion does not cover.
Statement needed_owners(const WorkflowSql& w, NameList owners) {
    return w.table().statement(
        "SELECT DISTINCT owner FROM " + w.waits() +
        w.control().pick("", " FORCE INDEX (rowq_waits_owner)", "") +
        where({is_named_in("owner", owners), w.in_table()}) +
        w.control().pick("", " LOCK IN SHARE MODE", ""));
}

Statement active_waits_from(const WorkflowSql& w, std::int64_t version, std::size_t limit) {
    return w.table().statement(
        "SELECT version, job_id FROM " + w.waits() +
        where({"version > 0", "version <= " + Sql::value(version), w.table_key()}) +
        " ORDER BY version DESC" + limited_to(limit));
}

Statement waits_to_check(const WorkflowSql& w, Timestamp now, std::size_t limit) {
    return w.table().statement(
        w.waits_where(w.table_key() + " AND check_us <= " + time_value(now)) +
        " ORDER BY check_us DESC" + limited_to(limit));
}

Statement end_waits(
    const WorkflowSql& w, const std::string& job, Timestamp check_at,
    std::optional<std::int64_t> version) {
    const Sql is_active = version ? "version + 0 = " + Sql::value(*version) : "version + 0 > 0";
    return w.table().statement(
        "UPDATE " + w.waits() + " SET version = 0, check_us = " + time_value(check_at) +
        where({"job_id = " + Sql::value(job), is_active, w.in_table()}));
}

Statement postpone_ended_waits(
    const WorkflowSql& w, NameList jobs, Timestamp now, Timestamp check_at) {
    return w.table().statement(
        "UPDATE " + w.waits() + w.control().pick("", " FORCE INDEX (PRIMARY)", "") +
        " SET check_us = " + time_value(check_at) +
        where(
            {is_named_in("job_id", jobs), "version + 0 <= 0", "check_us + 0 <= " + time_value(now),
             w.in_table()}));
}

Statement postpone_wait(const WorkflowSql& w, const Wait& wait, Timestamp check_at) {
    return w.table().statement(
        "UPDATE " + w.waits() + " SET check_us = " + time_value(check_at) + w.where_key(wait) +
        " AND version + 0 = " + Sql::value(wait.version));
}

Statement remove_wait(const WorkflowSql& w, const Wait& wait) {
    return w.table().statement(
        "DELETE FROM " + w.waits() + w.where_key(wait) +
        " AND check_us + 0 <= " + time_value(wait.check_at));
}

} // namespace rowq::detail::sql
