// The checks and locks of workflows that matter only in a rare order of events.
//
// To force that order, the test's thread plays every part: it holds deliveries in place of a handler, and runs
// single passes of the resolver and of retention.
#include "features/workflow/contract/workflow_fixture.hpp"
#include "features/workflow/retention.hpp"
#include "features/workflow/sql/promises.hpp"
#include "features/workflow/sql/waits.hpp"
#include "features/workflow/sql/wakeups.hpp"
#include "features/workflow/wake_pass.hpp"
#include "support/step_session.hpp"

#include <rowq/internal/step_call.hpp>
#include <rowq/internal/table_setup.hpp>

#include <future>
#include <list>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class WorkflowSafeguards : public WorkflowFixture {
protected:
    using Store = detail::workflow::Store;
    using Reader = detail::workflow::Reader;
    using WakePass = detail::workflow::WakePass;

    // Something that commits just before the nth round trip that contains `text`.
    struct Race {
        std::string text = {};
        int nth = 0;
        std::function<void()> action = {};
    };
    // Stands in for a transaction at READ COMMITTED. It keeps no locks, so that SQLite can race too.
    struct RacingSession : detail::db::Runner {
        RacingSession(Store& of, Race with) : store(of), race(std::move(with)) {}
        ~RacingSession() override { EXPECT_LE(race.nth, 0) << "the race did not take place"; }
        detail::db::Results run(
            std::span<const detail::db::Call> calls, detail::db::Frame) override {
            const auto matches = [&](const auto& call) {
                return call.query->text().find(race.text) != std::string::npos;
            };
            if (std::ranges::any_of(calls, matches) && --race.nth == 0) race.action();
            return calls.empty() ? detail::db::Results() : store.database()->write(calls, {});
        }
        Store& store;
        Race race;
        detail::db::Transaction transaction{*this, {}};
    };

    // A store reads the time before its statements. That lets a test get between those that use the pool.
    struct RacingClock : Clock {
        explicit RacingClock(std::chrono::hours by) : ahead(by) {}
        [[nodiscard]] Timestamp now() const override {
            if (readings_left > 0 && --readings_left == 0) action();
            return Clock::now() + ahead;
        }
        std::chrono::hours ahead;
        static inline thread_local int readings_left = 0;
        static inline thread_local std::function<void()> action;
    };
    // Calls `action` when `work` reads the time for the nth time. Returns false if it ends before that.
    static bool interrupt(
        int nth, const std::function<void()>& work, std::function<void()> action) {
        RacingClock::action = std::move(action);
        RacingClock::readings_left = nth;
        EXPECT_NO_THROW(work());
        return std::exchange(RacingClock::readings_left, 0) == 0;
    }

    // Claims one job in a new worker.
    Delivery take(int max_attempts = 25) {
        auto& own = brokers_.emplace_back(
            database().url(), options().clock(std::make_shared<RacingClock>(0h)));
        auto& receiver = receivers_.emplace_back(own, table, "q");
        receiver.options().poll_interval(often).max_in_flight(1).backoff(1ms, 1ms).max_attempts(
            max_attempts);
        if (lease()) receiver.options().lease(3h); // no renewal tells the worker of a takeover
        own.start();
        auto delivery = std::move(receiver.receive(1, soon).at(0).delivery);
        receiver.suspend();
        return delivery;
    }
    Delivery take_new() { return push("x"), take(); }
    Delivery take_over(int max_attempts = 25) {
        session().run("UPDATE jobs SET locked_until = NULL");
        return take(max_attempts);
    }
    static std::string step(
        const Delivery& job, Text name, Text value = "", const StepOptions& with = {}) {
        return Workflow(job).step(
            name, [&] { return value; }, with);
    }
    static std::string finish_step(StepCall running, Text value = "") {
        running.finish(0, value);
        return running.end().at(0).value;
    }
    static void fail_step(StepCall running, Outcome outcome = dead_letter()) {
        running.fail(0, {"declined", ""}, outcome);
        running.end();
    }

    // Returns a store whose clock is `ahead`.
    Store store(std::chrono::hours ahead = 0h) {
        const detail::TableSpec described(detail::Access::description(AnyTable(table)));
        return {
            Store(*console, described).database(),
            std::make_shared<RacingClock>(ahead),
            {},
            described};
    }
    void prune(std::chrono::hours ahead = 30 * 24h) {
        auto future = store(ahead);
        detail::workflow::OldestJob oldest;
        detail::workflow::prune_promises(future, oldest);
    }
    // Runs a pass for the job, two hours from now. Returns whether it has changed the job.
    bool resolve(
        const Id& job, Race race = {"", 0, {}}, WakePass::Actor actor = WakePass::Actor::worker) {
        session().run("DELETE FROM rowq_wakeups; DELETE FROM rowq_sweeps");
        auto future = store(2h);
        RacingSession racing(future, std::move(race));
        WakePass pass(future, &racing.transaction, actor);
        racing.transaction.run(detail::claim::effect_calls(pass.resolve({rowq::to_string(job)})));
        return !pass.changes().empty();
    }
    // A pass reads the waits again when it locks its jobs.
    Race after_the_plan(Text change) {
        return {"rowq_waits", 2, [this, change] { session().run(change); }};
    }
    // Does what an ack does, but wakes nothing.
    void finish(const Id& job) {
        session().run(fmt::format(
            "UPDATE rowq_promises SET state = 1 WHERE owner = 'job:{0}'; DELETE FROM jobs WHERE id = {0}",
            rowq::to_string(job)));
    }
    Id dependent_of_a_finished_job() {
        const auto parent = push("parent");
        auto child = push("child", {.after = {parent}});
        finish(parent);
        return child;
    }
    // Deletes the wake-ups, and returns their number of subjects.
    std::size_t take_wakeups() {
        std::size_t subjects = 0;
        for (const auto& one : detail::sql::read_wakeups(
                 store().read(std::string("SELECT due_us, id, subjects FROM rowq_wakeups"))))
            subjects += one.subjects.size();
        session().run("DELETE FROM rowq_wakeups");
        return subjects;
    }
    void schedule_sweep(std::chrono::seconds delay) {
        auto direct = store();
        const detail::sql::SweepPosition position{
            (direct.now() + delay).time_since_epoch().count()};
        session().run("DELETE FROM rowq_sweeps");
        direct.write({direct.bound(detail::sql::move_sweep(direct.statements(), {}, position))});
    }
    void start_resolver() {
        workers.emplace(broker()).subscribe(table, "another queue", [](Text) {});
        workers->start();
    }
    bool all_wake() {
        return eventually(
            soon, [&] { return rows("rowq_waits WHERE version > 0") == 0; }, often);
    }
    long long promises(Text owner) {
        return rows("rowq_promises WHERE owner LIKE " + literal(owner));
    }
    static rowq::Table<void> bare(Text name) {
        return rowq::table(name)
            .id("id", generated)
            .queue("queue")
            .payload("payload")
            .headers("headers");
    }

    const std::string reuse_ids = "UPDATE jobs SET created_at = '2020-01-01 00:00:00'";

