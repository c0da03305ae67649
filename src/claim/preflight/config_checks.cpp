// Validates a subscription's options against its table description.
#include "claim/preflight/config_checks.hpp"

#include <rowq/table.hpp>

namespace rowq::detail::claim {

using namespace std::chrono_literals;

void refuse(const Request& request, ErrorCode code, std::string_view text) {
    const auto& table = request.table.name();
    throw Error(code, text).at(table, request.group.empty() ? table : request.group);
}

namespace {

void check_order_by_key(const Request& request) {
    const auto wrong = [&](std::string_view text) {
        refuse(request, ErrorCode::invalid_config, text);
    };
    const auto& table = request.table;
    if (!table.keyed())
        wrong("ordered_by_key() needs a partition key column: add it to the table description");
    if (table.strategy() == ClaimStrategy::advisory)
        wrong("a lock key cannot be combined with ordered_by_key(): add the partition key "
              "column to the lock key instead, so that jobs with the same key run one at a "
              "time");
    if (table.isolation().value_or(Isolation::read_committed) != Isolation::read_committed)
        wrong(fifo_isolation);
}

} // namespace

void check_config(const Request& request) {
    const auto& options = request.options;
    const auto wrong = [&](std::string_view text) {
        refuse(request, ErrorCode::invalid_config, text);
    };
    if (options.workers < 1) wrong("a subscription needs at least one worker");
    if (options.max_in_flight.value_or(options.workers) < options.workers)
        wrong("max_in_flight must be at least the number of workers");
    if (options.batch && !request.batches)
        wrong("batch() is for handlers that take std::span<const T>; this one takes single rows");
    if (options.batch && *options.batch < 1) wrong("the batch size must be at least 1");
    if (options.max_in_flight && request.batches)
        wrong("max_in_flight does not apply to batch handlers: each worker runs one batch at a "
              "time");
    if (options.poll_interval < 1ms) wrong("the poll interval must be at least 1 ms");
    if (options.first_backoff < 0ms || options.max_backoff < options.first_backoff)
        wrong("the initial backoff must be between 0 ms and the maximum backoff");
    if (options.lease && request.table.strategy() != ClaimStrategy::lease)
        wrong("a lease length is given, but the table has no locked_until column");
    if (request.lease < 1s) wrong("the lease must be at least 1 s");
    if (options.max_attempts && *options.max_attempts < 1) wrong("max_attempts must be at least 1");
    if (options.max_attempts && options.dead_letter.empty())
        wrong("max_attempts needs a dead letter destination: set one with dead_letter()");
    if (!options.max_attempts && !options.dead_letter.empty())
        wrong("dead_letter() needs an attempt limit: set one with max_attempts()");
    if (options.max_attempts && !request.table.has(Role::attempt))
        wrong("max_attempts needs an attempt column in the table's description");
    if (options.dead_letter.empty() && options.on_decode_error &&
        options.on_decode_error->kind() == Outcome::Kind::dead_letter)
        wrong("on_decode_error() dead-letters jobs, but no dead letter is declared: set a "
              "destination with dead_letter()");
    if (!options.dead_letter.empty() &&
        options.dead_letter ==
            (request.table.has(Role::queue) ? request.group : request.table.name()))
        wrong("the dead letter destination is the queue itself: choose another queue or table");
    if (options.ordered_by_key) check_order_by_key(request);
    if (options.custom.lock.empty() != options.custom.unlock.empty())
        wrong("custom lock and unlock statements must be set together");
    if (!options.custom.lock.empty() && request.table.strategy() != ClaimStrategy::advisory)
        wrong("custom lock and unlock statements need a table with a lock_key");
    if (!options.custom.renew.empty() && request.table.strategy() != ClaimStrategy::lease)
        wrong("a custom renew statement needs a table with a locked_until column");
}

} // namespace rowq::detail::claim
