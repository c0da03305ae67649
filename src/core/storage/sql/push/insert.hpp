// The INSERT statement that publishes jobs.
#pragma once

#include "core/storage/sql/table_sql.hpp"

namespace rowq::detail::sql {

// How a unique job gets its rank. Its key, and then the rank or the key again, are its last values.
enum class Rank : std::uint8_t { none, given, last };

// Which optional values a push supplies. A generated column without a value gets its default.
struct InsertShape {
    bool priority = false;
    bool due_at = false;
    bool headers = false;
    bool partition_key = false;
    bool id = false;
    std::vector<std::string> columns = {}; // written last, each as a Parameter::data
    Rank rank = Rank::none;
    bool per_job = false; // each row has its own queue and options

    // True for parameters that all rows of a multi-row insert share.
    [[nodiscard]] bool shares(Parameter parameter) const noexcept {
        return !per_job && (parameter == Parameter::queue || parameter == Parameter::priority ||
                            parameter == Parameter::status || parameter == Parameter::headers ||
                            parameter == Parameter::partition_key);
    }
    // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 misreads the implicit comparison with 0
    auto operator<=>(const InsertShape&) const = default;
};

// A column that an insert writes, and the parameter that supplies its value.
struct WrittenColumn {
    std::string_view name;
    Parameter value;
    TimeEncoding time;
};
[[nodiscard]] std::vector<WrittenColumn> written_columns(
    const TableSpec& table, const InsertShape& shape);

// Builds an insert of `rows` rows that returns their ids in order, if the dialect can. The first
// row's parameters follow written_columns(). Later rows add only the parameters that are not
// shared; a multi-row insert needs at least one of those. With a rank, it skips the rows whose rank
// is taken and also returns the keys, or on MySQL fails.
[[nodiscard]] Statement insert_jobs(
    const TableSql& t, const InsertShape& shape, std::size_t rows = 1);

} // namespace rowq::detail::sql