private:
    std::list<Broker> brokers_;
    std::list<Receiver<std::string>> receivers_;
};
ROWQ_CASES(WorkflowSafeguards, cases_of(ClaimStrategy::lease));

using WorkflowClaimSafeguards = WorkflowSafeguards;
ROWQ_EVERY_CASE(WorkflowClaimSafeguards);

// SQLite has one writer at a time, and so needs no row locks.
using WorkflowLocks = WorkflowSafeguards;
ROWQ_CASES(WorkflowLocks, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

class WorkflowRowSecurity : public WorkflowSafeguards {
protected:
    // Any built-in role will do that is no superuser.
    void drop_privileges() {
        session().run("GRANT ALL ON ALL TABLES IN SCHEMA public TO PUBLIC");
        const auto& url = database().url();
        console.emplace(
            url + (url.find('?') == std::string::npos ? '?' : '&') + "options=-crole%3Dpg_monitor",
            options());
        use(table);
    }
};
ROWQ_CASES(WorkflowRowSecurity, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

// Steps

TEST_P(WorkflowSafeguards, the_tx_of_a_step_cannot_commit_after_its_job_has_ended) {
    use(create_standard_table(*console, {.name = "kept", .done_jobs = true}));
    for (const auto* end :
         {"DELETE FROM kept", "UPDATE kept SET processed_at = created_at",
          "UPDATE kept SET created_at = '2020-01-01 00:00:00'"}) { // another job has its id
        const auto job = take_new();
        expect_error(ErrorCode::lease_lost, "ended elsewhere", [&] {
            Workflow(job).step("charge", [&](Tx& tx) {
                session().run(end);
                tx.run("INSERT INTO ledger VALUES ('charged')");
            });
        });
        EXPECT_EQ(rows("ledger"), 0) << end;
    }
}

TEST_P(WorkflowLocks, the_snapshot_of_a_step_does_not_hide_the_end_of_its_job) {
    use(table.isolation(Isolation::repeatable_read));
    const auto job = take_new();
    expect_error(ErrorCode::lease_lost, "ended elsewhere", [&] {
        Workflow(job).step("charge", [&](Tx& tx) {
            tx.run("SELECT count(*) FROM ledger");
            tx.run("INSERT INTO ledger VALUES ('charged')");
            session().run("DELETE FROM jobs");
        });
    });
    EXPECT_EQ(rows("ledger"), 0);
}

TEST_P(WorkflowSafeguards, a_job_that_is_done_elsewhere_starts_no_step) {
    use(create_standard_table(*console, {.name = "kept", .done_jobs = true}));
    const auto job = take_new();
    session().run("UPDATE kept SET processed_at = created_at");
    expect_error(ErrorCode::lease_lost, "ended elsewhere", [&] { step(job, "charge"); });
}

TEST_P(WorkflowSafeguards, a_released_lease_stops_the_step_after_a_failure_or_a_tx) {
    for (const bool fails : {true, false}) {
        const auto job = take_new();
        step(job, "confirms the lease");
        try {
            Workflow(job).step("first", [&](Tx& tx) {
                session().run("UPDATE jobs SET locked_until = NULL, queue = 'elsewhere'");
                if (fails) throw StepFailed("declined", "");
                tx.run("INSERT INTO ledger VALUES ('x')");
            });
        } catch (const StepFailed&) {
            EXPECT_TRUE(fails);
        }
        EXPECT_THROW(step(job, "next"), Interrupted);
    }
}

TEST_P(WorkflowSafeguards, a_stale_worker_does_not_act_on_a_failure_where_its_successor_succeeded) {
    const auto stale = take_new();
    auto charge = Workflow(stale).begin_step("charge");
    const auto successor = take_over();
    step(successor, "charge");
    EXPECT_THROW(fail_step(std::move(charge)), Interrupted);
    EXPECT_THROW(Workflow(stale).sleep("before the refund", 0s), Interrupted);
}

TEST_P(WorkflowSafeguards, a_stale_worker_adopts_neither_a_failure_nor_the_value_of_another_step) {
    for (const bool fails : {true, false}) {
        session().run("DELETE FROM jobs");
        const auto stale = take_new();
        auto charge = Workflow(stale).begin_step("charge");
        const auto successor = take_over();
        if (fails) fail_step(Workflow(successor).begin_step("charge"));
        if (!fails) step(successor, "charge", "", {.key = "other"});
        EXPECT_THROW(finish_step(std::move(charge), "paid"), Interrupted);
    }
}

TEST_P(WorkflowSafeguards, two_retries_of_a_step_agree_on_the_first_value) {
    auto first = take_new();
    EXPECT_THROW(fail_step(Workflow(first).begin_step("charge"), retry()), Suspended);
    first.settle(ack());
    const auto stale = take();
    auto charge = Workflow(stale).begin_step("charge");
    const auto successor = take_over();
    step(successor, "charge", "early");
    EXPECT_EQ(finish_step(std::move(charge), "late"), "early");
}

TEST_P(WorkflowSafeguards, no_run_goes_on_after_it_has_abandoned_a_step) {
    auto job = take_new();
    static_cast<void>(Workflow(job).begin_step("charge"));
    EXPECT_THROW(step(job, "release"), JobFailure);
    job.settle(ack());
    EXPECT_EQ(step(take(), "charge", "retried"), "retried");
}

TEST_P(WorkflowSafeguards, a_redrive_repeats_no_failed_step_after_an_unstored_compensation) {
    auto job = take_new();
    fail_step(Workflow(job).begin_step("charge"));
    EXPECT_THROW(step(job, "release", std::string(max_value_bytes + 1, 'x')), JobFailure);
    job.settle(ack());
    admin().redrive({.all = true});
    EXPECT_THROW(step(take(), "charge"), StepFailed);
}

TEST_P(WorkflowSafeguards, no_parallel_step_starts_after_its_job_was_settled) {
    auto job = take_new();
    const std::vector<ParallelStep> steps{
        {"settles", [&] { job.settle(retry()); }}, {"next", [&] { ++runs; }}};
    EXPECT_THROW(Workflow(job).parallel("both", steps, {.concurrency = 1}), Interrupted);
    EXPECT_EQ(runs, 0);
}

TEST_P(WorkflowSafeguards, the_retries_of_a_step_use_no_attempt_that_is_counted_in_memory) {
    create_table(database(), "plain");
    insert(session(), {}, "plain");
    const auto handler = [&](Text, const Delivery& job) {
        const auto flaky = [&] { return ++runs > 4 ? "" : throw std::runtime_error("busy"); };
        Workflow(job).step("s", flaky, {.max_attempts = 5});
    };
    workers.emplace(broker())
        .subscribe(bare("plain"), "q", handler)
        .poll_interval(often)
        .dead_letter("dead")
        .max_attempts(2)
        .backoff(1ms, 1ms);
    workers->start();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack));
}

