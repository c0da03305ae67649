// Reads what the database can tell about a table that has no description yet.
#pragma once

#include "db/database.hpp"
#include "sql/catalog.hpp"

#include <string>
#include <vector>

namespace rowq::detail::admin {

// Only reads. The database must outlive the survey.
class TableSurvey {
public:
    // Throws Error `schema` if the table does not exist or no column can serve as its id.
    TableSurvey(db::Database& database, std::string name);

    [[nodiscard]] const std::string& name() const noexcept { return name_; }
    [[nodiscard]] db::Kind kind() const noexcept { return database_.kind(); }
    [[nodiscard]] const sql::Catalog& catalog() const noexcept { return catalog_; }

    // Of the unique columns, the one named "id", or else the primary key, or else an auto-increment
    // column, or else the first that cannot be NULL.
    [[nodiscard]] const sql::CatalogColumn& id() const noexcept { return id_; }

    // Some of the column's distinct values, as text. Empty if the user may not read them.
    [[nodiscard]] std::vector<std::string> sample(const sql::CatalogColumn& column) const;

    // The strings to which an enum type or a CHECK constraint limits the column. Empty if unknown.
    [[nodiscard]] std::vector<std::string> allowed_values(const sql::CatalogColumn& column) const;

private:
    [[nodiscard]] TableSpec described() const;

    db::Database& database_;
    std::string name_;
    sql::Catalog catalog_;
    sql::CatalogColumn id_{"id", ""};
};

} // namespace rowq::detail::admin
