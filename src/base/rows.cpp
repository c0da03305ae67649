// Finds a result column by name, for rowq::Rows.
#include <rowq/detail/tx_state.hpp>
#include <rowq/error.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace rowq::detail {

std::size_t StatementResult::column_index(std::string_view name) const {
    const bool exact = std::ranges::find(column_names, name) != column_names.end();
    const auto fold = [&](char c) { return !exact && c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
    const auto matches = [&](std::string_view column) {
        return std::ranges::equal(column, name, {}, fold, fold);
    };
    const auto count = std::ranges::count_if(column_names, matches);
    const auto first = std::ranges::find_if(column_names, matches);
    if (count == 1) return static_cast<std::size_t>(first - column_names.begin());
    throw Error(
        ErrorCode::schema,
        fmt::format(
            "{} column \"{}\": the result has the columns \"{}\"; name the column with AS or read "
            "it by index",
            count == 0 ? "unknown" : "ambiguous", name, fmt::join(column_names, "\", \"")));
}

} // namespace rowq::detail