TEST_P(WorkflowSafeguards, a_stale_worker_cannot_commit_on_the_connection_of_the_application) {
    StepSession own(database().connect());
    const auto stale = take_new();
    auto charge = Workflow(stale).begin_step("charge");
    const auto statements = charge.first_statements();
    const auto successor = take_over();
    Workflow(successor).step("charge", own, [] {});
    const auto has_row = [&](const StepStatement& one) {
        return own.execute(one.sql) || !one.needs_row;
    };
    EXPECT_FALSE(std::ranges::all_of(statements, has_row));
    charge.end_transaction();
    EXPECT_THROW(charge.end(), Interrupted);
}

TEST_P(WorkflowSafeguards, a_commit_whose_reply_is_lost_is_no_failure_of_its_step) {
    struct Lossy : StepSession {
        using StepSession::StepSession;
        void commit() override { StepSession::commit(), throw std::runtime_error("lost"); }
    } own(database().connect());
    const auto charge = [&] { return own.execute("INSERT INTO ledger VALUES ('x')"), "paid"; };
    auto job = take_new();
    EXPECT_THROW(Workflow(job).step("charge", own, charge, {.max_attempts = 1}), Interrupted);
    job.settle(ack());
    EXPECT_EQ(Workflow(take()).step("charge", own, charge), "paid");
    EXPECT_EQ(rows("ledger"), 1);
}

TEST_P(WorkflowSafeguards, progress_in_the_last_attempt_survives_a_crash_or_a_failure) {
    take_new().settle(retry());
    const auto crashed = take(2);
    step(crashed, "a");
    auto job = take_over(2);
    step(job, "a"), step(job, "b");
    job.settle(retry());
    EXPECT_EQ(client->result(1).state, pending);
}

TEST_P(WorkflowSafeguards, the_backoff_counts_from_the_latest_progress) {
    push("x");
    session().run("UPDATE jobs SET attempt = 20");
    const auto handler = [](Text, const Delivery& job) {
        step(job, "a");
        if (job.attempt() < 22) throw std::runtime_error("busy");
    };
    workers.emplace(broker()).subscribe(table, "q", handler).poll_interval(often).backoff(1ms, 1h);
    workers->start();
    EXPECT_EQ(client->result(1, soon).state, done);
}

TEST_P(WorkflowSafeguards, a_successor_adopts_the_value_of_a_stale_worker_that_finishes_first) {
    const auto stale = take_new();
    auto early = Workflow(stale).begin_step("charge");
    const auto successor = take_over();
    auto late = Workflow(successor).begin_step("charge");
    finish_step(std::move(early), "early");
    EXPECT_EQ(finish_step(std::move(late), "late"), "early");
}

TEST_P(WorkflowSafeguards, a_job_dies_of_a_step_that_could_not_be_replayed) {
    const std::string huge(max_value_bytes + 1, 'x');
    const std::vector<std::function<void(const Workflow&)>> mistakes{
        [&](const Workflow& flow) { finish_step(flow.begin_step("s"), huge); },
        [&](const Workflow& flow) {
            flow.step("s", [&](Tx& tx) { return tx.run("DELETE FROM ledger"), huge; });
        }};
    for (const auto& mistake : mistakes) {
        const auto id = push("x");
        auto job = take();
        EXPECT_THROW(mistake(Workflow(job)), JobFailure);
        job.settle(ack());
        EXPECT_EQ(client->result(id).state, dead);
    }
}

TEST_P(WorkflowSafeguards, a_step_that_settles_its_own_job_does_not_wait_for_itself) {
    auto job = take_new();
    Workflow(job).step("s", [&] { job.settle(ack()); });
    EXPECT_EQ(count(), 0);
}

TEST_P(WorkflowSafeguards, a_job_stays_claimed_for_its_step_when_it_is_settled_or_dropped) {
    auto settled = take_new();
    auto first = Workflow(settled).begin_step("s");
    auto second = Workflow(take_new()).begin_step("s");
    const auto settling = std::async(std::launch::async, [&] { settled.settle(drop()); });
    take_new().settle(ack()); // a later settlement overtakes both
    EXPECT_EQ(count("locked_until IS NOT NULL"), 2);
    finish_step(std::move(first)), finish_step(std::move(second));
    EXPECT_TRUE(eventually([&] { return count("locked_until IS NOT NULL") == 0; }));
}

