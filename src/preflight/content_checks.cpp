#include "preflight/content_checks.hpp"

#include "base/value_conversions.hpp"
#include "query/bind.hpp"
#include "sql/column_types.hpp"
#include "sql/table_survey.hpp"
#include "sql/text.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::preflight {

namespace {

// Old servers lack some catalog tables, and callers can do without any of these results.
std::vector<std::string> read_optional_texts(
    db::Database& database, const sql::Statement& statement) try {
    std::vector<std::string> texts;
    const auto result = query::fetch(database, statement, {});
    for (const auto& value : result.values) texts.push_back(as_text(value).value_or(""));
    return texts;
} catch (const Error& error) {
    if (error.cause() != ErrorCause::permission_denied && error.code() != ErrorCode::schema) throw;
    return {};
}

// Ignores case, as the column's collation may.
void check_status_constraint(db::Database& database, const Table& table, Findings& findings) {
    const auto& column = table.column(Role::status);
    const auto allowed = checked_values(database, table, column);
    for (const auto status : all_statuses) {
        const auto* text = std::get_if<std::string>(&table.value(status));
        if (allowed.empty() || text == nullptr ||
            std::ranges::count(allowed, sql::lower(*text), sql::lower) > 0)
            continue;
        findings.push_back(
            {ErrorCode::schema,
             fmt::format(
                 "a CHECK constraint on column \"{}\" forbids '{}', the value of the status {}",
                 column, *text, to_string(status)),
             fmt::format("use one of \"{}\"", fmt::join(allowed, "\", \""))});
    }
}

// Present times have 10 digits as seconds and 13 as milliseconds. Values that are too large only
// cause a warning: one bad row would stay in the table and keep every worker from starting.
void check_epoch_unit(
    db::Database& database, const Table& table, const TableColumn& column, Findings& findings) {
    const bool in_seconds = column.format == TimeFormat::epoch_seconds;
    const auto values = sample_values(database, table, column.name, 10);
    const auto has_other_unit = [&](const std::string& value) {
        return value.size() == (in_seconds ? 13U : 10U);
    };
    if (values.empty() || !std::ranges::all_of(values, has_other_unit)) return;
    const char* const unit = in_seconds ? "milliseconds" : "seconds";
    findings.push_back(
        {ErrorCode::schema,
         fmt::format(
             "column \"{}\" holds values such as {}, which look like {} since 1970", column.name,
             values.front(), unit),
         fmt::format("change its format to epoch_{}", unit),
         in_seconds ? Severity::warning : Severity::error});
}

} // namespace

sql::Catalog read_catalog(db::Database& database, const Table& table) {
    const auto& dialect = sql::dialect_for(database.kind());
    const auto read = [&](const sql::Statement& statement) {
        return query::fetch(database, statement, {});
    };
    const auto columns = read(dialect.catalog_columns(table));
    if (columns.rows() == 0) return {};
    const auto indexes = read(dialect.catalog_indexes(table));
    auto catalog =
        sql::read_catalog(columns.values, columns.columns, indexes.values, indexes.columns);
    const auto keys = read(dialect.catalog_unique_keys(table));
    for (std::size_t i = 0; i < keys.rows(); ++i) {
        if (i == 0 || keys.at(i, 0) != keys.at(i - 1, 0)) catalog.unique_keys.emplace_back();
        catalog.unique_keys.back().push_back(as_text(keys.at(i, 1)).value_or(""));
    }
    const auto kind_query = dialect.catalog_kind(table);
    for (const auto& value : (kind_query ? read(*kind_query) : db::Result{}).values) {
        using enum sql::TableKind;
        const auto kind = as_text(value);
        catalog.kind = kind == "view" ? view : kind == "parent" ? parent : partitioned;
    }
    catalog.ids_may_repeat = dialect.checks_ids() && catalog.kind != sql::TableKind::plain &&
                             catalog.kind != sql::TableKind::view &&
                             !catalog.is_unique({table.column(Role::id)});
    return catalog;
}

Findings check_content(db::Database& database, const Table& table, const sql::Catalog& catalog) {
    Findings findings;
    for (const auto& column : table.columns()) {
        if (column.time.is_epoch) check_epoch_unit(database, table, column, findings);
        if (column.role == Role::status && sql::is_text(*catalog.find(column.name)))
            check_status_constraint(database, table, findings);
    }
    return findings;
}

std::vector<std::string> sample_values(
    db::Database& database, const Table& table, std::string_view column, int rows) {
    return read_optional_texts(
        database, sql::select_sample(sql::dialect_for(database.kind()), table, column, rows));
}

std::vector<std::string> checked_values(
    db::Database& database, const Table& table, std::string_view column) {
    const auto texts =
        read_optional_texts(database, sql::select_check_constraints(database.kind(), table));
    return sql::values_allowed_by(sql::joined(texts, ", "), column);
}

} // namespace rowq::detail::preflight
