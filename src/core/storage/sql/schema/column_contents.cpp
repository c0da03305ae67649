#include "core/storage/sql/schema/column_contents.hpp"

#include "core/storage/sql/claims/custom_sql.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::sql {

namespace {

Statement select_distinct_at_ends(const TableSql& t, const Sql& value, int rows) {
    const auto at = [&](TableEnd end) {
        return "SELECT rowq_value FROM (SELECT " + value + " AS rowq_value" +
               from_table_end(t, end, rows) + ") AS rowq_rows WHERE rowq_value IS NOT NULL";
    };
    return t.statement(at(TableEnd::first) + " UNION " + at(TableEnd::last) + " LIMIT 50");
}

// In a pattern, "c" stands for the column, "l" for the limit, and "?" for any word.
std::optional<CheckedBound> bound_in_constraint(
    std::vector<std::string> words, const std::string& column) {
    if (std::ranges::count(words, "or") + std::ranges::count(words, "case") > 0) return {};
    words.insert(words.begin(), "and");
    words.emplace_back("and");
    using Pattern = std::vector<std::string_view>;
    for (const auto& [pattern, is_inclusive] :
         {std::pair(Pattern{"and", "c", "<", "=", "l", "and"}, true),
          {{"and", "l", ">", "=", "c", "and"}, true},
          {{"and", "c", "between", "?", "and", "l", "and"}, true},
          {{"and", "c", "<", "l", "and"}, false},
          {{"and", "l", ">", "c", "and"}, false}}) {
        const auto found = std::search(
            words.begin(), words.end(), pattern.begin(), pattern.end(),
            [&](const std::string& word, std::string_view part) {
                return part == "l" || part == "?" || word == (part == "c" ? column : part);
            });
        if (found != words.end())
            return CheckedBound{
                found[std::ranges::find(pattern, "l") - pattern.begin()], is_inclusive};
    }
    return {};
}

} // namespace

std::string from_table_end(const TableSql& t, TableEnd end, int rows) {
    return " FROM " + t.name + " ORDER BY " + t.name + "." + t.id +
           (end == TableEnd::first ? " ASC" : " DESC") + " LIMIT " + std::to_string(rows);
}

std::string without_quote_marks(std::string text) {
    std::erase_if(text, [](char c) { return c == '\\' || c == '"' || c == '`'; });
    return text;
}

Statement select_sample(
    const Dialect& dialect, const TableSpec& table, std::string_view column, int rows) {
    const TableSql t{dialect, table};
    return select_distinct_at_ends(t, t.as_text(dialect.quote(column)), rows);
}

Statement select_status_matches(const TableSql& t, int rows) {
    std::vector<Sql> tests;
    for (const auto status : all_statuses) tests.emplace_back(t.status_is(status));
    return select_distinct_at_ends(
        t, "CASE WHEN " + separated(tests, " OR ") + " THEN '1' ELSE '0' END", rows);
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

std::optional<CheckedBound> bound_checked_by(std::string definitions, std::string_view column) {
    definitions = without_quote_marks(std::move(definitions));
    std::vector<std::string> words; // of the current constraint, without brackets
    bool is_in_constraint = false;
    int depth = 0;
    for (const auto token : fragment_tokens(postgres_dialect(), definitions)) {
        const auto word = lower(token);
        if (word == "check") {
            words.clear();
            is_in_constraint = true;
            depth = 0;
        } else if (is_in_constraint && word == "(") {
            ++depth;
        } else if (is_in_constraint && word == ")") {
            if (--depth > 0) continue;
            is_in_constraint = false;
            if (auto bound = bound_in_constraint(words, lower(column))) return bound;
        } else if (!is_blank_token(word)) {
            words.push_back(word);
        }
    }
    return std::nullopt;
}

std::vector<std::string> values_allowed_by(std::string definitions, std::string_view column) {
    // Punctuation, and the casts that PostgreSQL adds.
    constexpr std::array<std::string_view, 10> ignored{
        "(", ")", "[", "]", ",", ":", "array", "text", "character", "varying"};
    definitions = without_quote_marks(std::move(definitions));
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
