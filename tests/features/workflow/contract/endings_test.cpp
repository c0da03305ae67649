// How jobs end: deadlines, dead letters and death hooks, and the clock and the identity that they go by.
#include "features/workflow/contract/workflow_fixture.hpp"

#include <mutex>
#include <set>

namespace rowq::test { namespace {

class Endings : public WorkflowFixture {
protected:
    // Moves the deadlines into the past, and makes the wake-ups for them due.
    void pass_deadlines() {
        session().run(
            postgres() ? R"(UPDATE jobs SET headers = replace(headers::text, '"20', '"19')::jsonb)"
                       : R"(UPDATE jobs SET headers = replace(headers, '"20', '"19'))");
        session().run("UPDATE rowq_wakeups SET due_us = 0 WHERE due_us > 0");
    }
};

using Deadlines = Endings;
ROWQ_CASES(Deadlines, cross_section());

TEST_P(Deadlines, stop_retries_and_snoozes_unless_a_step_has_finished_or_a_wait_has_begun) {
    const std::vector<std::string> late{"fails", "snoozes", "step fails", "member fails"};
    const std::vector<std::string> half_done{"step", "member", "wait"};
    const PushOptions with{.keep_result = 1h, .expires = 1h};
    const auto late_ids = publisher->push_many(late, with).ids;
    const auto half_done_ids = publisher->push_many(half_done, with).ids;
    const auto handler = [&](Text job, const Delivery& delivery) {
        const auto attempt = [&] {
            if (broken && job.ends_with("fails")) throw JobFailure("busy", retry_after(2h));
        };
        if (job.starts_with("step")) Workflow(delivery).step("charge", attempt);
        if (job.starts_with("member")) Workflow(delivery).parallel("all", {{"charge", attempt}});
        if (job == "wait") Workflow(delivery).wait_for_event("go");
        if (!broken) return ack();
        return job == "snoozes" ? snooze(2h) : retry_after(2h);
    };
    work(handler);
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::settled, 7));
    workers.reset();
    pass_deadlines();
    admin().retry_now({.ids = {late_ids[0], late_ids[2], half_done_ids[0], half_done_ids[1]}});
    client->send_event("go");
    broken = false;
    work(handler);
    for (const auto& one : results_of(late_ids)) EXPECT_EQ(one.state, expired) << to_string(one.id);
    for (const auto& one : results_of(half_done_ids))
        EXPECT_EQ(one.state, done) << to_string(one.id);
}

TEST_P(Deadlines, free_the_unique_key_of_a_job_whose_steps_have_only_failed) {
    const std::map<std::string, PushOutcome> outcomes{
        {"step fails", PushOutcome::deferred},
        {"member fails", PushOutcome::deferred},
        {"step", PushOutcome::duplicate},
        {"member", PushOutcome::duplicate}};
    for (const auto& one : outcomes)
        publisher->push(one.first, {.unique_key = one.first, .expires = 1h});
    work([&](Text job, const Delivery& delivery) {
        const auto attempt = [&] {
            if (job.ends_with("fails")) throw JobFailure("busy", retry_after(2h));
        };
        if (job.starts_with("step")) Workflow(delivery).step("charge", attempt);
        if (job.starts_with("member")) Workflow(delivery).parallel("all", {{"charge", attempt}});
        return retry_after(2h);
    });
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::settled, outcomes.size()));
    workers.reset();
    pass_deadlines();
    for (const auto& [key, outcome] : outcomes)
        EXPECT_EQ(publisher->push("", {.unique_key = key}).outcome, outcome) << key;
}

TEST_P(Deadlines, of_a_worker_outlast_the_retries_of_a_step_but_not_a_redrive) {
    const auto work_with_deadline = [&](std::chrono::hours limit) {
        Kinds kinds;
        const auto send = [&] {
            if (broken) throw JobFailure("busy", retry_after(1h));
        };
        kinds.add("code", [=](Text, const Delivery& job) { Workflow(job).step("send", send); })
            .expires(limit);
        work(kinds);
    };
    const auto ids =
        push_numbers(2, {.due_at = Clock().now() - 2h, .keep_result = 1h, .kind = "code"});
    work_with_deadline(3h);
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::settled, 2));
    broken = false;
    work_with_deadline(1h); // as if two more hours had passed
    admin().retry_now({.ids = {ids[0]}});
    ASSERT_EQ(client->result(ids[0], soon).state, expired);
    admin().cancel(ids[1]);
    for (const auto& id : ids) {
        ASSERT_TRUE(eventually([&] { return admin().redrive({.ids = {id}}) == 1; }));
        EXPECT_EQ(client->result(id, soon).state, done);
    }
}

