// A Publisher has typed values, and a description that was written for inserting. The CLI and schedules
// have only text, and a description that may not say which columns the database fills. So they first
// fit both to the table's real columns.
#pragma once

#include "core/engine/publish/inserts.hpp"

namespace rowq::detail {

// A table description, completed from the catalog.
class PushTarget {
public:
    PushTarget(const sql::Dialect& dialect, const Description& description, sql::Catalog catalog);

    [[nodiscard]] const Description& description() const noexcept { return description_; }
    [[nodiscard]] const sql::Catalog& catalog() const noexcept { return catalog_; }

    // Converts text to the column's type. Throws `invalid_config` if the table
    // has no such column.
    [[nodiscard]] Value convert(const std::string& name, Value value) const;

    // For a table without a payload: makes the keys of a JSON object the members of a row-mode
    // description, and returns the members' values of such objects. Both throw `invalid_config`.
    void bind_members(std::string_view first_row);
    [[nodiscard]] std::vector<Value> members_of(std::string_view row, std::size_t index) const;

    // Throws an error that names the NOT NULL columns for which such a push has no value, if there are
    // any. Call it only after the insert has failed, because a trigger might fill them.
    void report_missing_columns(std::string_view queue, const PushOptions& options) const;

private:
    [[nodiscard]] const sql::CatalogColumn& find(const std::string& name) const;
    void complete(Column& column, const sql::Dialect& dialect);

    Description description_;
    sql::Catalog catalog_;
    std::vector<std::string> keys_; // of each JSON row, sorted
    std::vector<std::string>
        members_; // the keys, the id and the partition key, in description order
};

// Returns the values of a job with this payload. Invalid UTF-8 and zero bytes make it binary, because
// other readers might truncate it as text.
[[nodiscard]] std::vector<Value> encode_text_payload(std::string content);

} // namespace rowq::detail