TEST_P(WorkflowSafeguards, ids_that_may_return_allow_no_steps_or_deadlines) {
    session().run(fmt::format(
        "CREATE TABLE chosen (id bigint PRIMARY KEY, queue varchar(9), headers text, payload text, retry_after {} NOT NULL)",
        of("timestamptz", "text", "datetime(6)")));
    use(bare("chosen").due_at("retry_after"));
    expect_error(ErrorCode::invalid_config, "created_at", [&] {
        push("x", {.expires = 1h, .columns = {{"id", 2}}});
    });
    session().run("INSERT INTO chosen VALUES (1, 'q', '{}', 'x', '2020-01-01 00:00:00.000000')");
    auto direct = store();
    direct.write(
        direct.store_record("1", {.call = {detail::workflow::CallName::Type::job_group, "g"}}));
    workers.emplace(broker()).subscribe(table, "q", [&](Text, const Delivery& job) {
        expect_error(ErrorCode::invalid_config, "created_at", [&] { step(job, "s"); });
        expect_error(
            ErrorCode::not_found, "no job group", [&] { Workflow(job).wait_for_job_group("g"); });
    });
    workers->start();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack));
    if (!sqlite()) return;
    session().run(
        "CREATE TABLE reused (id INTEGER PRIMARY KEY, queue text, headers text, payload text)");
    use(bare("reused"));
    expect_error(ErrorCode::schema, "AUTOINCREMENT", [&] { push("x"); });
}

TEST_P(WorkflowSafeguards, the_tx_of_a_stale_worker_rolls_back_while_its_successor_still_runs) {
    const auto stale = take_new();
    std::optional<Delivery> successor;
    Workflow(stale).step("charge", [&](Tx& tx) {
        step(successor.emplace(take_over()), "charge");
        tx.run("INSERT INTO ledger VALUES ('twice')");
    });
    EXPECT_EQ(rows("ledger"), 0);
}

TEST_P(WorkflowSafeguards, a_step_fails_although_it_swallows_an_error_of_its_tx) {
    const auto swallow = [](Tx& tx) { EXPECT_THROW(tx.run("DELETE FROM missing"), Error); };
    EXPECT_THROW(Workflow(take_new()).step("s", swallow, {.max_attempts = 1}), StepFailed);
}

TEST_P(WorkflowSafeguards, a_halted_run_records_no_failure_of_a_step) {
    auto job = take_new();
    auto charge = Workflow(job).begin_step("charge", {.max_attempts = 2, .backoff = 0s});
    Workflow(job).halt(JobFailure("out of memory"));
    EXPECT_THROW(fail_step(std::move(charge)), JobFailure);
    job.settle(ack());
    EXPECT_EQ(promises("steps:1"), 0);
}

TEST_P(WorkflowSafeguards, the_steps_and_progress_of_an_earlier_job_with_the_id_do_not_count) {
    take_new().settle(retry());
    const auto earlier = take(2);
    step(earlier, "old");
    session().run(reuse_ids + ", locked_until = NULL");
    workers.emplace(broker()).subscribe(table, "q", [](Text) {}).max_attempts(2);
    workers->start();
    ASSERT_EQ(client->result(1, soon).state, dead);
    workers.reset();
    admin().redrive({.all = true});
    auto job = take();
    step(job, "new");
    job.settle(dead_letter());
    expect_error(
        ErrorCode::not_found, "no step", [&] { return admin().redrive_from_step(1, "old"); });
}

TEST_P(WorkflowSafeguards, progress_before_a_redrive_renews_no_attempt_after_it) {
    take_new().settle(retry());
    auto first = take(2);
    step(first, "a");
    first.settle(dead_letter());
    admin().redrive({.all = true});
    for (int attempt = 1; attempt <= 2; ++attempt) {
        auto job = take(2);
        step(job, "a");
        job.settle(retry());
    }
    EXPECT_EQ(client->result(1).state, dead);
}

// Waits and signals

TEST_P(WorkflowSafeguards, a_wait_that_could_never_end_is_refused) {
    const auto id = push("x", {.job_group = "g"});
    const auto job = take();
    const Workflow flow(job);
    expect_error(ErrorCode::invalid_config, "itself", [&] { flow.wait_for_jobs({id}); });
    expect_error(ErrorCode::invalid_config, "a member", [&] { flow.wait_for_job_group("g"); });
    expect_error(ErrorCode::invalid_config, "first of 1", [&] { flow.wait_for_any("w", {}); });
    expect_error(
        ErrorCode::not_found, "no result", [&] { flow.wait_for_any("w", {WaitTarget::job(9)}); });
    const auto reused = push("earlier", {.delay = 1h});
    finish(reused);
    publisher->push("keeps no result", {.delay = 1h, .columns = {{"id", 2}}});
    expect_error(ErrorCode::not_found, "no result", [&] { flow.wait_for_jobs({reused}); });
}

TEST_P(WorkflowSafeguards, a_job_without_a_due_time_cannot_wait) {
    create_table(database(), "plain");
    insert(session(), {}, "plain");
    workers.emplace(broker()).subscribe(bare("plain"), "q", [&](Text, const Delivery& job) {
        expect_error(
            ErrorCode::invalid_config, "can wait only", [&] { Workflow(job).sleep("s", 0s); });
    });
    workers->start();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack));
}

TEST_P(WorkflowSafeguards, a_batch_has_neither_steps_nor_waits) {
    work([&](std::span<const std::string>, std::span<const Delivery> batch) {
        expect_error(
            ErrorCode::invalid_config, "batch", [&] { Workflow(batch[0]).sleep("s", 0s); });
        expect_error(ErrorCode::invalid_config, "batch", [&] { step(batch[0], "s"); });
    });
    EXPECT_EQ(client->result(push("x"), soon).state, done);
}

TEST_P(WorkflowSafeguards, an_event_after_the_timeout_loses_however_late_the_worker_looks) {
    const auto crashed = take_new();
    EXPECT_THROW(Workflow(crashed).wait_for_event("paid", 1h), Suspended);
    session().run("UPDATE rowq_promises SET until_us = 1 WHERE call_name = 'paid'"); // in 1970
    const auto job = take_over();
    client->send_event("paid");
    EXPECT_FALSE(Workflow(job).wait_for_event("paid", 1h));
}