TEST_P(Deadlines, let_a_running_handler_finish) {
    const auto id = push("x", {.expires = 2s});
    work([&](Text) { ++runs, gate.wait(); }, 1);
    ASSERT_TRUE(eventually([&] { return runs == 1; }));
    Publisher<std::string> unserved(*console, table, "unserved");
    const auto unread = unserved.push("", {.keep_result = 1h, .expires = 2s}).id;
    ASSERT_EQ(client->result(unread, soon).state, expired);
    gate.open();
    EXPECT_EQ(client->result(id, soon).state, done);
}

TEST_P(Deadlines, of_a_worker_count_from_the_first_attempt_and_again_from_a_redrive) {
    const auto id = push("", {.due_at = Clock().now() - 2h, .kind = "code"});
    const auto work_with_deadline = [&](std::chrono::hours limit) {
        Kinds kinds;
        kinds.add("code", [&](Text) { return ++runs < 3 ? retry_after(1h) : ack(); })
            .expires(limit);
        work(kinds);
    };
    work_with_deadline(3h);
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::settled));
    work_with_deadline(1h); // as if two more hours had passed
    const auto retry = [&] { return admin().retry_now({.ids = {id}}) == 1; };
    ASSERT_TRUE(eventually(retry));
    ASSERT_EQ(client->result(id, soon).state, expired);
    ASSERT_TRUE(eventually([&] { return admin().redrive({.ids = {id}}) == 1; }));
    ASSERT_TRUE(eventually(retry));
    EXPECT_EQ(client->result(id, soon).state, done);
}

using DuplicatePushes = Endings;
ROWQ_CASES(DuplicatePushes, cases_of(ClaimStrategy::lease));

TEST_P(DuplicatePushes, get_the_result_of_the_existing_job_or_are_refused) {
    for (const auto window : {0h, 1h}) {
        const auto push_key = [&](Text key, PushOptions with) {
            with.unique_key = key + std::to_string(window.count());
            with.unique_window = window;
            return publisher->push(key, with).id;
        };
        push_key("plain", {});
        expect_error(ErrorCode::invalid_config, "none is kept", [&] {
            return push_key("plain", {.keep_result = 1h});
        });
        const auto first = push_key("kept", {.keep_result = 1h});
        EXPECT_EQ(push_key("kept", {.keep_result = 1h}), first);
    }
}

class DeadLetterMoves : public Endings {
protected:
    void kill_job_in(Text queue, Text destination) {
        const auto before = recorder->count(BrokerEvent::Type::settled);
        workers.emplace(broker())
            .subscribe(table, queue, [](Text) { return dead_letter(); })
            .dead_letter(destination);
        workers->start();
        ASSERT_TRUE(eventually_reported(BrokerEvent::Type::settled, before + 1));
        workers.reset();
    }
};
ROWQ_CASES(DeadLetterMoves, cases_of(ClaimStrategy::lease));

TEST_P(DeadLetterMoves, leave_the_jobs_of_their_destination_alive) {
    const auto moved = publisher->push("x").id;
    Publisher<std::string>(*console, table, "live").push("has never run");
    kill_job_in("q", "live");
    EXPECT_EQ(admin().purge(0s, {.state = JobState::dead}), 0);
    EXPECT_EQ(rows("jobs WHERE queue = 'live'"), 2);
    for (const auto& queue : admin().stats().queues) EXPECT_EQ(queue.dead.value, 0);
    EXPECT_EQ(admin().error_groups().size(), 0U);
    const auto job = admin().explain(moved).job.value();
    EXPECT_EQ(job.state, JobState::due);
    EXPECT_EQ(job.errors.at(0).queue, "q");
    EXPECT_NE(admin().explain(moved).reasons.at(0).fix.find(" --from live`"), std::string::npos);
    EXPECT_EQ(admin().redrive_from("live"), 1);
    EXPECT_EQ(admin().show(moved).value().job.queue, "q");
}

