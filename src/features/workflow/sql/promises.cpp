#include "features/workflow/sql/promises.hpp"

#include "features/workflow/sql/fragments.hpp"

namespace rowq::detail::sql {

Statement select_promises(
    const WorkflowSql& w, NameList owners, bool with_values, PromiseLock lock) {
    Sql condition = is_named_in("owner", owners);
    if (lock != PromiseLock::none)
        condition << " AND name = '' AND " << w.key_end(); // locks no gap
    Sql text = w.promises_where(condition, with_values, "PRIMARY");
    if (lock == PromiseLock::against_deletion) text << w.control().pick(" FOR KEY SHARE", "", "");
    if (lock == PromiseLock::shared)
        text << w.control().pick(" FOR SHARE", " LOCK IN SHARE MODE", "");
    if (lock == PromiseLock::exclusive_or_skip)
        text << w.control().pick(skip_locked, skip_locked, "");
    return w.table().statement(text);
}

Statement select_promise(const WorkflowSql& w, const Promise& key) {
    return w.table().statement(w.promises_where(
        "owner = " + Sql::value(key.owner) + " AND name = " + Sql::value(key.name), true));
}

Statement select_first_promise(const WorkflowSql& w, const std::string& owner) {
    return w.table().statement(
        w.promises_where("owner = " + Sql::value(owner), true) + " ORDER BY ordinal, name LIMIT 1");
}

Statement select_any_promise(const WorkflowSql& w, const std::string& owner) {
    return w.table().statement(
        "SELECT 1 FROM " + w.promises() + where({"owner = " + Sql::value(owner), w.in_table()}) +
        limited_to(1));
}

Statement last_ordinal(const WorkflowSql& w, const std::string& owner) {
    return w.table().statement(
        "SELECT max(ordinal) FROM " + w.promises() +
        where({"owner = " + Sql::value(owner), w.in_table()}));
}

Statement promises_to_check(const WorkflowSql& w, Timestamp now, std::size_t limit) {
    return w.table().statement(
        w.promises_where(w.table_key() + " AND check_us <= " + time_value(now)) +
        " ORDER BY check_us" + limited_to(limit));
}

Statement change_state(const WorkflowSql& w, const Promise& promise, ResultState expected) {
    return w.table().statement(
        "UPDATE " + w.promises() + " SET state = " + state_code(promise.state) +
        ", dead_letter = NULL, value_error = NULL, value = " +
        Sql::value(bytes_or_null(promise.value)) + ", changed_us = " +
        time_value(promise.changed_at) + ", check_us = " + time_value(promise.check_at) +
        w.where_key(promise) + " AND state + 0 = " + state_code(expected));
}

// The hints keep MySQL from scanning the table, and waiting for every lock in it.
Statement postpone_promises(
    const WorkflowSql& w, NameList owners, Timestamp now, Timestamp check_at) {
    return w.table().statement(
        "UPDATE " + w.promises() + w.control().pick("", " FORCE INDEX (PRIMARY)", "") +
        " SET check_us = " + time_value(check_at) +
        where({is_named_in("owner", owners), "check_us + 0 <= " + time_value(now), w.in_table()}));
}

Statement remove_promise(const WorkflowSql& w, const Promise& promise) {
    return w.table().statement(
        "DELETE FROM " + w.promises() + w.where_key(promise) +
        " AND check_us + 0 <= " + time_value(promise.check_at));
}

} // namespace rowq::detail::sql