TEST_P(WorkflowSafeguards, a_race_neither_spins_on_its_winner_nor_replays_it_for_other_targets) {
    client->send_event("a");
    session().run("UPDATE rowq_promises SET ordinal = ordinal * 2"); // the sender's clock is ahead
    const auto job = take_new();
    Workflow(job).wait_for_any("race", {WaitTarget::event("a")});
    EXPECT_THROW(Workflow(job).wait_for_any("race", {WaitTarget::event("a")}), JobFailure);
    EXPECT_THROW(Workflow(take_over()).wait_for_any("race", {WaitTarget::event("b")}), JobFailure);
}

TEST_P(WorkflowSafeguards, signals_keep_their_job_and_their_order_and_a_stale_worker_loses_none) {
    client->send_signal(push("x"), "s", "for an earlier job");
    session().run(reuse_ids);
    client->send_signal(1, "s", "first");
    session().run("UPDATE rowq_promises SET ordinal = ordinal * 2"); // the sender's clock is ahead
    client->send_signal(1, "s", "second");
    const auto stale = take();
    step(stale, "loads the records");
    const auto successor = take_over();
    step(successor, "loads the records");
    EXPECT_EQ(Workflow(successor).wait_for_signal("s"), "first");
    EXPECT_EQ(Workflow(stale).wait_for_signal("s"), "first");
    EXPECT_EQ(Workflow(successor).wait_for_signal("s"), "second");
}

TEST_P(WorkflowLocks, a_signal_that_another_wait_is_consuming_is_not_received_twice) {
    const auto job = take_new();
    client->send_signal(1, "s", "first");
    const auto first = session().one("SELECT name FROM rowq_promises WHERE owner LIKE 'signal:%'");
    client->send_signal(1, "s", "second");
    const auto rival = database().connect();
    rival->run("BEGIN");
    rival->run(
        "DELETE FROM rowq_promises WHERE owner = 'signal:s\n1' AND name = " + literal(first));
    auto received =
        std::async(std::launch::async, [&] { return Workflow(job).wait_for_signal("s"); });
    EXPECT_TRUE(eventually([&] {
        return rows(
                   postgres()
                       ? "pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'"
                       : "information_schema.processlist WHERE db = database() AND id <> connection_id() AND info LIKE '%DELETE%rowq_promises%'") >
               0;
    }));
    rival->run("COMMIT");
    EXPECT_EQ(received.get(), "second");
}

TEST_P(WorkflowSafeguards, a_redrive_from_a_step_keeps_parallel_steps_and_the_order_of_signals) {
    auto job = take_new();
    for (const auto* value : {"first", "second"}) client->send_signal(1, "s", value);
    Workflow(job).parallel("pay", {{"charge", [] {}}, {"reserve", [] {}}});
    Workflow(job).wait_for_any("race", {WaitTarget::signal("s")});
    EXPECT_THROW(Workflow(job).sleep("nap", 1h), Suspended);
    job.settle(ack());
    admin().cancel(1);
    EXPECT_EQ(
        admin().redrive_from_step(1, "pay/charge"),
        (std::vector<std::string>{"pay/charge", "race", "nap"}));
    const auto again = take();
    const auto count_run = [&] { ++runs; };
    Workflow(again).parallel("pay", {{"charge", count_run}, {"reserve", count_run}});
    EXPECT_EQ(runs, 1);
    EXPECT_EQ(Workflow(again).wait_for_signal("s"), "first");
}

TEST_P(WorkflowSafeguards, a_cancel_with_children_spares_a_parent_and_the_heir_of_a_childs_id) {
    const auto dependent = push("dependent", {.after = {push("parent", {.delay = 1h})}});
    EXPECT_EQ(admin().cancel_with_children(dependent).cancelled, 1);
    auto job = take_new();
    finish(Workflow(job).step("push", [&] { return push("child", {.delay = 1h}); }));
    job.settle(snooze(1h));
    publisher->push("heir", {.delay = 1h, .columns = {{"id", 4}}});
    EXPECT_EQ(admin().cancel_with_children(3).cancelled, 1);
}

TEST_P(WorkflowSafeguards, the_name_of_an_expired_event_can_be_received_again) {
    const auto job = take_new();
    for (const auto* value : {"first", "second"}) {
        client->send_event("e", value, 1h);
        EXPECT_EQ(Workflow(job).wait_for_event("e"), value);
        prune();
    }
}

TEST_P(WorkflowSafeguards, a_race_for_a_job_that_is_ordered_behind_is_refused) {
    use(create_standard_table(*console, {.name = "ordered", .order = Ordering::key}));
    push_numbers(2, {.keep_result = 1h, .partition_key = "a"});
    expect_error(ErrorCode::invalid_config, "ordered behind", [&] {
        Workflow(take()).wait_for_any("race", {WaitTarget::job(2)});
    });
}

TEST_P(WorkflowSafeguards, an_await_returns_no_pending_job_after_a_redrive_at_any_moment) {
    const auto child = push("child", {.delay = 1h, .job_group = "g"});
    client->close_job_group("g");
    session().run("UPDATE jobs SET queue = 'elsewhere'");
    Delivery job;
    const auto await_both = [&] {
        try {
            EXPECT_NE(Workflow(job).wait_for_jobs({child}).at(0).state, pending);
            EXPECT_TRUE(Workflow(job).wait_for_job_group("g").complete());
        } catch (const Suspended&) {
            return;
        }
    };
    int nth = 0;
    do {
        if (job) job.settle(drop());
        session().run("DELETE FROM jobs WHERE queue = 'q'");
        job = take_new();
        admin().cancel(child);
    } while (interrupt(++nth, await_both, [&] { admin().redrive({.ids = {child}}); }));
}

TEST_P(WorkflowSafeguards, a_dependent_does_not_start_if_its_waits_cannot_be_read) {
    push("child", {.after = {push("parent", {.delay = 1h})}});
    Receiver<std::string> receiver(workers.emplace(broker()), table, "q");
    receiver.options().poll_interval(often);
    workers->start();
    session().run("DROP TABLE rowq_waits; UPDATE jobs SET retry_after = created_at WHERE id = 2");
    EXPECT_TRUE(eventually([&] {
        EXPECT_TRUE(receiver.receive(1, often).empty());
        return recorder->count(BrokerEvent::Type::error) > 0;
    }));
}