TEST_P(DeadLetterMoves, are_undone_by_a_redrive_that_keeps_the_steps_and_revives_the_dependents) {
    int charges = 0, runs_so_far = 0;
    const auto parent = push("parent"), child = push("child", {.after = {parent}});
    const auto drain = [&] {
        const auto handler = [&](Text job, const Delivery& delivery) {
            if (job == "child") return ack();
            Workflow(delivery).step("charge", [&] { ++charges; });
            return ++runs_so_far < 3 ? dead_letter() : ack();
        };
        auto worker = broker();
        worker.subscribe(table, "q", handler).dead_letter("failed").drain();
        worker.run();
    };
    drain();
    EXPECT_EQ(client->result(parent).state, ResultState::dead);
    EXPECT_EQ(client->result(child).state, ResultState::dead);
    EXPECT_EQ(admin().redrive_from("failed"), 1);
    drain();
    EXPECT_EQ(charges, 1);
    EXPECT_EQ(admin().redrive_from_step(parent, "charge", false, "failed").size(), 1U);
    drain();
    EXPECT_EQ(charges, 2);
    EXPECT_EQ(client->result(child).state, ResultState::done);
}

class DeathHooks : public Endings {
protected:
    // Jobs of the kind "import" die. Their hooks say what they have seen.
    Kinds importing(Text hook_queue = "") {
        Kinds kinds;
        kinds.add("import", [](Text) { throw JobFailure("no file", dead_letter()); })
            .on_death("failed", hook_queue);
        kinds.add("failed", [this](Text job, const Delivery& hook) {
            const auto death = Death::of(hook).value();
            const std::lock_guard lock(mutex_);
            seen_.insert(fmt::format(
                "{} {} {} {} {}: {}", rowq::to_string(death.id), death.kind, job,
                rowq::to_string(death.state), death.attempt, death.error));
        });
        return kinds;
    }
    void expect_hooks(const std::multiset<std::string>& expected) {
        EXPECT_TRUE(eventually_settled(Outcome::Type::ack, expected.size()))
            << recorder->troubles();
        workers.reset();
        EXPECT_EQ(seen_, expected);
        EXPECT_EQ(rows("jobs WHERE kind = 'failed'"), 0);
    }
    void serve_another_queue() {
        workers.emplace(broker()).subscribe(table, "other", [](Text) {});
        workers->start();
    }

private:
    std::mutex mutex_;
    std::multiset<std::string> seen_;
};
ROWQ_EVERY_CASE(DeathHooks);

TEST_P(DeathHooks, follow_a_failure_an_expiry_and_a_failed_parent_but_no_cancel) {
    const auto parent = push("a", {.kind = "import"});
    push("b", {.kind = "import", .after = {parent}});
    push("c", {.expires = 1h, .kind = "import"});
    admin().cancel(push("d", {.kind = "import"}));
    publisher->push("plain", {.kind = "import"});
    pass_deadlines();
    work(importing());
    expect_hooks(
        {"1 import a dead 1: no file", "2 import b dead 0: its parent job 1 is dead",
         "3 import c expired 0: expired before it started", "5 import plain dead 1: no file"});
    EXPECT_EQ(
        rows("rowq_history WHERE job_id = '2' AND outcome = 'dead' AND error LIKE 'its parent%'"),
        1);
}

TEST_P(DeathHooks, commit_with_the_death_or_not_at_all) {
    session().run(
        sqlite()
            ? "CREATE TRIGGER no_hooks BEFORE INSERT ON jobs WHEN NEW.kind = 'failed' BEGIN SELECT RAISE(ABORT, 'no'); END"
            : "ALTER TABLE jobs ADD CONSTRAINT no_hooks CHECK (kind <> 'failed')");
    publisher->push("a", {.kind = "import"});
    work(importing());
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::error));
    workers.reset();
    EXPECT_EQ(rows("jobs WHERE failed_at IS NULL"), 1);
}

