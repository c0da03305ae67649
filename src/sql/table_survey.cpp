#include "sql/table_survey.hpp"

#include "sql/custom_sql.hpp"
#include "sql/table_sql.hpp"

#include <algorithm>
#include <array>

namespace rowq::detail::sql {

Statement select_sample(
    const Dialect& dialect, const TableSpec& table, std::string_view column, int rows) {
    const TableSql t{dialect, table};
    const auto from_end = [&](const char* direction) {
        return "SELECT rowq_value FROM (SELECT " + t.as_text(dialect.quote(column)) +
               " AS rowq_value FROM " + t.name + " ORDER BY " + t.id + direction + " LIMIT " +
               std::to_string(rows) + ") AS rowq_rows WHERE rowq_value IS NOT NULL";
    };
    return t.statement(from_end(" ASC") + " UNION " + from_end(" DESC") + " LIMIT 50");
}

Statement select_check_constraints(db::Kind kind, const TableSpec& table) {
    const std::string relation = literal(table.relation());
    if (kind == db::Kind::postgres)
        return {
            "SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE contype = 'c' AND conrelid = to_regclass(" +
            literal(dialect_for(kind).quote_table(table.name())) + ")"};
    if (kind == db::Kind::sqlite)
        return {"SELECT sql FROM sqlite_master WHERE type = 'table' AND name = " + relation};
    return {
        "SELECT CONCAT('CHECK (', check_clause, ')') FROM information_schema.check_constraints NATURAL JOIN information_schema.table_constraints WHERE table_name = " +
        relation +
        " AND table_schema = " + (table.schema().empty() ? "DATABASE()" : literal(table.schema()))};
}

std::vector<std::string> values_allowed_by(std::string definitions, std::string_view column) {
    // Punctuation, and the casts that PostgreSQL adds.
    constexpr std::array<std::string_view, 10> ignored{
        "(", ")", "[", "]", ",", ":", "array", "text", "character", "varying"};
    std::erase_if(definitions, [](char c) { return c == '\\' || c == '"' || c == '`'; });
    std::vector<std::string> values;
    std::string shape; // the other words of the current constraint
    int depth = 0;
    for (const auto token : fragment_tokens(postgres_dialect(), definitions)) {
        const auto word = lower(token);
        if (word == "check") {
            values.clear();
            shape.clear();
            depth = 0;
        } else if (word.front() == '\'') {
            values.emplace_back(token.substr(1, token.size() - 2));
        } else if (
            !is_blank_token(word) && !word.starts_with("_") &&
            std::ranges::count(ignored, word) == 0) {
            shape += word; // MySQL's character set prefixes start with an underscore
        }
        if (word == "(") ++depth;
        if (word == ")" && --depth == 0 &&
            (shape == lower(column) + "in" || shape == lower(column) + "=any"))
            return values;
    }
    return {};
}

} // namespace rowq::detail::sql
