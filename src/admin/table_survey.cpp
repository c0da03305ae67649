#include "admin/table_survey.hpp"

#include "preflight/content_checks.hpp"
#include "query/bind.hpp"
#include "sql/column_types.hpp"
#include "sql/text.hpp"

#include <rowq/table.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::admin {

namespace {

const sql::CatalogColumn* find_id_column(const sql::Catalog& catalog) {
    for (const auto& column : catalog.columns) {
        if (sql::lower(column.name) == "id") return &column;
    }
    for (const auto& index : catalog.indexes) {
        const bool is_key = index.name == "PRIMARY" || index.name.ends_with("_pkey") ||
                            index.name == "(rowid)" || index.name.starts_with("sqlite_autoindex");
        if (!is_key || index.columns.size() != 1) continue;
        if (const auto* column = catalog.find(index.columns.front())) return column;
    }
    const auto counter = std::ranges::find_if(catalog.columns, sql::is_sequence);
    return counter == catalog.columns.end() ? nullptr : &*counter;
}

} // namespace

TableSurvey::TableSurvey(db::Database& database, std::string name)
    : database_(database), name_(std::move(name)) {
    const auto& dialect = sql::dialect_for(kind());
    const auto columns = query::fetch(database_, dialect.catalog_columns(described()), {});
    if (columns.rows() == 0)
        throw Error(
            ErrorCode::schema, fmt::format(
                                   "there is no table {} in {}: check the name's case and schema",
                                   name_, database_.name()));
    const auto indexes = query::fetch(database_, dialect.catalog_indexes(described()), {});
    catalog_ = sql::read_catalog(columns.values, columns.columns, indexes.values, indexes.columns);
    const auto* found = find_id_column(catalog_);
    if (found == nullptr)
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "{} has no column named id and no single-column primary key; rowq needs one column that identifies each job, so add one or write the description by hand",
                name_));
    id_ = *found;
}

Table TableSurvey::described() const {
    return Table(Access::description(rowq::table(name_).id(id_.name)));
}

std::vector<std::string> TableSurvey::sample(const sql::CatalogColumn& column) const {
    return preflight::sample_values(database_, described(), column.name, 10'000);
}

std::vector<std::string> TableSurvey::allowed_values(const sql::CatalogColumn& column) const {
    auto values = sql::enum_labels(column);
    if (values.empty()) values = preflight::checked_values(database_, described(), column.name);
    return values;
}

} // namespace rowq::detail::admin
