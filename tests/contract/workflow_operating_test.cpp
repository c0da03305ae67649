// What rowq::Admin shows of waiting jobs, results, steps and job groups, and how it changes them.
#include "support/matrix.hpp"

#include <rowq/admin.hpp>
#include <rowq/standard_table.hpp>

#include <fmt/format.h>

#include <atomic>
#include <set>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class WorkflowOperating : public QueueTest {
protected:
    void create(Ordering order = Ordering::none) {
        operators.emplace(database().url(), options());
        table.emplace(create_standard_table(*operators, {.claim = strategy(), .order = order}));
    }

    [[nodiscard]] Admin admin() { return {*operators, *table}; }
    [[nodiscard]] WorkflowClient client() { return {*operators, *table}; }
    [[nodiscard]] Publisher<std::string> publisher(const char* queue = "q") {
        return {*operators, *table, queue};
    }
    Id push(const std::string& payload, PushOptions how = {}, const char* queue = "q") {
        how.keep_result = 1h;
        return publisher(queue).push(payload, how).id;
    }

    // The payload says what the job does.
    void subscribe(Broker& to, const char* queue = "q") {
        const auto handler = [this](const std::string& task, const Delivery& delivery) {
            const Workflow flow(delivery);
            flow.step("first", [] { return std::string("one"); });
            if (task == "sleep") flow.sleep("nap", 1h);
            if (task == "event") flow.wait_for_event("early", 0s);
            if (task == "event") flow.wait_for_event("go");
            if (task.starts_with("await ")) flow.wait_for_jobs({task.substr(6)});
            if (task != "hang") return delivery.set_result(task);
            delivery.set_progress(0.25, "a quarter");
            ++hanging;
            static_cast<void>(eventually([&] { return delivery.stop_token().stop_requested(); }));
            throw std::runtime_error("stopped");
        };
        to.subscribe(*table, queue, handler).workers(2).poll_interval(often);
    }
    void start_workers() {
        subscribe(workers.emplace(database().url(), options()));
        workers->start();
    }

    [[nodiscard]] JobState state_of(const Id& id) { return admin().show(id).value().job.state; }
    [[nodiscard]] bool becomes(const Id& id, JobState state) {
        return eventually(
            soon, [&] { return state_of(id) == state; }, often);
    }
    [[nodiscard]] Reason why(const Id& id) { return admin().explain(id).reasons.front(); }

    // The code and the first fact of each finding about waits.
    [[nodiscard]] std::set<std::string> findings(const DoctorOptions& limits = {}) {
        const std::set<std::string> codes{
            "wait_cycle", "waiting_for_nothing", "wake_overdue", "job_group_left_open",
            "long_event_wait"};
        const auto report = admin().doctor(limits);
        for (const auto& skipped : report.skipped)
            EXPECT_NE(skipped.check, "waits") << skipped.reason;
        std::set<std::string> found;
        for (const auto& one : report.findings) {
            if (codes.contains(one.code)) found.insert(one.code + ": " + one.evidence.at(0).second);
        }
        return found;
    }

    std::atomic<int> hanging = 0;
    std::optional<AnyTable> table;
    std::optional<Broker> operators, workers;
};
ROWQ_CASES(WorkflowOperating, cross_section());

// For what does not depend on the claim strategy.
using WorkflowDiagnosis = WorkflowOperating;
ROWQ_CASES(WorkflowDiagnosis, cases_of(ClaimStrategy::lease));

TEST_P(WorkflowOperating, no_action_runs_a_waiting_job_early) {
    create();
    const Id parent = push("p", {.delay = 1h}), job = push("d", {.after = {parent}});
    const auto listed = admin().list({.filter = {.state = JobState::waiting}}).jobs;
    ASSERT_EQ(listed.size(), 1U);
    EXPECT_FALSE(listed[0].due_at);
    const auto counts = admin().stats().queues.at(0);
    EXPECT_TRUE(counts.waiting == Count{1} && counts.scheduled == Count{1});
    EXPECT_EQ(why(job).blocking_job, parent);

    EXPECT_EQ(admin().retry_now({.ids = {job}}), 0);
    auto single = broker();
    subscribe(single);
    const std::string refusal =
        error_of([&] { single.run_job(job, WaitPolicy::nowait); }).value().what();
    EXPECT_NE(refusal.find("waits for job 1, which is scheduled"), std::string::npos) << refusal;
    EXPECT_EQ(admin().move({.ids = {job}}, "other"), 1);
    EXPECT_EQ(admin().cancel_all({.queue = "other"}), 1);
    EXPECT_EQ(admin().redrive({.ids = {job}}), 1);
    EXPECT_EQ(state_of(job), JobState::waiting);

    admin().cancel(parent);
    start_workers();
    ASSERT_TRUE(becomes(job, JobState::dead));
    workers.reset();
    EXPECT_EQ(why(job).code, "parent_failed");
    EXPECT_EQ(why(job).blocking_job, parent);
    EXPECT_EQ(admin().redrive({.ids = {parent, job}}), 2);
    EXPECT_EQ(state_of(parent), JobState::due);
    EXPECT_EQ(
        session().number("SELECT count(*) FROM rowq_jobs WHERE retry_after > '2200-01-01 01:00'"),
        0);
    EXPECT_EQ(admin().delete_all({.state = JobState::waiting}), 1);
}