class StoredDeathHooks : public DeathHooks {
protected:
    static Kinds importing_without_hook() {
        Kinds kinds;
        kinds.add("import", [](Text) {});
        return kinds;
    }
    Broker start_canary(const Kinds& kinds) {
        auto canary = broker();
        canary.subscribe(table, "q", kinds);
        canary.start();
        return canary;
    }
    std::string stored_queue() { return session().one("SELECT hook_queue FROM rowq_death_hooks"); }
    // Lets a job expire, and returns the queue of its hook's job, or "" if it has got none.
    std::string hook_of_an_expiry() {
        const auto id = push("", {.expires = 1ms, .kind = "import"});
        EXPECT_EQ(client->result(id, soon).state, expired);
        return session().one("SELECT coalesce(max(queue), '') FROM jobs WHERE kind = 'failed'");
    }
};
ROWQ_CASES(StoredDeathHooks, cases_of(ClaimStrategy::lease));

TEST_P(StoredDeathHooks, are_pushed_by_another_service_with_the_columns_of_their_own) {
    session().run("ALTER TABLE jobs ADD tenant integer");
    const auto standard = table;
    use(table.header_column("tenant"));
    work(importing());
    workers.reset();
    const auto ids = push_numbers(
        30, {.priority = 3,
             .keep_result = 1h,
             .expires = 1ms,
             .headers = R"({"tenant": 7, "user": "ann"})",
             .kind = "import"});
    use(standard);
    serve_another_queue();
    for (const auto& result : results_of(ids)) ASSERT_EQ(result.state, expired);
    EXPECT_EQ(
        rows("jobs WHERE kind = 'failed' AND queue = 'q' AND tenant = 7 AND priority = 3"), 30);
    const auto headers = session().one("SELECT headers FROM jobs WHERE kind = 'failed' LIMIT 1");
    EXPECT_NE(headers.find("ann"), std::string::npos);
    EXPECT_EQ(headers.find("rowq_workflow"), std::string::npos);
}

TEST_P(StoredDeathHooks, are_withdrawn_by_a_worker_that_has_the_kind_without_one) {
    work(importing());
    work(importing_without_hook());
    serve_another_queue();
    EXPECT_EQ(hook_of_an_expiry(), "");
}

TEST_P(StoredDeathHooks, outlast_a_canary_that_has_none) {
    work(importing());
    start_canary(importing_without_hook()).stop();
    serve_another_queue();
    EXPECT_EQ(hook_of_an_expiry(), "q");
}

TEST_P(StoredDeathHooks, of_a_canary_end_with_it) {
    work(importing());
    auto canary = start_canary(importing("canary"));
    EXPECT_EQ(stored_queue(), "canary");
    canary.stop();
    EXPECT_TRUE(eventually([&] { return stored_queue().empty(); }));
}

TEST_P(StoredDeathHooks, are_withdrawn_when_the_last_process_that_declares_them_ends) {
    work(importing_without_hook());
    start_canary(importing("canary")).stop();
    EXPECT_TRUE(eventually([&] { return rows("rowq_death_hooks WHERE declaration <> ''") == 0; }));
}

TEST_P(StoredDeathHooks, have_no_hook_of_their_own) {
    Kinds kinds;
    kinds.add("ping", [](Text) { return dead_letter(); }).on_death("pong");
    kinds.add("pong", [](Text) { return dead_letter(); }).on_death("ping");
    publisher->push("", {.kind = "ping"});
    work(kinds);
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::settled, 2));
    EXPECT_EQ(rows("jobs"), 2);
}

TEST_P(StoredDeathHooks, stay_out_of_the_dead_letter_queue) {
    publisher->push("a", {.kind = "import"});
    workers.emplace(broker()).subscribe(table, "q", importing()).dead_letter("dead");
    workers->start();
    expect_hooks({"1 import a dead 1: no file"});
}

TEST_P(StoredDeathHooks, are_refused_where_they_could_not_run) {
    use(create_standard_table(*console, {.name = "ordered", .order = Ordering::key}));
    expect_error(ErrorCode::invalid_config, "another queue", [&] { work(importing()); });
    publisher->push("a", {.partition_key = "k", .kind = "import"});
    work(importing("hooks"));
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::settled));
    EXPECT_EQ(rows("ordered WHERE queue = 'hooks' AND partition_key = 'k'"), 1);
    workers.reset();
    session().run(
        "DELETE FROM ordered; CREATE UNIQUE INDEX one_per_key ON ordered (partition_key)");
    expect_error(ErrorCode::invalid_config, "unique index", [&] { work(importing("hooks")); });
}

