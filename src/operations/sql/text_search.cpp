#include "operations/sql/text_search.hpp"

namespace rowq::detail::sql {
namespace {

Sql any_column_mentions(
    const Dialect& dialect, const char* bytes, std::initializer_list<const char*> texts,
    std::string_view text) {
    Sql any = "(" + dialect.mentions(bytes, true, text);
    for (const char* column : texts) any << " OR " << dialect.mentions(column, false, text);
    return any + ")";
}

} // namespace

// The owners of events, job groups and signals contain their names. Those of steps and results have only an id.
Statement select_owners_mentioning(const WorkflowSql& w, std::string_view text) {
    const auto mentions = any_column_mentions(
        w.table().dialect, "value", {"call_name", "call_key", "value_error"}, text);
    const Sql in_name = "owner NOT LIKE 'job:%' AND owner NOT LIKE 'steps:%' AND " +
                        w.table().dialect.mentions("owner", false, text);
    return w.table().statement(
        "SELECT DISTINCT owner FROM " + w.promises() + " WHERE " + w.in_table() + " AND (" +
        mentions + " OR " + in_name + ")");
}

Statement select_schedules_mentioning(const WorkflowSql& w, std::string_view text) {
    return w.table().statement(
        "SELECT name FROM " + w.control().qualified(schedules_table) + " WHERE " + w.table_key() +
        " AND " +
        any_column_mentions(w.table().dialect, "payload", {"name", "definition", "error"}, text));
}

Statement select_used_dead_letters(const WorkflowSql& w) {
    return w.table().statement(
        "SELECT DISTINCT dead_letter FROM " + w.promises() + " WHERE " + w.in_table() +
        " AND dead_letter IS NOT NULL");
}

} // namespace rowq::detail::sql