TEST_P(WorkflowOperating, cancelling_a_group_ends_its_running_and_queued_members) {
    create();
    const std::int64_t size = lease() ? 1'100 : 20; // more than one batch
    const auto members = publisher()
                             .push_many(
                                 std::vector<std::string>(static_cast<std::size_t>(size), "hang"),
                                 {.job_group = "g"})
                             .ids;
    const Id success = push("s", {.after_job_group = "g"});
    const Id completion = push("c", {.after_job_group = "g", .run_anyway = true});
    start_workers();
    ASSERT_TRUE(eventually(
        soon, [&] { return hanging == 2 && admin().show(members[0])->progress; }, often));
    EXPECT_EQ(admin().show(members[0])->progress.value().message, "a quarter");
    EXPECT_EQ(why(success).code, "waiting_for_job_group");
    EXPECT_TRUE(admin().show_job_group("g").value().graph.truncated);

    EXPECT_EQ(admin().cancel_job_group("g", soon).cancelled, size);
    EXPECT_EQ(client().result(completion, soon).state, ResultState::done);
    EXPECT_EQ(client().result(success, soon).state, ResultState::dead);
    EXPECT_EQ(admin().cancel_job_group("g").cancelled, 0);
    const auto group = admin().job_groups().job_groups.at(0);
    EXPECT_TRUE(group.cancelled && group.complete() && group.failed == size);
    EXPECT_EQ(
        error_of([&] { admin().cancel_job_group("x"); }).value().code(), ErrorCode::not_found);
}

TEST_P(WorkflowDiagnosis, shows_workflows_and_finds_the_waits_that_nothing_ends) {
    create();
    const Id done = push("value", {.job_group = "g"});
    const Id sleeper = push("sleep", {.after = {done}}), listener = push("event");
    const Id callback = push("c", {.after_job_group = "g"});
    const Id parent = push("p", {.delay = 1h, .job_group = "h"}),
             orphan = push("o", {.after = {parent}});
    start_workers();
    ASSERT_TRUE(eventually([&] { return why(sleeper).code == "sleeping"; }));
    ASSERT_TRUE(becomes(listener, JobState::waiting));
    workers.reset();
    EXPECT_EQ(why(listener).code, "waiting_for_event");
    EXPECT_EQ(why(done).code, "done");
    EXPECT_TRUE(findings().empty());

    const auto kept = admin().workflow(done, 3).value();
    EXPECT_TRUE(kept.result.value().value == "val" && kept.result_truncated);
    std::string text;
    for (const auto& [from, to, relation] : kept.graph.edges)
        text += fmt::format(
            "{} {} {};", kept.graph.nodes.at(to).name, to_string(relation),
            kept.graph.nodes.at(from).name);
    EXPECT_EQ(std::exchange(text, ""), "g member 1;2 after 1;4 after g;");
    const auto steps = admin().workflow(listener).value().steps;
    for (const auto& step : steps)
        text += fmt::format("{} {};", step.name, step.value.value_or(step.state));
    EXPECT_EQ(text, "first one;early timed_out;go pending;");
    EXPECT_FALSE(admin().workflow(publisher().push("plain", {.delay = 1h}).id));

    // Reading notices what has happened behind the promises, and writes nothing.
    session().run("DELETE FROM rowq_jobs WHERE id = 5; DELETE FROM rowq_waits WHERE job_id = '2'");
    EXPECT_TRUE(admin().job_groups("", 1).more);
    EXPECT_EQ(admin().job_groups("g").job_groups.at(0).failed, 1);
    EXPECT_EQ(why(orphan).code, "waiting_for_worker");
    EXPECT_EQ(why(sleeper).code, "waiting_for_nothing");
    EXPECT_EQ(
        findings({.max_due_age = 0s}),
        (std::set<std::string>{
            "job_group_left_open: g", "job_group_left_open: h", "long_event_wait: 3",
            "waiting_for_nothing: 2", "wake_overdue: 6"}));
    EXPECT_EQ(session().number("SELECT state FROM rowq_promises WHERE owner = 'job:5'"), 0);

    for (const char* name : {"rowq_promises", "rowq_waits"}) {
        session().run(fmt::format("DROP TABLE {}", name));
        EXPECT_FALSE(admin().workflow(done));
        EXPECT_EQ(why(callback).code, "waiting");
        EXPECT_EQ(
            error_of([&] { static_cast<void>(admin().job_groups()); }).value().code(),
            ErrorCode::schema);
    }
}

