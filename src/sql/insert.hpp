// The INSERT statement that publishes jobs.
#pragma once

#include "sql/dialect.hpp"

namespace rowq::detail::sql {

// Which optional values a push supplies. A generated column without a value gets its default.
struct InsertShape {
    bool priority = false;
    bool due_at = false;
    bool headers = false;
    bool partition_key = false;
    bool id = false;
    std::vector<std::string> columns = {}; // written last, each as a Parameter::data
};

// True for parameters that all rows of a multi-row insert share.
[[nodiscard]] constexpr bool same_in_all_rows(Parameter parameter) noexcept {
    return parameter == Parameter::queue || parameter == Parameter::priority ||
           parameter == Parameter::status || parameter == Parameter::headers ||
           parameter == Parameter::partition_key;
}

// A column that an insert writes, and the parameter that supplies its value.
struct WrittenColumn {
    std::string_view name;
    Parameter value;
    TimeEncoding time;
};
[[nodiscard]] std::vector<WrittenColumn> written_columns(
    const Table& table, const InsertShape& shape);

// Builds an insert of `rows` rows that returns their ids in order, if returns_rows(). The first
// row's parameters follow written_columns(). Later rows add only the parameters that are not
// same_in_all_rows(); a multi-row insert needs at least one of those.
[[nodiscard]] Statement insert_jobs(
    const Dialect& dialect, const Table& table, const InsertShape& shape, std::size_t rows = 1);

} // namespace rowq::detail::sql
