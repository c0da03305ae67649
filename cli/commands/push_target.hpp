// Fits `rowq push` to a table's real columns.
#pragma once

#include "db/database.hpp"
#include "sql/catalog.hpp"

#include <rowq/publisher.hpp>

#include <string>
#include <string_view>
#include <vector>

namespace rowq::cli {

// A table description, checked against the catalog and completed from it.
class PushTarget {
public:
    // Throws Error `schema` if the table is missing or does not match the description.
    PushTarget(detail::db::Database& database, const detail::Description& description);

    [[nodiscard]] const detail::Description& description() const noexcept { return description_; }

    // Converts a value from the command line to the column's type. Throws UsageError if the table
    // has no such column.
    [[nodiscard]] Value convert(const std::string& name, Value value) const;

    // For a table without a payload: makes the keys of a JSON object the members of a row-mode
    // description, and returns the members' values of such objects. Both throw UsageError.
    void bind_members(std::string_view first_row);
    [[nodiscard]] std::vector<Value> members_of(std::string_view row, std::size_t index) const;

    // The NOT NULL columns without a default that are not among the `written` ones.
    [[nodiscard]] std::vector<std::string> missing_columns(
        const std::vector<std::string>& written) const;

private:
    [[nodiscard]] const detail::sql::CatalogColumn& find(const std::string& name) const;
    void complete(detail::Column& column, const detail::sql::Dialect& dialect);

    detail::Description description_;
    detail::sql::Catalog catalog_;
    std::vector<std::string> keys_; // of each JSON row, sorted
    std::vector<std::string>
        members_; // the keys, the id and the partition key, in description order
};

} // namespace rowq::cli