class EndingsUnderRowSecurity : public DeathHooks {
    void SetUp() override {
        DeathHooks::SetUp();
        if (!IsSkipped()) session().run("ALTER TABLE jobs ENABLE ROW LEVEL SECURITY");
    }
};
ROWQ_CASES(EndingsUnderRowSecurity, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(EndingsUnderRowSecurity, push_no_hook_for_another_tenant) {
    session().run("ALTER TABLE jobs ADD tenant integer DEFAULT 1");
    expect_error(ErrorCode::invalid_config, "\"tenant\"", [&] { work(importing()); });
    use(table.header_column("tenant"));
    work(importing());
}

TEST_P(EndingsUnderRowSecurity, record_no_error_of_a_parent) {
    const auto child = push("", {.after = {push("bad")}});
    work_on_graphs();
    ASSERT_EQ(client->result(child, soon).state, dead);
    EXPECT_EQ(rows("rowq_history WHERE outcome = 'dead'"), 2);
    EXPECT_EQ(rows("rowq_history WHERE error <> ''"), 0);
}

class WrongClocks : public Endings {
protected:
    struct ShiftedClock : Clock {
        [[nodiscard]] Timestamp now() const override { return Clock::now() + by.load(); }
        std::atomic<std::chrono::minutes> by{};
    };
    const std::shared_ptr<ShiftedClock> shifted = std::make_shared<ShiftedClock>();
};
ROWQ_CASES(WrongClocks, cases_of(ClaimStrategy::lease));

TEST_P(WrongClocks, of_a_worker_delete_and_expire_nothing) {
    const auto kept = push("kept");
    for (const auto* payload : {"old", "bad", "bad"}) push(payload);
    work_on_graphs();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::settled, 4));
    workers.emplace(database().url(), options().clock(shifted))
        .subscribe(table, "q", [](Text) {})
        .keep_dead(10s);
    session().run("UPDATE jobs SET failed_at = '2100-01-01 00:00:00'");
    workers->start();
    shifted->by = 100 * 365 * 24h;
    session().run("UPDATE rowq_promises SET check_us = 0, changed_us = 0 WHERE owner = 'job:2';"
                  "UPDATE jobs SET failed_at = '2000-01-01 00:00:00' WHERE id = 4");
    EXPECT_EQ(client->result(push("code", {.expires = 1h}), soon).state, done);
    ASSERT_TRUE(eventually([&] {
        return rows("rowq_promises WHERE owner = 'job:2'") + rows("jobs WHERE id = 4") == 0;
    }));
    EXPECT_EQ(value_of(kept), "kept");
    EXPECT_EQ(rows("jobs WHERE id = 3"), 1);
}

TEST_P(WrongClocks, of_a_producer_shorten_no_deadline_or_window) {
    shifted->by = -10min;
    Broker producer(database().url(), options().clock(shifted));
    const auto id =
        Publisher<std::string>(producer, table, "q")
            .push(
                "code",
                {.unique_key = "k", .unique_window = 5min, .keep_result = 1h, .expires = 5min})
            .id;
    work_on_graphs();
    EXPECT_EQ(value_of(id), "code");
    EXPECT_EQ(
        publisher->push("", {.unique_key = "k", .unique_window = 5min}).outcome,
        PushOutcome::duplicate);
}

