// How jobs end: deadlines, dead letters and death hooks, and the clock and the identity that they go by.
#include "contract/workflow_fixture.hpp"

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

TEST_P(Deadlines, stop_retries_and_snoozes_unless_the_journal_has_an_entry) {
    const auto ids =
        publisher->push_many({"fails", "snoozes", "steps"}, {.keep_result = 1h, .expires = 1h});
    const auto handler = [&](Text job, const Delivery& delivery) {
        if (job == "steps") Workflow(delivery).step("charge", [] {});
        if (!broken) return ack();
        return job == "snoozes" ? snooze(2h) : retry_after(2h);
    };
    work(handler);
    ASSERT_TRUE(eventually_reported(Event::Kind::settled, 3));
    workers.reset();
    pass_deadlines();
    admin().retry_now({.ids = {ids[0], ids[2]}});
    broken = false;
    work(handler);
    const auto results = results_of(ids);
    EXPECT_EQ(results[0].state, expired);
    EXPECT_EQ(results[1].state, expired);
    EXPECT_EQ(results[2].state, done);
}

TEST_P(Deadlines, let_a_running_handler_finish) {
    const auto id = push("x", {.expires = 2s});
    work([&](Text) { ++runs, gate.wait(); }, 1);
    ASSERT_TRUE(eventually([&] { return runs == 1; }));
    Publisher<std::string> unserved(*console, table, "unserved");
    const auto later = unserved.push("", {.keep_result = 1h, .expires = 2s});
    ASSERT_EQ(client->result(later, soon).state, expired);
    gate.open();
    EXPECT_EQ(client->result(id, soon).state, done);
}

TEST_P(Deadlines, of_a_worker_count_from_the_first_attempt_and_again_from_a_redrive) {
    const auto id = push("", {.kind = "code", .due_at = Clock().now() - 2h});
    Kinds kinds;
    auto code = kinds.add("code", [&](Text) { return ++runs < 3 ? retry_after(1h) : ack(); });
    code.expires(3h);
    work(kinds);
    ASSERT_TRUE(eventually_reported(Event::Kind::settled));
    code.expires(1h); // as if two more hours had passed
    work(kinds);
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
        const auto push_key = [&](Text key, const PushOptions& with) {
            return publisher
                ->push_unique(
                    key + std::to_string(window.count()), key, {.window = window, .push = with})
                .id;
        };
        push_key("plain", {});
        expect_error(ErrorCode::invalid_config, "none is kept", [&] {
            return push_key("plain", {.keep_result = 1h});
        });
        const auto first = push_key("kept", {.keep_result = 1h});
        EXPECT_EQ(push_key("kept", {.keep_result = 1h}), first);
    }
}

class StoredDeadLetters : public Endings {
protected:
    void kill_job_in(Text queue, Text destination) {
        const auto before = recorder->count(Event::Kind::settled);
        workers.emplace(broker())
            .subscribe(table, queue, [](Text) { return dead_letter(); })
            .dead_letter(destination);
        workers->start();
        ASSERT_TRUE(eventually_reported(Event::Kind::settled, before + 1));
        workers.reset();
    }
    void expect_dead(const std::vector<Id>& ids) {
        std::int64_t counted = 0;
        for (const auto& queue : admin().stats().queues) {
            counted += queue.dead.value;
            EXPECT_EQ(queue.due.value, 0);
        }
        EXPECT_EQ(counted, std::ssize(ids));
        EXPECT_EQ(admin().list({.filter = {.state = JobState::dead}}).jobs.size(), ids.size());
        for (const auto& id : ids) {
            const auto explained = admin().explain(id);
            EXPECT_EQ(explained.job.value().state, JobState::dead);
            EXPECT_EQ(explained.reasons.at(0).code, "dead");
        }
    }
};
ROWQ_CASES(StoredDeadLetters, cases_of(ClaimStrategy::lease));

TEST_P(StoredDeadLetters, are_known_to_all_readers_after_their_workers_have_gone) {
    std::vector<Id> ids;
    for (const auto* destination : {"failed", "it's over"}) {
        ids.push_back(publisher->push("x"));
        kill_job_in("q", destination);
        expect_dead(ids);
    }
    EXPECT_EQ(admin().errors().groups.size(), 1U);
    EXPECT_EQ(admin().redrive({}), 2);
    EXPECT_EQ(rows("jobs WHERE queue = 'q'"), 2);
}

TEST_P(StoredDeadLetters, include_tables_unless_they_are_dropped_or_shared) {
    session().run("DROP TABLE jobs; DELETE FROM rowq_tables");
    for (const auto* name : {"jobs", "dead1", "dead2"}) create_table(database(), name);
    table = jobs({.queue = false});
    for (const int id : {1, 2}) {
        add({.id = id});
        kill_job_in("", "dead" + std::to_string(id));
    }
    expect_dead({1, 2});
    session().run("DROP TABLE dead1");
    expect_dead({2});
    session().run("INSERT INTO rowq_dead_letters VALUES ('other', 'dead2', 1)");
    expect_dead({});
}

}} // namespace rowq::test
