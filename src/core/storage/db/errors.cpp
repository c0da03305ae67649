#include "core/storage/db/errors.hpp"

#include <fmt/format.h>

namespace rowq::detail::db {

Error connection_error(std::string_view name, std::string_view what, Error::Details details) {
    details.connection_lost = details.retryable = true;
    return {
        ErrorCode::database, fmt::format("the connection to {} {}", name, what),
        std::move(details)};
}

Error transaction_ended_error() {
    return {
        ErrorCode::database,
        "the job's transaction had ended before the handler returned, by COMMIT, ROLLBACK or an "
        "implicit commit (DDL on MySQL and MariaDB); return an outcome and let rowq end it"};
}

Error shadowed_table_error() {
    return {
        ErrorCode::database,
        "push() dropped a temporary table, view or trigger that could affect the job table; "
        "rename it, or push after the handler's last statement"};
}

void check_parameter_count(std::size_t expected, std::size_t given) {
    if (given == expected) return;
    throw Error(
        ErrorCode::database,
        fmt::format(
            "a statement with {} parameters was called with {}; number the placeholders $1, $2, ... "
            "without gaps and pass one value for each number",
            expected, given));
}

void check_moves(std::span<const Call> calls, const Results& results) {
    for (std::size_t i = 1; i < calls.size(); ++i) {
        if (calls[i].completes_move && results[i].affected != results[i - 1].affected)
            throw Error(
                ErrorCode::database,
                "the numbers of copied and deleted rows differ, so none were moved; check for a"
                " trigger that skips rows or a schema change during the move");
    }
}

bool is_outage(const Error& error) noexcept {
    const auto cause = error.cause();
    return error.retryable() || error.connection_lost() || error.code() == ErrorCode::connect ||
           error.code() == ErrorCode::closed || cause == ErrorCause::read_only ||
           cause == ErrorCause::timeout || cause == ErrorCause::lock_not_available;
}

} // namespace rowq::detail::db
