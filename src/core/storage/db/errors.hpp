// Errors that all drivers report in the same words.
#pragma once

#include "core/storage/db/query.hpp"

#include <rowq/error.hpp>

#include <span>
#include <string_view>

namespace rowq::detail::db {

// Builds "the connection to <name> <what>", with connection_lost() and retryable() set.
[[nodiscard]] Error connection_error(
    std::string_view name, std::string_view what, Error::Details details = {});

// The error for a handler that ended its transaction itself.
[[nodiscard]] Error transaction_ended_error();
// The error for a handler that runs more statements after push() dropped one of its temporary
// tables.
[[nodiscard]] Error shadowed_table_error();

// Throws if a call marked `completes_move` affected a different number of rows than the preceding
// call.
void check_moves(std::span<const Call> calls, const Results& results);

// Throws `database` unless a statement is given as many values as it has parameters.
void check_parameter_count(std::size_t expected, std::size_t given);

// Whether the error comes from an outage, a failover, a lock or the shutdown, and so needs no remedy.
[[nodiscard]] bool is_outage(const Error& error) noexcept;

} // namespace rowq::detail::db