using WrongHostClock = Endings;
ROWQ_CASES(WrongHostClock, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

// A test cannot set the host's clock, so it shadows the server's through search_path.
TEST_P(WrongHostClock, is_corrected_by_a_push_and_by_the_poll) {
    session().run(
        "CREATE SCHEMA wrong; CREATE TABLE wrong.by AS SELECT interval '0' AS span;"
        "CREATE FUNCTION wrong.clock_timestamp() RETURNS timestamptz LANGUAGE sql AS "
        "'SELECT pg_catalog.clock_timestamp() + span FROM wrong.by';"
        "ALTER DATABASE " +
        session().one("SELECT current_database()") +
        " SET search_path = wrong, pg_catalog, public");
    const auto early = push("", {.delay = 30min, .expires = 1h});
    work_on_graphs();
    session().run("UPDATE wrong.by SET span = '90 min'");
    ASSERT_EQ(client->result(early, soon).state, expired);
    auto producer = broker();
    EXPECT_EQ(
        value_of(Publisher<std::string>(producer, table, "q")
                     .push("code", {.keep_result = 1h, .expires = 5min})
                     .id),
        "code");
}

class ResultsOfReusedIds : public Endings {
protected:
    // A push refuses an id whose result is still kept.
    void forget_result(const Id& id) {
        session().run("DELETE FROM rowq_promises WHERE owner = 'job:" + to_string(id) + "'");
    }
    void reuse(const Id& id, Text payload) {
        forget_result(id);
        push(payload, {.columns = {{"id", id.integer()}, {"created_at", Clock().now() + 1h}}});
    }
    // A saga awaits a child, after the signal "go".
    void work_on_sagas() {
        work([&](Text job, const Delivery& delivery) -> std::string {
            if (!job.starts_with("saga")) return job;
            const Workflow flow(delivery);
            flow.step("push", [&] { push("child of " + job, {.columns = {{"id", 50}}}); });
            flow.wait_for_signal("go");
            try {
                return flow.wait_for_jobs({50}).at(0).value.value();
            } catch (const Error& error) {
                return error.text();
            }
        });
    }
};
ROWQ_CASES(ResultsOfReusedIds, cross_section());

TEST_P(ResultsOfReusedIds, do_not_reach_the_dependents_of_the_earlier_job) {
    const auto parent = push("ann"), early = push("early", {.delay = 1h, .after = {parent}});
    work_on_graphs();
    ASSERT_EQ(value_of(parent), "ann");
    ASSERT_TRUE(becomes(early, JobState::scheduled));
    const auto late = push("late", {.delay = 1h, .after = {parent}});
    reuse(parent, "bob");
    EXPECT_EQ(value_of(parent), "bob") << "a bare id means the newest job";
    EXPECT_EQ(value_of(push("new", {.after = {parent}})), "new(bob)");
    for (const auto& id : {early, late}) {
        ASSERT_TRUE(eventually([&] { return admin().retry_now({.ids = {id}}) == 1; }));
        EXPECT_EQ(value_of(id), "dead: its parent job 1 is no longer known");
    }
}

TEST_P(ResultsOfReusedIds, do_not_reach_the_job_that_has_pushed_the_earlier_one) {
    work_on_sagas();
    const auto saga = push("saga");
    ASSERT_TRUE(becomes(saga, JobState::waiting));
    ASSERT_EQ(value_of(50), "child of saga");
    reuse(50, "bob");
    ASSERT_EQ(value_of(50), "bob");
    client->send_signal(saga, "go");
    EXPECT_NE(value_of(saga).find("a later job has its id"), std::string::npos) << value_of(saga);

    forget_result(50);
    reuse(saga, "saga 2");
    client->send_signal(saga, "go");
    EXPECT_EQ(value_of(saga), "child of saga 2") << "it inherits no wait";
}

TEST_P(ResultsOfReusedIds, are_not_those_of_a_job_that_was_imported_without_its_own) {
    const auto id = push("ann");
    work_on_graphs();
    ASSERT_EQ(value_of(id), "ann");
    push("bob", {.delay = 1h});
    session().run("UPDATE jobs SET id = 1");
    expect_error(ErrorCode::not_found, "no result", [&] { return client->result(id); });
}

using SequenceAdvice = Endings;
ROWQ_CASES(SequenceAdvice, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(SequenceAdvice, passes_the_ids_of_finished_jobs) {
    push("queued", {.delay = 1h});
    push("has a result");
    publisher->push("has only a record");
    work_on_graphs();
    ASSERT_TRUE(eventually([&] { return rows("rowq_history") == 2; }));
    for (const int next : {4, 3}) {
        session().run("SELECT setval('jobs_id_seq', 1)");
        for (const auto& finding : admin().doctor().findings) {
            if (finding.code == "sequence_behind") session().run(finding.fix);
        }
        EXPECT_EQ(session().number("SELECT nextval('jobs_id_seq')"), next);
        session().run("DELETE FROM rowq_history");
    }
}

}} // namespace rowq::test
