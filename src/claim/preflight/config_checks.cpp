// The rules between a subscription's options and its table.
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
        wrong(
            "ordered_by_key() orders rows by their partition key: name its column in the table's description");
    if (table.strategy() == ClaimStrategy::advisory)
        wrong(
            "a lock key and ordered_by_key() exclude each other: put the column of the partition key into the lock "
            "key, which keeps its rows apart");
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
        wrong("max_in_flight is at least the number of workers");
    if (options.batch && !request.batches)
        wrong("batch() is for handlers that take std::span<const T>; this one takes single rows");
    if (options.batch && *options.batch < 1) wrong("a batch has at least one row");
    if (options.max_in_flight && request.batches)
        wrong("max_in_flight is for single rows: of batches, each worker has one");
    if (options.poll_interval < 1ms) wrong("the poll interval is at least 1 ms");
    if (options.first_backoff < 0ms || options.max_backoff < options.first_backoff)
        wrong("a back-off starts at 0 ms or more and ends no lower than it starts");
    if (options.lease && request.table.strategy() != ClaimStrategy::lease)
        wrong("a lease length is given, but the table has no locked_until column");
    if (request.lease < 1s) wrong("a lease is at least 1 s");
    if (options.max_attempts && *options.max_attempts < 1) wrong("max_attempts is at least 1");
    if (options.max_attempts && options.dead_letter.empty())
        wrong("max_attempts needs a dead letter: say where rows go with dead_letter()");
    if (!options.max_attempts && !options.dead_letter.empty())
        wrong("a dead letter needs a cap: say after how many attempts with max_attempts()");
    if (options.max_attempts && !request.table.has(Role::attempt))
        wrong("max_attempts needs an attempt column in the table's description");
    if (options.dead_letter.empty() && options.on_decode_error &&
        options.on_decode_error->kind() == Outcome::Kind::dead_letter)
        wrong("rows that do not decode are to become dead letters, but no dead letter is declared");
    if (!options.dead_letter.empty() &&
        options.dead_letter ==
            (request.table.has(Role::queue) ? request.group : request.table.name()))
        wrong("the dead letter is the queue itself");
    if (options.ordered_by_key) check_order_by_key(request);
    if (options.custom.lock.empty() != options.custom.unlock.empty())
        wrong("lock and unlock of your own come together");
    if (!options.custom.lock.empty() && request.table.strategy() != ClaimStrategy::advisory)
        wrong("lock and unlock of your own are for tables with a lock_key");
    if (!options.custom.renew.empty() && request.table.strategy() != ClaimStrategy::lease)
        wrong("a renewal of your own is for tables with a locked_until column");
}

} // namespace rowq::detail::claim