// Pushes and retention

TEST_P(WorkflowLocks, an_uncommitted_push_keeps_its_parents_from_retention) {
    const auto job = take_new();
    for (const bool ends_first : {true, false}) {
        const auto parent = push("parent", {.delay = 1h});
        const auto owner = "job:" + rowq::to_string(parent);
        if (ends_first) finish(parent);
        session().run(
            "UPDATE rowq_promises SET check_us = check_us * 2 WHERE owner <> " + literal(owner));
        Workflow(job).step("push after " + owner, [&](Tx& tx) {
            publisher->push(tx, "child", {.delay = 1h, .after = {parent}});
            if (!ends_first) finish(parent);
            // MySQL locks only a parent that has ended. Its retention waits for the push, and gives up.
            const auto unlocked = session().rows(
                "SELECT 1 FROM rowq_promises WHERE owner = " + literal(owner) +
                " FOR UPDATE SKIP LOCKED");
            EXPECT_EQ(unlocked.empty(), postgres() || ends_first);
            EXPECT_TRUE(!error_of([&] { prune(); }) || mysql());
        });
        prune();
        EXPECT_EQ(promises(owner), 1);
    }
}

TEST_P(WorkflowSafeguards, a_dependent_inherits_nothing_from_an_earlier_job_with_its_id) {
    const auto earlier = dependent_of_a_finished_job();
    finish(earlier);
    expect_error(ErrorCode::invalid_config, "own parent", [&] {
        push("x", {.columns = {{"id", 2}}, .after = {earlier}});
    });
    session().run("DELETE FROM rowq_promises WHERE owner = 'job:2'"); // as retention does
    push("x", {.columns = {{"id", 2}}, .after = {push("new parent")}});
    EXPECT_EQ(rows("rowq_waits"), 1);
    EXPECT_EQ(client->result(earlier).state, pending);
}

TEST_P(
    WorkflowSafeguards, a_dependent_that_has_lost_its_waits_does_not_see_an_empty_list_of_parents) {
    ASSERT_TRUE(resolve(dependent_of_a_finished_job()));
    session().run("DELETE FROM rowq_waits; UPDATE jobs SET retry_after = created_at");
    expect_error(ErrorCode::not_found, "unknown", [&] { return Workflow(take()).parents(); });
}

TEST_P(
    WorkflowSafeguards, a_closed_group_takes_members_while_one_is_revived_but_not_after_a_cancel) {
    admin().cancel(push("member", {.job_group = "g"}));
    client->close_job_group("g");
    session().run("UPDATE jobs SET failed_at = NULL");
    push("added", {.job_group = "g"});
    auto direct = store();
    direct.write(
        direct.close_job_group("g", cancelled)); // a cancel that has yet to reach the members
    client->close_job_group("g");
    expect_error(
        ErrorCode::invalid_config, "is cancelled", [&] { push("late", {.job_group = "g"}); });
    expect_error(
        ErrorCode::not_found, "no job group", [&] { client->close_job_group("misspelt"); });
}

TEST_P(WorkflowSafeguards, a_group_expires_only_after_its_last_member_and_then_takes_no_callback) {
    finish(push("early", {.job_group = "g"}));
    const auto late = push("late", {.job_group = "g"});
    client->close_job_group("g");
    prune();
    EXPECT_EQ(client->job_group("g").done, 1);
    finish(late);
    session().run(
        "UPDATE rowq_promises SET check_us = 0; UPDATE rowq_promises SET changed_us = 0 WHERE owner = 'group:g'");
    prune(0h);
    EXPECT_EQ(client->job_group("g").done, 2);
    prune();
    expect_error(ErrorCode::not_found, "no job group", [&] { return client->job_group("g"); });
    expect_error(
        ErrorCode::not_found, "no job group", [&] { push("x", {.after_job_group = "g"}); });
    prune();
    client->open_job_group("g");
    EXPECT_EQ(client->job_group("g").done, 0);
}

TEST_P(WorkflowSafeguards, a_large_group_leaves_no_member_to_the_next_one_with_its_name) {
    push_numbers(detail::workflow::page_size + 1, {.job_group = "g"});
    session().run(fmt::format(
        "UPDATE rowq_promises SET state = {}, check_us = 0 WHERE owner = 'group:g'",
        static_cast<int>(deleted)));
    prune(0h);
    EXPECT_EQ(promises("group:g"), 1);
}

TEST_P(WorkflowSafeguards, retention_keeps_a_young_result_and_all_that_a_dead_job_needs) {
    finish(push("young", {.keep_result = 100 * 24h}));
    const auto awaited = push("awaited");
    finish(awaited);
    client->send_event("go");
    auto job = take_new();
    step(job, "s");
    Workflow(job).wait_for_jobs({awaited});
    job.settle(dead_letter());
    client->send_signal(3, "s");
    prune();
    for (const auto* owner : {"job:1", "job:2", "job:3", "signal:%", "event:go"})
        EXPECT_EQ(promises(owner), 1) << owner;
    EXPECT_EQ(promises("steps:3"), 2);
}

TEST_P(WorkflowSafeguards, retention_leaves_alone_what_has_changed_since_it_was_read) {
    dependent_of_a_finished_job();
    auto direct = store();
    const auto& statements = direct.statements();
    auto wait = Reader(direct).waits_and_jobs({"2"}).waits.at("2").at(0);
    --wait.version, wait.check_at -= 1h;
    const std::vector changes{
        direct.bound(detail::sql::remove_wait(statements, wait)),
        direct.bound(detail::sql::postpone_wait(statements, wait, {})),
        direct.bound(detail::sql::postpone_ended_waits(
            statements, {&wait.job, 1}, detail::workflow::never_checked, {})),
        direct.bound(
            detail::sql::remove_promise(statements, detail::sql::Promise{.owner = "job:2"}))};
    for (const auto& result : direct.write(changes)) EXPECT_EQ(result.affected, 0U);
}

