// Routing jobs to handlers by their kind, and the default retry policy.
#include "support/matrix.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>
#include <rowq/json.hpp>
#include <rowq/receiver.hpp>
#include <rowq/schedule.hpp>
#include <rowq/standard_table.hpp>

#include <atomic>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class JobKinds : public QueueTest {
protected:
    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped() || HasFatalFailure()) return;
        session().run("ALTER TABLE jobs ADD job_class varchar(100)");
        session().run("ALTER TABLE jobs ADD failed_at " + of("timestamptz", "TEXT", "datetime(6)"));
    }
    [[nodiscard]] Table<void> table(const Roles& roles = {}) const {
        return jobs(roles).kind("job_class").failed_at("failed_at");
    }
    Id push(const std::optional<std::string>& kind, const std::string& payload = "1") {
        auto pusher = broker();
        return Publisher<std::string>(pusher, table(), "q").push(payload, {.kind = kind}).id;
    }
    void drain(const Kinds& kinds, const Table<void>& from) {
        auto worker = broker();
        worker.subscribe(from, "q", kinds).workers(2).poll_interval(often).drain();
        worker.run();
    }
    void drain(const Kinds& kinds) { drain(kinds, table()); }
    [[nodiscard]] bool warned(const std::string& text) const {
        return std::ranges::any_of(
            recorder->all(BrokerEvent::Type::warning),
            [&](const auto& event) { return event.text.find(text) != std::string::npos; });
    }
    static void succeed(const std::string&) {}
    static void fail(const std::string&) { throw std::runtime_error("failed"); }
};

ROWQ_CASES(JobKinds, cross_section());

TEST_P(JobKinds, reach_typed_handlers_by_their_exact_name_or_alias) {
    const std::string odd = "App\\Jobs\\It's ?1 $1 {id} \u00e9";
    for (const auto* kind : {"add", "old", "Add", "add ", "other"}) push(kind, "7");
    push(odd, "text");
    push(std::nullopt);
    std::atomic<int> sum = 0;
    std::string seen;
    Kinds kinds;
    kinds.add("add", [&](const int& number) { sum += number; }).alias("old");
    kinds.add(odd, [&](const std::string& text, const Delivery& job) { seen = job.kind() + text; });
    drain(kinds);
    EXPECT_EQ(sum, 14);
    EXPECT_EQ(seen, odd + "text");
    EXPECT_EQ(count("attempt = 1 AND locked_until IS NULL AND failed_at IS NULL"), 4);
    EXPECT_EQ(recorder->count(BrokerEvent::Type::released), 0U);
    EXPECT_TRUE(warned("of the kind \"other\""));
    EXPECT_TRUE(warned("without a kind"));

    Kinds unnamed, others;
    unnamed.add("", succeed);
    drain(unnamed);
    EXPECT_EQ(count(), 3);
    others.otherwise(succeed);
    drain(others);
    EXPECT_EQ(count(), 0);
}

TEST_P(JobKinds, that_are_unknown_are_logged_by_a_worker_that_is_idle_when_they_arrive) {
    Kinds kinds;
    kinds.add("known", succeed);
    auto worker = broker();
    worker.subscribe(table(), "q", kinds);
    worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::idle));
    push("known");
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    push("misspelt");
    EXPECT_TRUE(eventually([&] { return warned("of the kind \"misspelt\""); }));
}

TEST_P(JobKinds, that_are_unknown_starve_no_others) {
    insert_range(session(), 1, 3'050);
    session().run("UPDATE jobs SET job_class = CASE WHEN id > 3000 THEN 'known' ELSE 'new' END");
    Kinds kinds;
    kinds.add("known", succeed);
    drain(kinds);
    EXPECT_EQ(recorder->settled(Outcome::Type::ack), 50U);
    EXPECT_EQ(count("attempt = 1"), 3'000);
}

TEST_P(JobKinds, select_the_jobs_and_the_policies_of_a_receiver) {
    for (const auto* kind : {"other", "known"}) push(kind);
    auto worker = broker();
    Receiver<std::string>::Kinds kinds;
    kinds.add("known").max_attempts(1);
    Receiver<std::string> receiver(worker, table(), "q", kinds);
    worker.start();
    receiver.receive(2, soon).at(0).delivery.settle(retry());
    EXPECT_EQ(count("job_class = 'known' AND failed_at IS NOT NULL"), 1);
    EXPECT_EQ(count("job_class = 'other' AND attempt = 1"), 1);
}

TEST_P(JobKinds, that_are_unknown_are_not_locked_by_the_claims_that_pass_them) {
    for (const auto* kind : {"new", "new", "old"}) push(kind);
    auto old_worker = broker();
    Gate gate;
    Kinds old_kinds, new_kinds;
    old_kinds.add("old", [&](const std::string&) { gate.wait(); });
    new_kinds.add("new", succeed);
    old_worker.subscribe(table(), "q", old_kinds);
    old_worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    auto new_worker = broker();
    new_worker.subscribe(table(), "q", new_kinds).poll_interval(often);
    new_worker.start();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 2));
    gate.open();
    old_worker.stop();
}

