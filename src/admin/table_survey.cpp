#include "admin/table_survey.hpp"

#include "preflight/role_checks.hpp"
#include "sql/buckets.hpp"
#include "sql/column_types.hpp"
#include "sql/text.hpp"

#include <rowq/table.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::admin {

namespace {

bool is_primary_key(const sql::Catalog& catalog, const sql::CatalogColumn& column) {
    return std::ranges::any_of(catalog.indexes, [&](const sql::CatalogIndex& index) {
        const bool is_key = index.name == "PRIMARY" || index.name.ends_with("_pkey") ||
                            index.name == "(rowid)" || index.name.starts_with("sqlite_autoindex");
        return is_key && index.columns == std::vector{column.name};
    });
}

// Only the standard table has buckets, and its ids come from one sequence.
const sql::CatalogColumn* find_id_column(const sql::Catalog& catalog) {
    const bool has_buckets = sql::is_bucket_column(catalog.find("bucket"));
    const auto rank = [&](const sql::CatalogColumn& column) {
        const bool unique = catalog.is_unique({column.name, has_buckets ? "bucket" : column.name});
        if (!unique && !catalog.ids_may_repeat) return 0;
        if (sql::lower(column.name) == "id") return 4;
        if (unique && is_primary_key(catalog, column)) return 3;
        if (sql::is_sequence(column)) return 2;
        return unique && !column.nullable ? 1 : 0;
    };
    const auto best = std::ranges::max_element(catalog.columns, {}, rank);
    return rank(*best) > 0 ? &*best : nullptr;
}

} // namespace

TableSurvey::TableSurvey(db::Database& database, std::string name)
    : database_(database), name_(std::move(name)) {
    catalog_ = preflight::read_catalog(database_, described());
    if (catalog_.columns.empty())
        throw Error(
            ErrorCode::schema, fmt::format(
                                   "there is no table {} in {}: check the name's case and schema",
                                   name_, database_.name()));
    const auto* found = find_id_column(catalog_);
    if (found == nullptr)
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "{} has no column that a primary key or unique constraint covers alone; rowq needs one column that identifies each job, so add such a constraint or column",
                name_));
    id_ = *found;
}

TableSpec TableSurvey::described() const {
    return TableSpec(Access::description(rowq::table(name_).id(id_.name)));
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
