// Results, dependencies, job groups and steps. Crashes are in faults/workflow_faults_test.cpp.
#include "features/workflow/contract/workflow_fixture.hpp"
#include "support/relay_to.hpp"
#include "support/required.hpp"

#include <future>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

using Workflows = WorkflowFixture;
ROWQ_CASES(Workflows, cross_section());

// For what does not depend on how jobs are claimed.
using WorkflowsOnLeases = Workflows;
ROWQ_CASES(WorkflowsOnLeases, cases_of(ClaimStrategy::lease));

TEST_P(Workflows, a_result_commits_with_the_ack_and_tells_every_other_end) {
    work([](Text job, const Delivery& delivery, Tx& tx) {
        EXPECT_EQ(delivery.headers(), "{}");
        delivery.set_result(
            job == "huge" ? std::string(max_value_bytes + 1, 'x')
                          : fmt::format("{}\xff{}", '\0', delivery.attempt()));
        tx.run("INSERT INTO ledger VALUES ($1)", job);
        return job == "drop" ? drop() : delivery.attempt() == 1 ? retry() : ack();
    });
    const auto plain = publisher->push("plain").id;
    EXPECT_EQ(value_of(push("ack")), fmt::format("{}\xff{}", '\0', 2));
    EXPECT_EQ(value_of(push("drop")), "dropped: its handler has dropped it");
    EXPECT_TRUE(value_of(push("huge")).starts_with("dead: the job's result has 1048577 bytes"));
    EXPECT_EQ(rows("ledger WHERE entry <> 'plain'"), 1);
    expect_error(ErrorCode::not_found, "--result", [&] { return client->result(plain); });
}

