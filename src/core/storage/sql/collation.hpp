// How a text column compares its values, as far as ASCII goes.
#pragma once

#include "core/storage/sql/text.hpp"

#include <string>
#include <string_view>

namespace rowq::detail::sql {

struct Collation {
    bool ignores_case = false;
    bool ignores_trailing_spaces = false;

    // Returns the same text for all values that the column takes for equal.
    [[nodiscard]] std::string folded(std::string_view value) const {
        if (ignores_trailing_spaces) value = value.substr(0, value.find_last_not_of(' ') + 1);
        return ignores_case ? lower(value) : std::string(value);
    }
};

} // namespace rowq::detail::sql