TEST_P(WorkflowRowSecurity, a_hidden_job_is_not_taken_for_a_deleted_one) {
    const auto child = dependent_of_a_finished_job();
    client->send_signal(child, "s");
    drop_privileges();
    session().run("ALTER TABLE jobs ENABLE ROW LEVEL SECURITY");
    EXPECT_EQ(client->result(child).state, pending);
    EXPECT_FALSE(resolve(child));
    EXPECT_EQ(rows("rowq_waits WHERE version > 0"), 1);
    EXPECT_EQ(take_wakeups(), 1U);
    prune();
    EXPECT_EQ(promises("signal:%"), 1);
}

TEST_P(WorkflowLocks, retention_spares_a_name_that_was_pruned_and_renewed_meanwhile) {
    client->open_job_group("g");
    client->send_event("e", "", 0s);
    session().run(fmt::format(
        "UPDATE rowq_promises SET state = {}, check_us = 0 WHERE owner = 'group:g'",
        static_cast<int>(deleted)));
    const auto renew = [&] {
        prune(1h);
        push("member", {.job_group = "g"});
        EXPECT_TRUE(client->send_event("e"));
    };
    auto future = store(1h);
    future.statements();
    detail::workflow::OldestJob oldest;
    // With an open store, retention selects its rows between its first two readings of the time.
    EXPECT_TRUE(interrupt(
        2, [&] { detail::workflow::prune_promises(future, oldest); }, renew));
    EXPECT_EQ(client->job_group("g").pending, 1);
    EXPECT_EQ(promises("event:e"), 1);
}

TEST_P(WorkflowSafeguards, retention_never_deletes_an_active_wait) {
    dependent_of_a_finished_job();
    auto direct = store();
    detail::workflow::prune_waits(
        direct, Reader(direct).waits_and_jobs({"2"}).waits.at("2"), direct.now());
    EXPECT_EQ(rows("rowq_waits"), 1);
}

// Waking

// The sweep hides a missing wake-up from other tests, but takes hours on a large table.
TEST_P(WorkflowSafeguards, every_change_that_can_end_a_wait_leaves_a_wakeup) {
    const auto leaves = [&](const auto& change) { return change(), take_wakeups(); };
    const auto members = push_numbers(2, {.job_group = "g"});
    EXPECT_EQ(leaves([&] { client->send_event("e"); }), 1U);
    EXPECT_EQ(leaves([&] { client->send_signal(1, "s"); }), 1U);
    EXPECT_EQ(leaves([&] { client->close_job_group("g"); }), 1U);
    EXPECT_EQ(leaves([&] { admin().cancel(1); }), 2U) << "for the job and its group";
    EXPECT_EQ(leaves([&] { admin().remove_from_job_group("g", 1); }), 1U);
    EXPECT_EQ(leaves([&] { publisher->push("x", {.after = members, .run_anyway = true}); }), 1U);
    admin().cancel(3), take_wakeups();
    EXPECT_EQ(leaves([&] { admin().redrive({.ids = {3}}); }), 1U);
    session().run("DELETE FROM jobs WHERE id = 2");
    EXPECT_EQ(leaves([&] { resolve(3); }), 2U) << "for the deleted job and its group";
    EXPECT_EQ(rows("rowq_waits WHERE version > 0"), 0);
}

TEST_P(WorkflowSafeguards, a_pass_does_not_end_a_wait_that_began_after_its_plan) {
    const auto child = dependent_of_a_finished_job();
    const auto waits_anew = after_the_plan("UPDATE rowq_waits SET version = version + 1");
    EXPECT_FALSE(resolve(child, waits_anew));
    session().run("UPDATE jobs SET retry_after = created_at"); // its waits look left over
    resolve(child, waits_anew);
    EXPECT_EQ(rows("rowq_waits WHERE version > 0"), 1);
    resolve(child);
    EXPECT_EQ(rows("rowq_waits WHERE version > 0"), 0);
}

TEST_P(WorkflowSafeguards, a_pass_does_not_wake_a_job_that_has_ended_after_its_plan) {
    EXPECT_FALSE(resolve(
        dependent_of_a_finished_job(), after_the_plan("UPDATE jobs SET failed_at = created_at")));
}

TEST_P(WorkflowLocks, a_pass_comes_back_for_a_locked_job) {
    const auto child = dependent_of_a_finished_job();
    const auto other = database().connect();
    other->run("BEGIN; SELECT id FROM jobs FOR UPDATE");
    EXPECT_FALSE(resolve(child));
    EXPECT_EQ(take_wakeups(), 1U);
}

TEST_P(WorkflowSafeguards, a_pass_looks_for_new_members_once_it_has_locked_the_group) {
    finish(push("first", {.job_group = "g"}));
    push("late");
    const auto callback = push("callback", {.after_job_group = "g"});
    session().run("UPDATE rowq_promises SET state = 1 WHERE owner = 'group:g'");
    const auto join = [&] {
        session().run("UPDATE rowq_promises SET job_group = 'g' WHERE owner = 'job:2'");
    };
    EXPECT_FALSE(resolve(callback, {"name = ''", 1, join}));
    EXPECT_EQ(take_wakeups(), 1U);
}

TEST_P(WorkflowSafeguards, a_pass_that_cannot_mark_jobs_as_dead_leaves_them_to_another) {
    const auto parent = push("parent"), child = push("child", {.after = {parent}});
    const auto overdue = push("overdue", {.expires = 1h});
    admin().cancel(parent);
    use(bare("jobs").due_at("retry_after"));
    EXPECT_EQ(client->result(parent).state, cancelled);
    EXPECT_FALSE(resolve(child));
    EXPECT_EQ(take_wakeups(), 1U);
    EXPECT_FALSE(resolve(overdue));
}

TEST_P(WorkflowSafeguards, a_job_that_ends_between_two_readings_is_not_taken_for_deleted) {
    auto direct = store();
    const auto id = push("x");
    RacingSession racing(direct, {"", 2, [&] { finish(id); }});
    EXPECT_EQ(Reader(direct, &racing.transaction).promises({"job:1"}).at("job:1").state, done);

    const auto member = push("member", {.job_group = "g"});
    racing.race = {"", 2, [&] { push("added", {.job_group = "g"}), finish(member); }};
    EXPECT_TRUE(Reader(direct, &racing.transaction).find_blocking_member("g"));
}

