// Compares generated text with golden files in the repository.
#pragma once

#include "core/storage/sql/statement.hpp"

#include <string>
#include <string_view>

namespace rowq::test {

// Expects tests/golden/expected/NAME to equal `text`. With ROWQ_UPDATE_GOLDEN=1, rewrites the file.
void expect_golden(const std::string& name, const std::string& text);

// Formats a statement for a golden file: a comment with its label, parameters and outputs, then the
// wrapped SQL. An added line break and its indentation stand for one space.
[[nodiscard]] std::string golden_text(
    std::string_view event, const detail::sql::Statement& statement,
    std::string_view placeholder_mark);

} // namespace rowq::test