TEST_P(WorkflowDiagnosis, finds_cycles_through_awaits_groups_order_and_unique_keys) {
    create(Ordering::key);
    push("await 2", {.partition_key = "a"});
    push("await 1", {.partition_key = "b"});
    push("await 4", {.partition_key = "c", .job_group = "g"});
    push("callback", {.partition_key = "d", .after_job_group = "g"});
    push("await 6", {.partition_key = "e"});
    push("sleep", {.partition_key = "moves to e"});
    push("await 8", {.partition_key = "f"});
    push("child", {.partition_key = "g"});
    push("sleep", {.partition_key = "h"}); // a wait behind this one ends
    push("child", {.partition_key = "h"});
    push("await 10", {.partition_key = "i"});
    session().run("UPDATE rowq_jobs SET unique_key = 'k', unique_slot = id - 7 WHERE id IN (7, 8)");
    start_workers();
    ASSERT_TRUE(eventually([&] { return admin().stats().queues.at(0).waiting.value == 9; }));
    session().run(
        "UPDATE rowq_jobs SET partition_key = 'e', retry_after = created_at WHERE id = 6");
    EXPECT_EQ(
        findings(),
        (std::set<std::string>{
            "wait_cycle: job 1 waits for job 2, which waits for job 1",
            "wait_cycle: job 3 waits for job 4, which waits for job group g, which has the member job 3",
            "wait_cycle: job 5 waits for job 6, which is ordered behind job 5",
            "wait_cycle: job 7 waits for job 8, which needs the unique key of job 7"}));
}

TEST_P(WorkflowDiagnosis, a_redrive_in_strict_order_closes_no_cycle_through_a_unique_key) {
    create(Ordering::queue_skip_dead);
    const auto parent = push("parent", {.unique_key = "a"});
    const auto dependent = push("dependent", {.after = {parent}});
    const auto member = push("member", {.unique_key = "b", .job_group = "g"});
    const auto callback = push("callback", {.after_job_group = "g"});
    client().close_job_group("g");
    const auto unawaited = push("unawaited", {.unique_key = "c"});
    const JobFilter older{.ids = {parent, member, unawaited}};
    ASSERT_EQ(admin().cancel_all(older), 3);
    for (const char* key : {"a", "b", "c"}) push("newer", {.unique_key = key});

    const std::string refusal = error_of([&] { admin().redrive(older); }).value().what();
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "held back: 2, redriven: 1", refusal);
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "job 6 has the unique key of job 1", refusal);
    EXPECT_EQ(state_of(parent), JobState::cancelled);
    EXPECT_EQ(state_of(member), JobState::cancelled);

    start_workers();
    ASSERT_EQ(client().result(unawaited, soon).state, ResultState::done);
    EXPECT_EQ(admin().redrive(older), 2);
    for (const auto& job : {dependent, callback})
        EXPECT_TRUE(eventually([&] { return client().result(job).state == ResultState::done; }));
}

TEST_P(WorkflowDiagnosis, awaiting_a_job_that_is_ordered_behind_is_an_error) {
    create(Ordering::key);
    push("await 2", {.partition_key = "a"});
    push("child", {.partition_key = "a"});
    const auto other = push("await 4", {.partition_key = "b"});
    push("child", {.partition_key = "b"}, "another queue");
    start_workers();
    EXPECT_TRUE(becomes(other, JobState::waiting));
    EXPECT_TRUE(eventually([&] {
        return admin().show(1).value().job.last_error.value_or("").find(
                   "job 2, which is ordered behind it") != std::string::npos;
    }));
}

TEST_P(WorkflowDiagnosis, many_scheduled_jobs_hide_no_waiting_one) {
    create();
    publisher().push_many(std::vector<std::string>(31'000, "x"), {.delay = 1h});
    push("d", {.after = {push("p")}});
    EXPECT_EQ(admin().stats().queues.at(0).waiting, Count{1});
    EXPECT_EQ(admin().list({.filter = {.state = JobState::waiting}}).jobs.size(), 1U);
}

}} // namespace rowq::test