TEST_P(WorkflowSafeguards, a_pass_for_many_results_finds_all_their_waiters) {
    push_numbers(3, {.after = {push("parent")}});
    std::set<std::string> results;
    for (int id = 1; id <= 32; ++id) results.insert(fmt::format("job:{}", id));
    auto direct = store();
    EXPECT_EQ(WakePass(direct, nullptr, WakePass::Actor::worker).jobs_for(results).size(), 3U);
}

TEST_P(WorkflowSafeguards, one_wakeup_reaches_more_waiters_than_fit_into_a_pass) {
    const auto parent = push("parent");
    push_numbers(2 * detail::workflow::page_size + 1, {.after = {parent}, .run_anyway = true});
    take_wakeups();
    admin().cancel(parent);
    schedule_sweep(50s);
    start_resolver();
    EXPECT_TRUE(all_wake());
}

TEST_P(WorkflowSafeguards, a_sleep_ends_without_the_sweep) {
    schedule_sweep(50s);
    work([](Text, const Delivery& job) { Workflow(job).sleep("nap", 300ms); });
    EXPECT_EQ(client->result(push("x"), soon).state, done);
}

TEST_P(WorkflowSafeguards, the_sweep_gets_past_a_wrong_clock_and_past_its_first_page) {
    const auto oldest = dependent_of_a_finished_job();
    push_numbers(detail::workflow::page_size, {.after = {push("pending")}});
    take_wakeups();
    schedule_sweep(24h);
    start_resolver();
    EXPECT_TRUE(becomes(oldest, JobState::due));
}

TEST_P(WorkflowLocks, the_resolver_comes_back_for_a_job_with_a_locked_result) {
    push("child", {.after = {push("parent")}});
    admin().cancel(1);
    const auto other = database().connect();
    other->run("BEGIN; SELECT state FROM rowq_promises WHERE owner = 'job:2' FOR UPDATE");
    start_resolver();
    EXPECT_TRUE(eventually([&] { return rows("rowq_wakeups WHERE due_us > 1") > 0; }));
}

TEST_P(WorkflowSafeguards, a_pending_group_does_not_hold_up_a_wait_for_the_first_of_several) {
    push("member", {.job_group = "g"});
    const auto awaited = push("awaited"),
               job = push("x", {.after = {awaited}, .after_job_group = "g"});
    session().run(fmt::format(
        "UPDATE rowq_waits SET relation = {}",
        static_cast<int>(detail::sql::Wait::Relation::awaits_any)));
    finish(awaited);
    EXPECT_TRUE(resolve(job));
}

TEST_P(WorkflowSafeguards, a_callback_does_not_fail_for_a_member_that_plain_sql_has_revived) {
    admin().cancel(push("member", {.job_group = "g"}));
    client->close_job_group("g");
    session().run("UPDATE jobs SET failed_at = NULL");
    const auto callback = push("callback", {.after_job_group = "g"});
    EXPECT_EQ(admin().show(callback).value().job.state, JobState::waiting);
}

// Deadlines

TEST_P(WorkflowSafeguards, a_pass_expires_no_job_that_has_lost_its_deadline_meanwhile) {
    const auto ids = push_numbers(4, {.expires = 1h});
    auto direct = store();
    const auto start = [&] { direct.write({direct.lift_deadline("1", "")}); };
    EXPECT_FALSE(resolve(ids[0], {"rowq_waits", 2, start}));
    resolve(ids[0]);
    EXPECT_EQ(take_wakeups(), 0U);
    EXPECT_FALSE(resolve(
        ids[3],
        after_the_plan("UPDATE jobs SET locked_until = '2100-01-01 00:00:00' WHERE id = 4")));
    EXPECT_FALSE(resolve(ids[1], after_the_plan("UPDATE jobs SET headers = '{}' WHERE id = 2")));
    EXPECT_FALSE(resolve(ids[2], {}, WakePass::Actor::client));
    direct.write({direct.lift_deadline("3", "an earlier job")});
    EXPECT_TRUE(resolve(ids[2]));
}

TEST_P(WorkflowClaimSafeguards, a_pass_comes_back_for_an_overdue_job_that_a_worker_has_claimed) {
    use(open_standard_table(*console, "jobs").value()); // with the lock key that workers use
    const auto id = push("x", {.expires = 1h});
    auto job = take();
    EXPECT_FALSE(resolve(id));
    EXPECT_EQ(take_wakeups(), 1U);
    job.settle(snooze(1h));
    EXPECT_TRUE(resolve(id));
}

TEST_P(
    WorkflowSafeguards, the_deadline_of_a_kind_yields_to_a_jobs_own_but_not_to_an_expired_lease) {
    const auto long_ago = Clock().now() - 2h;
    const auto prefetched = push("", {.due_at = long_ago, .kind = "code"});
    session().run("UPDATE jobs SET attempt = 2, locked_until = retry_after");
    const auto own = push("", {.due_at = long_ago, .expires = 1h, .kind = "code"});
    Kinds kinds;
    kinds.add("code", [](Text) {}).expires(1h);
    work(kinds);
    EXPECT_EQ(client->result(prefetched, soon).state, expired);
    EXPECT_EQ(client->result(own, soon).state, done);
}

TEST_P(WorkflowSafeguards, a_deadline_does_not_follow_its_job_into_another_table) {
    publisher->push("x", {.expires = 1ms});
    use(create_standard_table(*console, {.name = "moved"}));
    session().run(
        "INSERT INTO moved (queue, headers, payload) SELECT queue, headers, payload FROM jobs");
    take().settle(ack());
    EXPECT_EQ(rows("moved"), 0);
}

TEST_P(WorkflowSafeguards, the_redrive_of_an_earlier_job_with_the_id_lifts_no_deadline) {
    const auto id = push("x", {.expires = 1ms});
    take_wakeups(); // so that only the claiming worker can notice the deadline
    auto direct = store();
    direct.write({direct.lift_deadline("1", "an earlier job")});
    ASSERT_TRUE(
        eventually([&] { return admin().explain(id).reasons.at(0).code == "past_deadline"; }));
    work_on_graphs();
    EXPECT_EQ(client->result(id, soon).state, expired);
}

}} // namespace rowq::test
