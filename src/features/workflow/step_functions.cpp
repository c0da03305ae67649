#include "features/workflow/step_functions.hpp"

#include "core/foundation/platform/threads.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "core/storage/db/tx_scope.hpp"
#include "core/storage/sql/postgres/citus.hpp"
#include "features/workflow/sql/jobs.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::workflow {

namespace {

// Marks the calling thread as being in a step of this run.
class InStep {
public:
    explicit InStep(const Run& run) : outer_(std::exchange(Run::in_step, &run)) {}
    ~InStep() { Run::in_step = outer_; }
    InStep(const InStep&) = delete;
    InStep& operator=(const InStep&) = delete;

private:
    const Run* outer_;
};

// A step may have cut its work short, like a handler that returns nothing.
std::string unless_given_up(Run& run, std::string value) {
    if (run.recorder.has_given_up()) throw Interrupted();
    return value;
}

// Commits, unless another worker has stored the step. The step's row is inserted last, so that a frozen worker
// does not hold up its successor. If the job's row is still unfinished after that, retention cannot have deleted
// an earlier row of the step, and so the writes commit exactly once.
bool store_and_commit(Run& run, db::PooledTransaction& open, Record& step) {
    auto& store = run.store;
    const auto& sql = store.statements();
    auto last = run.recorder.statements_to_store(step);
    const auto insert = last.size() - 1;
    if (sql.control().kind() == db::Kind::postgres && store.database()->server().has_citus)
        last.push_back(store.bound(
            sql::require_two_phase_commit(sql.control().qualified(sql::promises_table))));
    const bool has_snapshot = !sql.table().dialect.capabilities().single_writer &&
                              store.described().isolation() > Isolation::read_committed;
    if (!has_snapshot) last.push_back(store.bound(sql::select_jobs(sql, {&run.id, 1})));
    const auto results = open.session().run(
        claim::effect_calls(last), {.limits = {.idle = db::default_idle_timeout}});
    if (results[insert].affected == 0) return false;
    const auto rows =
        has_snapshot ? Reader(store).jobs({run.key}) : store.read_jobs(results.back());
    if (rows.empty() || rows.begin()->second.state == lifecycle::State::done ||
        rows.begin()->second.incarnation != step.key.incarnation)
        run.recorder.reject_ended();
    open.commit();
    return true;
}

// `is_in_body` tells whether an exception is the step's own failure, or one of storing it.
void try_with_tx(OpenSteps& steps, std::size_t index, const StepBody& body, bool& is_in_body) {
    auto& run = steps.run();
    const auto database = run.store.database();
    std::shared_ptr<void> reservation;
    std::unique_ptr<db::PooledTransaction> open; // rolls back unless committed
    const auto writes = std::make_shared<db::HandlerTransaction>([&]() -> db::Connection& {
        reservation = run.context->reserve_connection();
        open = database->open_transaction({.isolation = run.store.described().isolation()});
        return open->session();
    });
    is_in_body = true;
    auto value = [&] {
        const std::shared_ptr<void> at_end(nullptr, [&](void*) { writes->close(); });
        const InStep in_step(run);
        const db::TxScope scope(*database, [&] { return writes->begun(); });
        auto tx = Access::make<Tx>(writes);
        return unless_given_up(run, body(tx));
    }();
    writes->check_committable();
    is_in_body = false;
    if (!open) return steps.finish(index, std::move(value));

    auto step = steps.record(index); // that stays as it is if a conflict leads to another try
    steps.check_size(step, value);
    step.state = Record::State::done;
    step.value = std::move(value);
    step.until.reset();
    const bool is_first = store_and_commit(run, *open, step);
    open.reset();
    if (is_first) {
        run.recorder.stored(step);
        writes->committed();
    }
    steps.record(index) = is_first ? std::move(step) : run.recorder.first_stored(step);
}

void attempt_with_tx(OpenSteps& steps, std::size_t index, const StepBody& body) noexcept {
    steps.halt_on_exception([&] {
        bool is_in_body = false;
        try {
            db::retry_on_conflict(nullptr, [&] { try_with_tx(steps, index, body, is_in_body); });
        } catch (...) {
            if (!is_in_body) throw;
            fail_step(steps, index, std::current_exception());
        }
    });
}

// Returns false at the first statement that lacks its row.
bool run_all(StepConnection& connection, const std::vector<StepStatement>& statements) {
    return std::ranges::all_of(statements, [&](const StepStatement& one) {
        return connection.execute(one.sql) || !one.needs_row;
    });
}

void roll_back(StepConnection& connection) noexcept try { connection.rollback(); } catch (...) {
    return; // the connection is broken, so the server rolls back
}

} // namespace

void fail_step(OpenSteps& steps, std::size_t index, const std::exception_ptr& thrown) {
    const auto fail = [&](std::string message, std::string trace, Outcome outcome) {
        const StepFailed::Contents contents{
            .message = std::move(message), .trace = std::move(trace)};
        steps.fail(index, StepFailed(contents), outcome);
    };
    try {
        std::rethrow_exception(thrown);
    } catch (const UnencodableValue& error) {
        steps.run().recorder.kill_job(fmt::format(
            "the value of step \"{}\" cannot be stored: {}", steps.record(index).label(),
            error.reason));
    } catch (const StepFailed& failure) {
        steps.fail(index, failure, dead_letter());
    } catch (const JobFailure& failure) {
        const auto& more = failure.details();
        fail(
            failure.what(), more.empty() ? "" : fmt::format("{}: {}", failure.what(), more),
            failure.outcome().value_or(retry()));
    } catch (const std::exception& error) {
        fail(error.what(), "", retry());
    } catch (...) {
        fail("it threw an exception that is not a std::exception", "", retry());
    }
}

void attempt_steps(
    OpenSteps& steps, std::span<const StepBody* const> bodies, std::size_t concurrency) {
    const auto work = [&] {
        while (const auto index = steps.next()) attempt_with_tx(steps, *index, *bodies[*index]);
    };
    std::vector<std::jthread> threads;
    try {
        for (auto count = std::min(concurrency, steps.unstarted()); count > 1; --count)
            threads.push_back(platform::start_thread("rowq-step", work));
    } catch (const std::system_error&) {
        return work(); // with fewer threads
    }
    work();
}

void attempt_step_on(
    OpenSteps& step, StepConnection& connection, const std::function<std::string()>& body) {
    if (connection.in_transaction())
        step.run().recorder.kill_job(fmt::format(
            "{} is inside an open transaction, whose rollback would undo it: end that transaction "
            "first, or move its work into the step",
            step.record(0).call.described()));
    if (!step.next()) return;
    const auto first = step.first_statements();
    try {
        connection.begin();
        const InStep in_step(step.run());
        const bool may_commit =
            run_all(connection, first) &&
            run_all(connection, step.last_statements(unless_given_up(step.run(), body())));
        may_commit ? connection.commit() : roll_back(connection);
    } catch (...) {
        roll_back(connection);
        return fail_step(step, 0, std::current_exception());
    }
    step.end_transaction();
}

} // namespace rowq::detail::workflow
