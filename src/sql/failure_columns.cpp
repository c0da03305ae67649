#include "sql/failure_columns.hpp"

#include "sql/column_types.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::sql {

namespace {

constexpr int max_history_entries = 10;
// More than rowq's own entries can take, and low enough for one more to fit MySQL's `text`.
constexpr int max_history_bytes = 48'000;

// The history with room for one more entry, on MySQL, MariaDB and SQLite. `length` names the
// function that counts an array's elements.
std::string trimmed_history(const std::string& text, std::string_view length) {
    return fmt::format(
        "CASE WHEN {0} IS NULL OR length({0}) > {2} OR NOT json_valid({0}) THEN '[]'"
        " WHEN lower(json_type({0})) <> 'array' THEN '[]'"
        " WHEN {1}({0}) >= {3} THEN json_remove({0}, '$[0]') ELSE {0} END",
        text, length, max_history_bytes, max_history_entries);
}

} // namespace

Sql value_after_failure(const TableSql& t, Role role) {
    if (role == Role::errors) return t.dialect.appended_error(t.column(role));
    return "COALESCE(" + t.truncated(role, Parameter::last_error) + ", " + t.column(role) + ")";
}

Sql set_failure(const TableSql& t) {
    std::vector<Sql> assignments;
    for (const Role role : {Role::last_error, Role::errors}) {
        if (t.has(role)) assignments.push_back(t.equals(role, value_after_failure(t, role)));
    }
    return separated(assignments, ", ");
}

SettlementPlan::FailureLimits failure_limits(const TableSql& t) {
    SettlementPlan::FailureLimits limits;
    for (const Role role : {Role::last_error, Role::errors}) {
        const auto* column = t.find(role);
        if (column == nullptr) continue;
        limits.character_bytes = std::min(limits.character_bytes, column->max_character_bytes);
        // tinytext holds 255 bytes. Outside UTF-8, even an ASCII character may take four.
        if (column->type == "tinytext")
            limits.last_error_bytes = column->max_character_bytes > 1 ? 255 : 63;
    }
    if (const auto* attempt = t.find(Role::attempt)) limits.attempt = max_counter(*attempt);
    return limits;
}

// Avoids "CASE value WHEN ..", which Citus corrupts when it evaluates an UPDATE's parameters.
Sql postgres_appended_error(const std::string& column) {
    return Sql("COALESCE(jsonb_path_query_array(CASE WHEN jsonb_typeof(") + column +
           ") = 'array' THEN " + column + " ELSE '[]' END || CAST(" + Parameter::error_entry +
           " AS jsonb), '$[last - " + std::to_string(max_history_entries - 1) + " to last]'), " +
           column + ")";
}

Sql mysql_appended_error(const std::string& column) {
    const std::string text = "CONVERT(" + column + " USING utf8mb4)";
    return Sql("COALESCE(json_merge_preserve(") + trimmed_history(text, "json_length") +
           ", CONVERT(" + Parameter::error_entry + " USING utf8mb4)), " + text + ")";
}

Sql sqlite_appended_error(const std::string& column) {
    return "CASE WHEN " + Parameter::error_entry + " IS NULL THEN " + column +
           " ELSE json_insert(" +
           trimmed_history("CAST(" + column + " AS text)", "json_array_length") +
           ", '$[#]', json(" + Parameter::error_entry + ")) END";
}

} // namespace rowq::detail::sql