using JobKindsInOrder = JobKinds;
ROWQ_CASES(JobKindsInOrder, without_advisory(cross_section()));

TEST_P(JobKindsInOrder, that_are_unknown_keep_their_place_in_order) {
    for (const auto order : {Ordering::queue_relaxed, Ordering::queue}) {
        push("old", "a"), push("new", "b"), push("old", "c");
        std::string seen;
        const auto append = [&](const std::string& text) { seen += text; };
        Kinds before, after;
        before.add("old", append);
        drain(before, table().order(order));
        EXPECT_EQ(seen, "a");
        after.add("old", append).alias("new");
        drain(after, table().order(order));
        EXPECT_EQ(seen, "abc");
    }
}

TEST_P(JobKinds, have_their_own_attempts_backoff_timeout_and_middleware) {
    struct Counter final : Middleware {
        void handle(Invocation& call, const Next& next) override {
            kinds += call.jobs.front().kind + " ";
            next();
        }
        std::string kinds;
    };
    const auto counter = std::make_shared<Counter>();
    for (const auto* kind : {"twice", "inherits", "patient", "slow"}) push(kind);
    Gate gate;
    Kinds kinds;
    kinds.add("twice", fail).max_attempts(2).middleware(counter);
    kinds.add("inherits", fail);
    kinds.add("patient", fail).backoff(2h, 2h);
    const auto slow = [&](const std::string&, const Delivery& job) {
        gate.wait_for_stop(job.stop_token());
        return retry();
    };
    kinds.add("slow", slow).timeout(20ms).max_attempts(1);
    auto worker = broker();
    worker.subscribe(table(), "q", kinds).max_attempts(4).backoff(0ms, 0ms).poll_interval(often);
    worker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::dead_letter, 3)) << recorder->troubles();
    worker.stop();
    EXPECT_EQ(counter->kinds, "twice twice ");
    EXPECT_EQ(recorder->count(BrokerEvent::Type::started), 2U + 4 + 1 + 1);
    EXPECT_EQ(recorder->count(BrokerEvent::Type::timed_out), 1U);
    EXPECT_EQ(
        count("failed_at IS NULL AND retry_after > " + instant_from_now(database(), 3'000)), 1);
}

TEST_P(JobKinds, give_up_after_25_attempts_by_default_but_run_older_jobs_once_more) {
    add({.id = 1, .attempt = 24});
    add({.id = 2, .attempt = 25});
    add({.id = 3, .attempt = 900});
    auto worker = broker();
    worker.subscribe(table(), "q", fail).poll_interval(often);
    worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::settled, 3));
    EXPECT_EQ(recorder->count(BrokerEvent::Type::started), 3U);
    EXPECT_EQ(count("id > 1 AND failed_at IS NOT NULL"), 2);
    EXPECT_EQ(count("id = 1 AND retry_after > " + instant_from_now(database(), 11 * 3'600)), 1);
}

TEST_P(JobKinds, are_explained_if_no_worker_knows_them) {
    const Id id = push("new");
    auto worker = broker();
    migrate(worker, {.table = "jobs"});
    Kinds kinds;
    kinds.add("old", succeed);
    worker.subscribe(table(), "q", kinds);
    worker.start();
    const Admin admin(worker, table());
    EXPECT_TRUE(
        eventually([&] { return admin.explain(id).reasons.front().code == "unknown_kind"; }));
}

TEST_P(JobKinds, are_set_by_schedules_and_per_job_of_a_batch) {
    auto worker = broker();
    migrate(worker, {.table = "jobs"});
    const std::vector<NewJob<std::string>> batch{{"1"}, {"2", {.kind = "own"}}};
    Publisher<std::string>(worker, table(), "q").push_many(batch, {.kind = "common"});
    EXPECT_EQ(
        count("job_class = 'own' AND payload = '2' OR job_class = 'common' AND payload = '1'"), 2);
    worker.schedule(table(), {.name = "tick", .every = 1s, .queue = "q", .kind = "report"});
    worker.start();
    EXPECT_TRUE(eventually([&] { return count("job_class = 'report'") > 0; }));
}

TEST_P(JobKinds, are_optional_in_a_standard_table_of_an_older_version) {
    auto worker = broker();
    create_standard_table(worker, {.claim = strategy()});
    if (!mysql()) session().run("DROP INDEX rowq_jobs_keyed");
    for (const std::string column : {"kind", "partition_key"})
        session().run("ALTER TABLE rowq_jobs DROP COLUMN " + column);
    const auto standard = standard_table({.claim = strategy()});
    const Id id = Publisher<std::string>(worker, standard, "q").push("1").id;
    EXPECT_TRUE(Admin(worker, standard).show(id));
    worker.subscribe(standard, "q", succeed).drain();
    worker.run();
    EXPECT_EQ(recorder->settled(Outcome::Type::ack), 1U);

    Kinds kinds;
    kinds.add("any", succeed);
    const std::string text = error_of([&] { drain(kinds, standard); }).value().text();
    session().run(text.substr(text.find("ALTER TABLE")));
    drain(kinds, standard);
}

}} // namespace rowq::test