TEST_P(Workflows, a_thousand_results_of_batches_all_arrive) {
    const auto ids = push_numbers(scaled(1'000));
    const auto value_for = [](Text job) {
        return job + std::string(std::stoi(job) < scaled(60) ? 300'000 : 0, '\0');
    };
    auto waiting = std::async([&] { return results_of(ids); });
    work(
        [&](std::span<const std::string> jobs, std::span<const Delivery> deliveries) {
            for (std::size_t i = 0; i < jobs.size(); ++i)
                deliveries[i].set_result(value_for(jobs[i]));
        },
        2);
    const auto results = waiting.get();
    for (std::size_t i = 0; i < ids.size(); ++i)
        ASSERT_TRUE(results[i].value == value_for(std::to_string(i))) << i;
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(Workflows, a_thousand_diamonds_each_join_once) {
    std::vector<NewJob<std::string>> sides, joins;
    for (const auto& top : push_numbers(scaled(1'000))) {
        for (const auto* side : {"l", "r"}) sides.push_back({side, {.after = {top}}});
    }
    const auto ids = publisher->push_many(sides, {.keep_result = 1h}).ids;
    for (std::size_t i = 0; i < ids.size(); i += 2)
        joins.push_back({"j", {.after = {ids[i + 1], ids[i]}}});
    work_on_graphs(8);
    const auto results = results_of(publisher->push_many(joins, {.keep_result = 1h}).ids);
    for (std::size_t i = 0; i < results.size(); ++i)
        ASSERT_EQ(results[i].value, fmt::format("j(r({0}))(l({0}))", i));
    EXPECT_EQ(runs, 4 * scaled(1'000));
}

TEST_P(Workflows, dependents_die_with_their_parent_and_are_revived_with_it) {
    const auto parent = push("bad"), child = push("c", {.after = {parent}});
    const auto grandchild = push("g", {.after = {child}}),
               cleanup = push("a", {.after = {child}, .run_anyway = true});
    const auto unwanted = push("u", {.after = {parent}});
    EXPECT_EQ(admin().cancel(unwanted), CancelResult::cancelled);
    work_on_graphs();
    EXPECT_EQ(value_of(cleanup), "a(dead)");
    EXPECT_EQ(value_of(grandchild), "dead: its parent job 2 is dead");
    EXPECT_NE(admin().explain(child).reasons.at(0).message.find("job 1"), std::string::npos);
    EXPECT_EQ(admin().redrive({.ids = {child}}), 1); // in vain
    ASSERT_TRUE(becomes(child, JobState::dead));
    broken = false;
    EXPECT_EQ(admin().redrive({.ids = {parent}}), 1);
    EXPECT_TRUE(eventually([&] { return value_of(grandchild) == "g(c(bad))"; }));
    EXPECT_EQ(client->result(unwanted).state, cancelled);
    EXPECT_EQ(runs, 5);
}

TEST_P(Workflows, waiters_learn_of_each_end_outside_the_handler) {
    const auto parents = push_numbers(5, {.delay = 1h, .keep_result = 1h, .job_group = "g"});
    const auto direct = push("d", {.after = parents, .run_anyway = true});
    const auto callback = push("c", {.after_job_group = "g", .run_anyway = true});
    client->close_job_group("g");
    work_on_graphs();
    admin().cancel(1);
    admin().delete_job(2);
    admin().cancel_all({.ids = {3}});
    session().run("DELETE FROM jobs WHERE id = 4; UPDATE jobs SET attempt = 26 WHERE id = 5");
    admin().retry_now({.ids = {5}});
    EXPECT_EQ(value_of(direct), "d(cancelled)(deleted)(cancelled)(deleted)(dead)");
    EXPECT_EQ(value_of(callback), "c(cancelled)(deleted)(cancelled)(deleted)(dead)");
}

TEST_P(Workflows, a_dependent_is_due_only_when_its_parents_have_ended) {
    const auto parent = push("p", {.delay = 1h}), child = push("c", {.after = {parent}});
    const auto later = push("l", {.delay = 2h, .after = {parent}});
    const auto is_due = "retry_after < " + instant_from_now(database(), 600);
    EXPECT_EQ(count(is_due), 0); // so no older worker takes it either
    session().run("UPDATE jobs SET retry_after = created_at WHERE id = 2");
    work_on_graphs();
    ASSERT_TRUE(becomes(child, JobState::waiting));
    EXPECT_EQ(runs + count("attempt <> 1"), 0);
    admin().retry_now({.ids = {parent}});
    EXPECT_EQ(value_of(child), "c(p)");
    EXPECT_TRUE(becomes(later, JobState::scheduled));
    workers.reset();
    push("after a finished job", {.after = {child}});
    EXPECT_EQ(count(is_due), 1);
}

TEST_P(Workflows, a_callback_follows_the_close_and_the_last_run_of_every_member) {
    std::atomic<int> callbacks = 0;
    work(
        [&](Text job, const Delivery& delivery, Tx& tx) {
            if (job == "callback") return ++callbacks, runs.load();
            ++runs;
            if (job == "7" && delivery.attempt() < 3) throw std::runtime_error("busy");
            if (job == "splits" && gate.wait())
                publisher->push_many(tx, {"a", "7"}, {.job_group = "g"});
            return 0;
        },
        8);
    const auto first = push_numbers(20, {.job_group = "g"});
    const auto callback = push("callback", {.after_job_group = "g"});
    EXPECT_EQ(value_of(push("after all members so far", {.after = first})), "0");
    EXPECT_EQ(client->result(callback).state, pending);
    push("splits", {.job_group = "g"});
    client->close_job_group("g");
    gate.open();
    EXPECT_EQ(client->result(callback, soon).get<int>(), 22 + 1 + 1 + 4);
    EXPECT_EQ(callbacks, 1);
    EXPECT_EQ(client->job_group("g").done, 23);
    expect_error(
        ErrorCode::invalid_config, "is complete", [&] { return push("late", {.job_group = "g"}); });
}

TEST_P(WorkflowsOnLeases, a_failed_member_stops_only_the_callback_for_success) {
    const auto members = publisher->push_many({"ok", "bad"}, {.job_group = "g"}).ids;
    const auto success = push("s", {.after_job_group = "g"}),
               completion = push("c", {.after_job_group = "g", .run_anyway = true});
    client->open_job_group("empty");
    for (const auto* name : {"g", "empty"}) client->close_job_group(name);
    work_on_graphs();
    EXPECT_EQ(value_of(push("e", {.after_job_group = "empty"})), "e");
    EXPECT_EQ(value_of(completion), "c(ok)(dead)");
    EXPECT_EQ(value_of(success), "dead: the job group \"g\" has failed: its member 2 is dead");
    broken = false;
    admin().redrive({.ids = members});
    EXPECT_TRUE(client->job_group("g", soon).succeeded());
    EXPECT_TRUE(eventually([&] { return value_of(success) == "s(ok)(bad)"; }));
}

TEST_P(WorkflowsOnLeases, a_group_knows_of_one_redriven_member_among_many_dead_ones) {
    const auto members = push_numbers(10, {.job_group = "g"});
    client->close_job_group("g");
    work([&](Text job) {
        if (broken) return dead_letter();
        if (job == "0" && gate.wait()) push("added", {.job_group = "g"});
        return ack();
    });
    ASSERT_EQ(client->job_group("g", soon).failed, 10);
    broken = false;
    admin().redrive({.ids = {members[0]}});
    const auto callback = push("c", {.after_job_group = "g", .run_anyway = true});
    EXPECT_EQ(count("retry_after > " + instant_from_now(database(), 600)), 1);
    gate.open();
    EXPECT_EQ(client->result(callback, soon).state, done);
    EXPECT_EQ(client->job_group("g").done, 2);
}

TEST_P(WorkflowsOnLeases, a_group_that_was_cancelled_has_no_member_revived) {
    const auto parent = push("bad"), member = push("m", {.job_group = "g", .after = {parent}});
    const auto other = push("o", {.after = {parent}});
    work_on_graphs();
    ASSERT_TRUE(becomes(member, JobState::dead));
    admin().cancel_job_group("g");
    broken = false;
    admin().redrive({.ids = {parent}});
    EXPECT_TRUE(eventually([&] { return value_of(other) == "o(bad)"; }));
    EXPECT_EQ(client->result(member).state, dead);
}

TEST_P(WorkflowsOnLeases, a_group_loses_a_replaced_member_and_refuses_a_foreign_duplicate) {
    publisher->push("x", {.unique_key = "plain"});
    expect_error(ErrorCode::invalid_config, "not a member", [&] {
        return publisher->push("x", {.unique_key = "plain", .job_group = "g"});
    });
    for (const auto policy : {OnConflict::keep, OnConflict::keep, OnConflict::replace})
        publisher->push("x", {.unique_key = "k", .on_conflict = policy, .job_group = "g"});
    EXPECT_EQ(client->job_group_results("g").size(), 1U);
}

TEST_P(WorkflowsOnLeases, a_job_that_cannot_be_woken_holds_up_no_other) {
    const auto children = push_numbers(3, {.keep_result = 1h, .after = {push("p")}});
    session().run(
        sqlite()
            ? "CREATE TRIGGER hold BEFORE UPDATE ON jobs WHEN old.id = 2 BEGIN SELECT RAISE(ABORT, 'no'); END"
            : "ALTER TABLE jobs ADD CHECK (payload <> '0' OR retry_after > '2100-01-01')");
    work_on_graphs();
    EXPECT_EQ(value_of(children[2]), "2(p)");
    EXPECT_TRUE(
        eventually([&] { return recorder->has_said(BrokerEvent::Type::warning, "cannot wake"); }));
}

TEST_P(WorkflowsOnLeases, a_dead_letter_stays_dead_when_its_new_queue_is_consumed) {
    const auto parent = push("p"), child = push("c", {.after = {parent}});
    workers.emplace(broker());
    workers->subscribe(table, "q", [](Text) { return dead_letter(); })
        .max_attempts(3)
        .dead_letter("failed");
    workers->subscribe(table, "failed", [&](Text) { gate.wait(); });
    workers->start();
    EXPECT_EQ(client->result(child, soon).state, dead);
    gate.open();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    EXPECT_EQ(client->result(parent).state, dead);
}

TEST_P(WorkflowsOnLeases, a_refused_push_stores_nothing) {
    const auto plain = publisher->push("plain").id;
    const auto refuses = [&](ErrorCode code, Text words, const PushOptions& with) {
        expect_error(code, words, [&] { return push("x", with); });
    };
    for (const Id& unknown : {Id(2), plain, Id("7b")}) // the first is the id that the job would get
        refuses(ErrorCode::not_found, "no result is kept", {.job_group = "g", .after = {unknown}});
    refuses(ErrorCode::not_found, "no job group", {.after_job_group = "g"});
    refuses(ErrorCode::invalid_config, "is a member", {.job_group = "g", .after_job_group = "g"});
    refuses(ErrorCode::invalid_config, "1 to 200 bytes", {.job_group = ""});
    refuses(ErrorCode::invalid_config, "100 years", {.keep_result = -1s});
    expect_error(ErrorCode::invalid_config, "limit", [&] {
        return client->send_event("e", std::string(max_value_bytes + 1, 'x'));
    });
    const auto bare = rowq::table("jobs").id("id", generated).queue("queue").payload("payload");
    use(bare);
    refuses(ErrorCode::invalid_config, "headers column", {});
    use(bare.headers("headers"));
    refuses(ErrorCode::invalid_config, "due_at", {.after = {plain}});
    use(bare.headers("headers").due_at("retry_after"));
    refuses(ErrorCode::invalid_config, "failed_at", {.after = {plain}});
    EXPECT_EQ(count() + rows("rowq_promises") + rows("rowq_waits"), 1);
    session().run("DROP TABLE rowq_wakeups");
    use(table);
    refuses(ErrorCode::schema, "rowq migrate", {});
}

TEST_P(WorkflowsOnLeases, a_unique_job_can_be_a_parent_and_a_dependent) {
    const auto parent = publisher->push("p", {.unique_key = "p", .keep_result = 1h}).id;
    const PushOptions after{.unique_key = "c", .keep_result = 1h, .after = {parent}};
    const auto child = publisher->push("c", after).id;
    EXPECT_EQ(publisher->push("again", after).id, child);
    work_on_graphs();
    EXPECT_EQ(value_of(child), "c(p)");
}

TEST_P(WorkflowsOnLeases, a_new_table_inherits_nothing_from_the_one_that_had_its_name) {
    const auto handler = [](Text job, const Delivery& delivery) {
        return Workflow(delivery).step("s", [&] { return job; });
    };
    work(handler);
    EXPECT_EQ(value_of(push("old")), "old");
    session().run("DELETE FROM rowq_promises WHERE owner = 'job:1'"); // leaves its steps
    EXPECT_EQ(value_of(push("same id", {.columns = {{"id", 1}}})), "same id");
    workers.reset();
    session().run("DROP TABLE jobs");
    create_standard_table(*console, {.name = "jobs"});
    EXPECT_EQ(rows("rowq_promises"), 0);
}

TEST_P(Workflows, a_hundred_parents_await_their_children_with_one_worker_and_one_slot) {
    admin().set_limit({.queue = "q", .concurrency = 1});
    const auto ids = push_numbers(scaled(100));
    work(
        [&](Text job, const Delivery& delivery) {
            EXPECT_EQ(delivery.attempt(), 1);
            if (job.starts_with('c')) return ++runs, job;
            const Workflow flow(delivery);
            const auto child = flow.step("push", [&](Tx& tx) {
                return publisher->push(tx, "c" + job, {.keep_result = 0s}).id;
            });
            return flow.wait_for_jobs({child}).at(0).get();
        },
        1);
    const auto results = results_of(ids);
    for (std::size_t i = 0; i < ids.size(); ++i) ASSERT_EQ(results[i].value, fmt::format("c{}", i));
    EXPECT_EQ(runs, scaled(100));
}

TEST_P(Workflows, a_thousand_events_arrive_between_the_check_and_the_wait) {
    const auto ids = push_numbers(scaled(1'000));
    work(
        [&](Text job, const Delivery& delivery) {
            try {
                return Workflow(delivery).wait_for_event(job).value();
            } catch (const Suspended&) {
                EXPECT_TRUE(client->send_event(job, "v" + job));
                throw;
            }
        },
        8);
    const auto results = results_of(ids);
    for (std::size_t i = 0; i < ids.size(); ++i) ASSERT_EQ(results[i].value, fmt::format("v{}", i));
    EXPECT_FALSE(client->send_event("0", "second"));
}

TEST_P(Workflows, a_new_release_resumes_with_the_same_steps_and_timeouts) {
    const auto release = [&](bool is_new) {
        return [this, is_new](Text, const Delivery& delivery) {
            const Workflow flow(delivery);
            std::string seen = is_new && flow.added("check") ? "checked" : "";
            for (int i = 0; i < 3; ++i) {
                seen += flow.wait_for_event("reply", 100ms).value_or("-");
                seen += std::to_string(
                    flow.step("remind", [&] { return ++runs; }, {.key = std::to_string(i)}));
            }
            flow.wait_for_event("deployed");
            return seen + flow.wait_for_event("reply", 0s).value_or("-");
        };
    };
    const auto id = push("x");
    work(release(false));
    ASSERT_TRUE(eventually([&] { return rows("rowq_waits WHERE owner = 'event:deployed'") == 1; }));
    workers.reset();
    client->send_event("reply", "late");
    client->send_event("deployed");
    EXPECT_TRUE(becomes(id, JobState::due)); // without any worker
    work(release(true));
    EXPECT_EQ(value_of(id), "-1-2-3late");
}

TEST_P(Workflows, a_sleep_suspends_its_job_even_if_the_handler_catches_everything) {
    const auto ids = publisher->push_many({"returns", "throws", "goes on"}).ids;
    work([&](Text job, const Delivery& delivery, Tx& tx) {
        const Workflow flow(delivery);
        try {
            flow.sleep("nap", 1h);
        } catch (...) {
            if (job == "throws") throw std::runtime_error("wrapped");
        }
        if (job == "goes on") flow.step("early", [&] { ++runs; });
        tx.run("INSERT INTO ledger VALUES ('early')");
    });
    for (const auto& id : ids) EXPECT_TRUE(becomes(id, JobState::waiting));
    EXPECT_EQ(count("attempt = 1 AND errors IS NULL"), 3);
    EXPECT_EQ(runs + rows("ledger"), 0);
}

TEST_P(Workflows, a_step_that_fails_leaves_nothing_and_a_redrive_resumes_there) {
    const auto id = push("x");
    work([&](Text, const Delivery& delivery) {
        const Workflow flow(delivery);
        for (const auto* name : {"first", "second"})
            flow.step(name, [&](Tx& tx) {
                tx.run("INSERT INTO ledger VALUES ($1)", std::to_string(++runs));
                if (runs == 2) throw JobFailure("declined", dead_letter());
            });
    });
    EXPECT_EQ(value_of(id), "dead: step \"second\" failed: declined");
    admin().redrive({.ids = {id}});
    EXPECT_EQ(client->result(id, soon).state, done);
    EXPECT_EQ(
        session().column("SELECT entry FROM ledger ORDER BY 1"),
        (std::vector<std::string>{"1", "3"}));
}

TEST_P(WorkflowsOnLeases, an_item_of_a_loop_never_takes_the_step_of_one_that_failed) {
    work([&](Text, const Delivery& delivery) {
        std::string sent;
        for (const auto* item : {"a", "b"}) try {
                sent += Workflow(delivery).step(
                    "mail", [&] { return ++runs > 1 ? item : throw std::range_error("down"); },
                    {.key = item, .max_attempts = 1});
            } catch (const StepFailed&) {
                sent += '-';
            }
        return delivery.attempt() > 1 ? sent : throw std::runtime_error("once");
    });
    EXPECT_EQ(value_of(push("x")), "-b");
}

TEST_P(WorkflowsOnLeases, a_done_row_that_is_made_pending_again_starts_afresh) {
    use(create_standard_table(*console, {.name = "kept", .done_jobs = true}));
    work([](Text job, const Delivery& delivery) {
        return Workflow(delivery).step("s", [&] { return job; });
    });
    EXPECT_EQ(value_of(push("old")), "old");
    session().run("UPDATE kept SET processed_at = NULL, payload = 'new'");
    EXPECT_TRUE(eventually([&] { return value_of(1) == "new"; }));
}

TEST_P(WorkflowsOnLeases, a_drain_includes_the_dependents_of_a_redriven_parent) {
    const auto parent = push("p");
    push("g", {.after = {push("c", {.after = {parent}})}});
    for (const auto outcome : {dead_letter(), ack()}) {
        auto draining = broker();
        draining.subscribe(table, "q", [&](Text) { return outcome; }).drain();
        draining.run();
        admin().redrive({.ids = {parent}});
    }
    EXPECT_EQ(count(), 0);
}

// The job is a member of a group, so this also shows that a member delivered twice counts once.
TEST_P(WorkflowsOnLeases, a_stale_worker_and_its_successor_continue_with_the_same_value) {
    std::atomic<int> stale_values = 0, callbacks = 0;
    publisher->push_many({"plain", "writes"}, {.job_group = "g"});
    const auto callback = push("callback", {.after_job_group = "g"});
    client->close_job_group("g");
    const auto handler = [&](Text job, const Delivery& delivery) {
        if (job == "callback") return ++callbacks;
        const auto value = Workflow(delivery).step("charge", [&](Tx& tx) {
            if (++runs <= 2) gate.wait();
            if (job == "writes") tx.run("INSERT INTO ledger VALUES ('x')");
            return delivery.attempt();
        });
        if (delivery.attempt() == 1) stale_values += value;
        return delivery.attempt();
    };
    work(handler, 2);
    ASSERT_TRUE(eventually([&] { return runs == 2; }));
    session().run("UPDATE jobs SET locked_until = NULL");
    auto successor = broker();
    successor.subscribe(table, "q", keeping_result(handler));
    successor.start();
    EXPECT_EQ(value_of(callback), "1");
    gate.open();
    workers.reset();
    EXPECT_EQ(stale_values, 2 + 2);
    EXPECT_EQ(rows("ledger"), 1);
    EXPECT_EQ(value_of(1) + value_of(2), "22");
    EXPECT_EQ(callbacks, 1);
}

TEST_P(WorkflowsOnLeases, retention_removes_everything_but_only_when_nothing_needs_it) {
    rowq::TestDatabase own(database().url());
    TestBroker testing(own, options());
    table = create_standard_table(testing);
    publisher.emplace(testing, table, "q");
    client.emplace(testing, table);
    std::string seen;
    testing.subscribe(table, "q", [&](Text job, const Delivery& delivery) {
        if (job != "slow") return delivery.set_result(job);
        const Workflow flow(delivery);
        const auto child = flow.step(
            "push", [&](Tx& tx) { return publisher->push(tx, "c", {.keep_result = 0s}).id; });
        flow.sleep("a month", 30 * 24h);
        for (const auto& parent : flow.parents()) seen += parent.get();
        delivery.set_result(seen += flow.wait_for_jobs({child}).at(0).get());
    });
    const auto pass_days = [&](int days) {
        testing.wait_until_quiet(soon);
        testing.advance(days * 24h);
        testing.wait_until_quiet(soon);
    };
    const auto unneeded = push("u");
    push("m", {.job_group = "g"});
    push("slow", {.after = {push("p")}, .after_job_group = "g"});
    client->close_job_group("g");
    client->send_event("unheard");
    for (int week = 0; week < 4; ++week) pass_days(7);
    expect_error(ErrorCode::not_found, "expired", [&] { return client->result(unneeded); });
    EXPECT_EQ(seen, "");
    pass_days(3);
    EXPECT_EQ(seen, "pmc");
    for (int i = 0; i < 3; ++i) pass_days(2);
    EXPECT_EQ(
        own.run("SELECT owner FROM rowq_promises UNION ALL SELECT owner FROM rowq_waits").size(),
        0U);
}

TEST_P(WorkflowsOnLeases, steps_are_refused_with_a_dead_letter_table) {
    session().run("DROP TABLE jobs; DELETE FROM rowq_tables");
    for (const auto* name : {"jobs", "dead"}) create_table(database(), name);
    add({.id = 1});
    const auto described = jobs({.queue = false});
    const auto handler = [&](Text, const Delivery& delivery) {
        expect_error(ErrorCode::invalid_config, "dead-letter table dead, because", [&] {
            Workflow(delivery).step("charge", [&] { ++runs; });
            return 0;
        });
        return dead_letter();
    };
    auto worker = broker();
    worker.subscribe(described, handler).max_attempts(1).dead_letter("dead").drain();
    worker.run();
    EXPECT_EQ(runs, 0);
    EXPECT_EQ(rows("dead"), 1);
}

TEST_P(Workflows, a_follow_is_not_dropped_for_a_job_that_may_skip_its_work) {
    const auto follow = [&](Text key) {
        return publisher->push("", {.unique_key = key, .on_conflict = OnConflict::follow}).outcome;
    };
    for (const auto* key : {"sleeps", "is woken", "snoozes"})
        publisher->push(key, {.unique_key = key});
    work([](Text job, const Delivery& delivery) {
        const Workflow flow(delivery);
        flow.step("read", [] {});
        if (job == "sleeps") flow.sleep("nap", 1h);
        if (job == "is woken") flow.wait_for_event("go");
        return snooze(1h);
    });
    ASSERT_TRUE(eventually_settled(Outcome::Type::snooze, 3));
    workers.reset();
    client->send_event("go");
    for (const auto* key : {"sleeps", "is woken", "snoozes"}) {
        EXPECT_EQ(follow(key), PushOutcome::deferred) << key;
        EXPECT_EQ(follow(key), PushOutcome::duplicate) << key;
    }
    publisher->push("last attempt", {.unique_key = "crashed"});
    publisher->push("last attempt", {.delay = 1h, .unique_key = "backs off"});
    session().run("UPDATE jobs SET attempt = 26 WHERE payload = 'last attempt'");
    EXPECT_EQ(follow("crashed"), row_lock() ? PushOutcome::duplicate : PushOutcome::deferred);
    EXPECT_EQ(follow("backs off"), PushOutcome::duplicate);
    publisher->push("", {.unique_key = "may expire", .expires = 1h});
    EXPECT_EQ(follow("may expire"), PushOutcome::deferred);
    const auto parent =
        publisher->push("", {.unique_key = "pair", .keep_result = 1h, .expires = 1h}).id;
    publisher->push(
        "", {.unique_key = "pair", .on_conflict = OnConflict::follow, .after = {parent}});
    EXPECT_EQ(follow("pair"), PushOutcome::duplicate) << "it would overtake the deferred job";
}

TEST_P(WorkflowsOnLeases, a_member_that_is_replaced_after_a_failed_run_leaves_its_group) {
    const PushOptions member{
        .unique_key = "k", .on_conflict = OnConflict::replace, .job_group = "g"};
    publisher->push("old", member);
    work([&](Text job) { return job == "old" && gate.wait() ? retry_after(1h) : ack(); });
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    publisher->push("new", member);
    client->close_job_group("g");
    gate.open();
    EXPECT_TRUE(client->job_group("g", soon).succeeded());
}

TEST_P(WorkflowsOnLeases, a_job_does_not_inherit_the_result_of_one_that_had_its_id) {
    work_on_graphs();
    EXPECT_EQ(value_of(push("old")), "old");
    workers.reset();
    push("pending");
    session().run(
        of("TRUNCATE jobs RESTART IDENTITY", "DELETE FROM jobs; DELETE FROM sqlite_sequence",
           "TRUNCATE jobs"));
    for (const Id& id : {Id(1), Id(2)}) {
        ASSERT_EQ(publisher->push("new").id, id);
        expect_error(ErrorCode::not_found, "no result", [&] { return client->result(id); });
        EXPECT_FALSE(admin().workflow(id));
    }
    for (const Id& id : {Id(1), Id(2)})
        expect_error(ErrorCode::not_found, "no result", [&] { return push("c", {.after = {id}}); });
}

TEST_P(WorkflowsOnLeases, a_push_that_would_replace_a_result_fails_and_names_the_repair) {
    work_on_graphs();
    ASSERT_EQ(value_of(push("old")), "old");
    workers.reset();
    push("pending");
    session().run(
        of("TRUNCATE jobs RESTART IDENTITY", "DELETE FROM jobs; DELETE FROM sqlite_sequence",
           "TRUNCATE jobs"));
    const auto error = error_of([&] { push("new"); });
    ASSERT_TRUE(error);
    EXPECT_EQ(count(), 0);
    EXPECT_EQ(value_of(1), "old");
    constexpr std::string_view before_repair = "old ids with: ";
    const auto repair = error->text().find(before_repair);
    ASSERT_NE(repair, std::string::npos) << error->what();
    session().run(error->text().substr(repair + before_repair.size()));
    EXPECT_EQ(push("new"), Id(3));
}

TEST_P(WorkflowsOnLeases, a_handler_cannot_make_its_job_look_cancelled_or_expired) {
    work([](Text job) { throw JobFailure(job, dead_letter()); });
    for (const auto* error : {"cancelled by an operator", "expired before it started"}) {
        const auto id = push(error);
        EXPECT_EQ(client->result(id, soon).state, dead);
        EXPECT_EQ(admin().show(id).value().job.state, JobState::dead);
    }
}

TEST_P(WorkflowsOnLeases, reading_never_writes) {
    const auto member = push("m", {.job_group = "g"});
    client->close_job_group("g");
    session().run("DELETE FROM jobs");
    EXPECT_EQ(client->result(member).state, deleted);
    EXPECT_EQ(client->job_group("g", soon).failed, 1);
    EXPECT_EQ(rows("rowq_promises WHERE owner = 'job:1' AND state = 0"), 1);
}

TEST_P(WorkflowsOnLeases, a_member_succeeds_although_its_result_is_too_large) {
    const auto member = publisher->push("m", {.job_group = "g"}).id,
               asked = push("a", {.job_group = "g"});
    work([](Text) { return std::string(max_value_bytes + 1, 'x'); });
    EXPECT_EQ(client->result(asked, soon).state, dead);
    EXPECT_EQ(client->result(member, soon).state, done);
    expect_error(ErrorCode::not_found, "not kept", [&] { return client->result(member).get(); });
}

class Expiry : public Workflows {
protected:
    // The wake-up for the deadline goes too, so that only the claiming worker can notice it.
    void pass_deadlines() {
        session().run(
            postgres() ? R"(UPDATE jobs SET headers = replace(headers::text, '"20', '"19')::jsonb)"
                       : R"(UPDATE jobs SET headers = replace(headers, '"20', '"19'))");
        session().run("DELETE FROM rowq_wakeups; DELETE FROM rowq_sweeps");
    }
};
ROWQ_CASES(Expiry, cross_section());

TEST_P(Expiry, is_checked_before_the_start_and_lifted_by_a_redrive) {
    const auto id =
        publisher->push("late", {.unique_key = "k", .keep_result = 1h, .expires = 1h}).id;
    const auto child = push("c", {.after = {id}});
    pass_deadlines();
    EXPECT_EQ(admin().explain(id).reasons.at(0).code, "past_deadline");
    EXPECT_EQ(publisher->push("next", {.unique_key = "k"}).outcome, PushOutcome::deferred);
    work_on_graphs();
    EXPECT_EQ(value_of(child), "dead: its parent job 1 is expired");
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::expired));
    EXPECT_EQ(runs, 1);
    EXPECT_EQ(admin().redrive({.state = JobState::expired}), 1);
    EXPECT_TRUE(eventually([&] { return value_of(child) == "c(late)"; }));
}

TEST_P(Expiry, ends_a_job_that_no_worker_claims) {
    admin().pause("q");
    work_on_graphs();
    const auto id = push("x", {.expires = 50ms});
    EXPECT_EQ(value_of(id), "expired: expired before it started");
    EXPECT_EQ(admin().explain(id).reasons.at(0).code, "expired");
    expect_error(ErrorCode::invalid_config, "before it is due", [&] {
        return push("x", {.delay = 2h, .expires = 1h});
    });
    expect_error(ErrorCode::invalid_config, "1 ms", [&] { return push("x", {.expires = 0s}); });
}

TEST_P(Expiry, applies_to_a_job_that_a_receiver_has_only_prefetched) {
    const auto id = push("x", {.expires = 1h});
    Receiver<std::string> receiver(workers.emplace(broker()), table, "q");
    workers->start();
    ASSERT_TRUE(receiver.receive(1, 0s).empty());
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::claimed));
    workers.reset();
    pass_deadlines();
    work_on_graphs();
    EXPECT_EQ(client->result(id, soon).state, expired);
}

TEST_P(Expiry, renews_the_wakeup_of_a_distant_deadline_only_while_it_is_needed) {
    work_on_graphs();
    EXPECT_EQ(value_of(push("done", {.expires = 240h})), "done");
    push("queued", {.delay = 100h, .expires = 240h});
    session().run("UPDATE rowq_wakeups SET due_us = 0");
    ASSERT_TRUE(eventually([&] { return rows("rowq_wakeups WHERE due_us = 0") == 0; }));
    EXPECT_EQ(rows("rowq_wakeups"), 1);
}

TEST_P(Expiry, is_lifted_from_a_deferred_job_that_stands_in_for_a_follow) {
    publisher->push("first", {.unique_key = "k", .after = {push("parent")}});
    const auto deferred = publisher->push(
        "second",
        {.unique_key = "k", .on_conflict = OnConflict::follow, .keep_result = 1h, .expires = 1h});
    ASSERT_EQ(
        publisher->push("", {.unique_key = "k", .on_conflict = OnConflict::follow}).id,
        deferred.id);
    pass_deadlines();
    work_on_graphs();
    EXPECT_EQ(value_of(deferred.id), "second");
}

TEST_P(Expiry, of_a_kind_counts_from_the_due_time) {
    const auto long_ago = Clock().now() - 2h;
    const auto late = push("", {.due_at = long_ago, .kind = "code"});
    const std::vector others{
        push("", {.kind = "code"}), push("", {.due_at = long_ago, .kind = "invoice"})};
    Kinds kinds;
    kinds.add("code", [](Text) {}).expires(1h);
    kinds.add("invoice", [](Text) {});
    work(kinds);
    EXPECT_EQ(client->result(late, soon).state, expired);
    for (const auto& result : results_of(others)) EXPECT_EQ(result.state, done);
}

using WorkflowsOnServers = Workflows;
ROWQ_CASES(WorkflowsOnServers, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(WorkflowsOnServers, a_parent_may_end_while_its_dependent_is_uncommitted) {
    const auto parent = push("p", {.delay = 1h});
    const auto pusher = push("pusher");
    work([&](Text job, Tx& tx) {
        if (job != "pusher") return Id(job);
        auto child = publisher->push(tx, "c", {.keep_result = 1h, .after = {parent}}).id;
        admin().retry_now({.ids = {parent}});
        EXPECT_EQ(client->result(parent, soon).state, done);
        return child;
    });
    EXPECT_EQ(value_of(client->result(pusher, soon).get<Id>()), "\"c\"");
}

TEST_P(WorkflowsOnServers, a_group_is_not_complete_while_a_new_member_is_uncommitted) {
    const auto first = push("first", {.delay = 1h, .job_group = "g"});
    const auto callback = push("callback", {.after_job_group = "g"}),
               follower = push("f", {.after = {first}});
    client->close_job_group("g");
    const auto outsider = push("outsider");
    work([&](Text job, const Delivery& delivery, Tx& tx) {
        if (job == "outsider") {
            publisher->push(tx, "late", {.job_group = "g"});
            admin().retry_now({.ids = {first}});
            EXPECT_EQ(client->result(follower, soon).state, done);
            EXPECT_EQ(client->result(callback, 200ms).state, pending);
        }
        return Workflow(delivery).parents().size();
    });
    EXPECT_EQ(value_of(outsider) + value_of(callback), "02");
}

TEST_P(WorkflowsOnServers, idle_groups_cost_no_statement_each) {
    constexpr int groups = 200;
    std::vector<NewJob<std::string>> members, callbacks;
    for (int i = 0; i < groups; ++i) {
        members.push_back({"bad", {.delay = i % 2 * 1h, .job_group = std::to_string(i)}});
        callbacks.push_back({"c", {.after_job_group = std::to_string(i)}});
    }
    publisher->push_many(members);
    for (int i = 0; i < groups; ++i) client->close_job_group(std::to_string(i));
    publisher->push_many(callbacks);
    work_on_graphs();
    ASSERT_TRUE(eventually(
        [&] { return count("failed_at IS NOT NULL") == groups && rows("rowq_wakeups") == 0; }));
    workers.reset();

    const RelayTo network(database());
    Broker idle(network.url(), options());
    idle.subscribe(table, "another queue", [](Text) {}).poll_interval(1h);
    idle.start();
    const auto before = network.round_trips();
    for (int sweeps = 0; sweeps < 2; ++sweeps) { // the second begins after the first has ended
        session().run("DELETE FROM rowq_wakeups; DELETE FROM rowq_sweeps");
        ASSERT_TRUE(eventually([&] { return rows("rowq_sweeps") > 0; }));
    }
    EXPECT_LT(network.round_trips() - before, groups);
}

TEST_P(WorkflowsOnServers, a_step_takes_one_round_trip) {
    constexpr int steps = 300;
    const RelayTo network(database());
    Broker remote(network.url(), options().use_control_tables(false));
    remote.subscribe(table, "q", [&](Text, const Delivery& delivery) {
        const Workflow flow(delivery);
        flow.step("loads the steps", [] {});
        const auto before = network.round_trips();
        for (int i = 0; i < steps; ++i) flow.step(std::to_string(i), [] {});
        delivery.set_result(network.round_trips() - before);
    });
    const auto id = push("x");
    remote.start();
    EXPECT_LT(
        client->result(id, soon).get<int>(),
        steps * 6 / 5); // the rest: polls, and their connections
}

}} // namespace rowq::test
