// Runs SQL during connection setup, before pipeline mode is entered.
#pragma once

#include "db/deadline.hpp"

#include <libpq-fe.h>

#include <string>

namespace rowq::detail::db {

struct SimpleQueryResult {
    enum class Kind { complete, statement_error, none };
    Kind kind = Kind::none;
    std::string value;   // the last row's first column
    std::string failure; // the server's error message, or why there was no response
};

// Runs one or more statements. Kind::none means that the connection is no longer usable.
[[nodiscard]] SimpleQueryResult run_simple_query(
    PGconn* connection, const std::string& text, Deadline deadline);

} // namespace rowq::detail::db
