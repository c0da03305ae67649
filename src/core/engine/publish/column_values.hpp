// Works out which columns a push writes, and their values for each job.
#pragma once

#include "core/model/table/description.hpp"
#include "core/storage/sql/push/insert.hpp"

#include <rowq/publisher.hpp>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail {

// Throws `publish` if a standard table's text column cannot store the payload on every database.
void check_payload(const TableSpec& table, const Value& payload);

// Combines a push's header columns, extra columns and ids with the data of its jobs.
class ColumnValues {
public:
    // Throws `header` or `invalid_config` if the options do not fit the table. `table` must outlive
    // this object.
    ColumnValues(
        const TableSpec& table, std::string_view queue, const PushOptions& options,
        std::size_t jobs);

    [[nodiscard]] const sql::InsertShape& shape() const noexcept { return shape_; }
    // The JSON for the headers column, without the members that have their own columns.
    [[nodiscard]] const std::string& headers() const noexcept { return headers_; }

    // Turns a job's payload or members into query::NewRow::values. Throws `publish` for a bad id.
    [[nodiscard]] std::vector<Value> of_job(std::vector<Value> encoded) const;

private:
    // The push's headers with its trace context. Empty if there is no context to store.
    [[nodiscard]] std::optional<std::string> headers_with_trace(const PushOptions& options) const;
    [[nodiscard]] bool is_supplied_by_row(const TableColumn& column) const;
    void split_headers(const std::string& text, std::string_view queue);
    void check_settable(const std::string& name) const;
    void set(const std::string& name, Value value);
    [[nodiscard]] Value job_id(Value given) const;

    const TableSpec& table_;
    bool row_mode_;
    sql::InsertShape shape_;
    std::string headers_ = "{}";
    std::optional<Value> id_;
    std::vector<Value> extra_; // in the order of shape_.columns
};

} // namespace rowq::detail
