// Any error aborts a PostgreSQL transaction, so OptionalWrites need a savepoint. It is released before the
// run's own calls. After an error, the savepoint therefore exists only if an optional write was at fault.
#include "core/foundation/base/never_destroyed.hpp"
#include "core/storage/db/postgres/connection.hpp"

#include <algorithm>

namespace rowq::detail::db {

namespace {

struct SavepointQueries {
    Query set{"SAVEPOINT rowq_optional"};
    Query limit_lock_waits{"SET LOCAL lock_timeout = 1000"};
    Query release{"RELEASE rowq_optional"};
    Query restore_lock_timeout{"VALUES (set_config('lock_timeout', $1, true))"};
};
constexpr std::size_t calls_before_writes = 2;

std::vector<Call> under_savepoint(std::span<const Call> writes, const Frame& frame) {
    static const auto& queries = never_destroyed<SavepointQueries>();
    std::vector calls{make_call(queries.set), make_call(queries.limit_lock_waits)};
    calls.insert(calls.end(), writes.begin(), writes.end());
    calls.push_back(make_call(queries.release));
    const auto timeout = frame.lock_wait != nullptr ? 0 : frame.limits.lock.count();
    calls.push_back(make_call(queries.restore_lock_timeout, {std::to_string(timeout)}));
    return calls;
}

} // namespace

bool PostgresConnection::undo_optional_writes() noexcept try {
    if (!in_transaction()) return false;
    command("ROLLBACK TO rowq_optional");
    command("RELEASE rowq_optional");
    return true;
} catch (...) {
    return false;
}

// Preparing a statement can fail too, so the savepoint has a round trip of its own.
std::optional<Error> PostgresConnection::try_writes(std::span<const Call> calls, Frame frame) {
    const auto all = under_savepoint(calls, frame);
    run(std::span(all).first(calls_before_writes), frame);
    auto error =
        try_run({std::span(all).subspan(calls_before_writes), {.limits = frame.limits}}).error;
    if (error && !undo_optional_writes()) throw Error(*error);
    return error;
}

// Once the writes are prepared, everything is sent in one round trip.
std::pair<RunResult, RunResult> PostgresConnection::run_with_optional(
    const Run& first, const Run* second) try {
    const auto& writes = *first.frame.optional;
    const auto run_the_rest = [&](Frame frame) -> std::pair<RunResult, RunResult> {
        if (second != nullptr) return run_both({first.calls, frame}, *second);
        return {try_run({first.calls, frame}), {}};
    };
    const auto is_prepared = [&](const Call& call) {
        return statements_.find(*call.query) != nullptr;
    };
    if (session_state_.active() || !std::ranges::all_of(writes.calls, is_prepared))
        return run_the_rest(send_optional(first.frame));

    auto calls = under_savepoint(writes.calls, first.frame);
    const std::size_t added = calls.size();
    calls.insert(calls.end(), first.calls.begin(), first.calls.end());
    std::pair<RunResult, RunResult> both;
    if (second != nullptr)
        both = run_both_directly({calls, first.frame}, *second);
    else
        both.first = capture_error([&] { return run_directly(calls, first.frame); });
    if (both.first.error && undo_optional_writes()) {
        writes.on_failure(*both.first.error);
        return run_the_rest({false, first.frame.commit, first.frame.limits, first.frame.lock_wait});
    }
    if (both.second.error || (both.first.error && first.frame.commit)) rollback();
    auto all = std::exchange(both.first.results, {});
    for (std::size_t i = added; i < all.size(); ++i)
        both.first.results.push_back(std::move(all[i]));
    return both;
} catch (const Error& error) {
    return {{{}, error}, {{}, error}};
}

} // namespace rowq::detail::db
