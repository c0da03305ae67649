// What an operator or a handler can do to one partition key, under order by key, under fairness, and with neither.
#include "support/matrix.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>
#include <rowq/standard_table.hpp>

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <span>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class Customers : public QueueTest {
protected:
    enum class Mode : std::uint8_t { ordered, fair, plain };
    using Handler = std::function<Outcome(const std::string&, const Delivery&)>;

    void in_each_mode(const std::function<void()>& scenario) {
        for (const Mode mode : {Mode::ordered, Mode::fair, Mode::plain}) {
            if (mode == Mode::ordered && advisory()) continue;
            use(mode);
            SCOPED_TRACE(name_);
            scenario();
            stop_workers();
            if (HasFailure()) return;
        }
    }

    void use(Mode mode) {
        mode_ = mode;
        name_ = mode == Mode::ordered ? "ordered" : mode == Mode::fair ? "fair" : "plain";
        if (!console_) console_.emplace(database().url());
        table_ = create_standard_table(
            *console_,
            {.name = name_,
             .claim = strategy(),
             .order = mode == Mode::ordered ? std::optional(Ordering::key) : std::nullopt,
             .key_index = mode == Mode::fair});
        starts_.clear();
    }

    // The payload is the key.
    Id push(
        const std::string& key, int jobs = 1, PushOptions options = {}, const char* queue = "q") {
        options.partition_key = key;
        const std::vector payloads(static_cast<std::size_t>(jobs), key);
        return Publisher<std::string>(*console_, *table_, queue)
            .push_many(payloads, options)
            .ids.back();
    }

    Broker& add_worker(
        const Handler& handler = {}, std::size_t workers = 1, const char* queue = "q") {
        auto& worker =
            *workers_.emplace_back(std::make_unique<Broker>(database().url(), options()));
        const auto run = [this, handler](const std::string& key, const Delivery& delivery) {
            std::unique_lock lock(mutex_);
            ++starts_[key];
            lock.unlock();
            return handler ? handler(key, delivery) : ack();
        };
        auto subscription = worker.subscribe(*table_, queue, run);
        subscription.workers(workers).poll_interval(often);
        if (mode_ == Mode::fair) subscription.fair();
        return worker;
    }
    void stop_workers() { workers_.clear(); }

    [[nodiscard]] int starts(const std::string& key) {
        const std::lock_guard lock(mutex_);
        return starts_[key];
    }
    [[nodiscard]] bool eventually_started(const std::string& key, int jobs) {
        return eventually([&] { return starts(key) >= jobs; });
    }
    // Once a later job has run, the workers have had their chance to run the earlier ones.
    [[nodiscard]] bool serves_others() {
        const int before = starts("other");
        push("other", 3);
        return eventually_started("other", before + 3);
    }

    [[nodiscard]] Admin admin() { return {*console_, *table_}; }
    [[nodiscard]] const rowq::Table<void>& table() const { return *table_; }
    [[nodiscard]] bool is_ordered() const { return mode_ == Mode::ordered; }
    [[nodiscard]] QueueStats stats() { return admin().stats().queues.at(0); }
    [[nodiscard]] bool explains(const Id& id, std::string_view code) {
        return std::ranges::count(admin().explain(id).reasons, code, &Reason::code) > 0;
    }
    [[nodiscard]] std::optional<Severity> finding(std::string_view code) {
        for (const auto& one : admin().doctor().findings) {
            if (one.code == code) return one.severity;
        }
        return std::nullopt;
    }
    void make_older(const std::string& condition, std::chrono::seconds age) {
        const auto time = instant_from_now(database(), -static_cast<double>(age.count()));
        session().run(
            "UPDATE " + name_ + " SET retry_after = " + time + ", created_at = " + time +
            " WHERE " + condition);
    }
    void kill_first_job_of(const std::string& key) {
        const auto head = session().one(
            "SELECT min(id) FROM " + name_ + " WHERE partition_key = " + literal(key));
        session().run(
            "UPDATE " + name_ + " SET failed_at = " + instant_from_now(database(), -1) +
            " WHERE id = " + head);
    }

    Gate gate;

private:
    Mode mode_ = Mode::plain;
    std::string name_;
    std::mutex mutex_;
    std::map<std::string, int> starts_;
    std::optional<Broker> console_;
    std::optional<rowq::Table<void>> table_;
    std::vector<std::unique_ptr<Broker>> workers_;
};

ROWQ_CASES(Customers, each_dialect_and_strategy());

// For what does not depend on the claim strategy.
using CustomersWithLeases = Customers;
ROWQ_CASES(CustomersWithLeases, cases_of(ClaimStrategy::lease));

TEST_P(Customers, a_paused_key_waits_in_all_queues_and_uses_no_attempt) {
    in_each_mode([&] {
        const auto id = push("it's ä", 30);
        push("it's ä", 1, {}, "second");
        EXPECT_TRUE(admin().pause({}, {.partition_key = "it's ä"}));
        EXPECT_FALSE(admin().pause({}, {.partition_key = "it's ä"}));
        add_worker().start();
        add_worker({}, 1, "second").start();
        ASSERT_TRUE(serves_others()) << recorder->troubles();
        EXPECT_EQ(starts("it's ä"), 0);
        EXPECT_EQ(admin().list({.filter = {.ids = {id}}}).jobs.at(0).attempt, 1);
        EXPECT_TRUE(explains(id, "key_paused"));
        EXPECT_FALSE(admin().resume()) << "the pause of a key needs its key";
        EXPECT_THROW(admin().resume("q", "it's ä"), Error);
        EXPECT_TRUE(admin().resume({}, "it's ä"));
        EXPECT_TRUE(eventually_started("it's ä", 31)) << recorder->troubles();
    });
}

TEST_P(Customers, many_paused_keys_hide_no_other_key) {
    in_each_mode([&] {
        constexpr int keys = 150;
        for (int i = 0; i < keys; ++i) {
            push("k" + std::to_string(i), 2);
            admin().pause("q", {.partition_key = "k" + std::to_string(i)});
        }
        add_worker().start();
        ASSERT_TRUE(serves_others()) << recorder->troubles();
        admin().resume("q", "k77");
        EXPECT_TRUE(eventually_started("k77", 2)) << recorder->troubles();
        ASSERT_TRUE(serves_others());
        EXPECT_TRUE(eventually([&] { return stats().held.value == 2 * (keys - 1); }));
    });
}

TEST_P(Customers, a_pause_with_an_end_needs_no_resume) {
    in_each_mode([&] {
        for (const auto& key : {std::optional<std::string>("a"), std::optional<std::string>()}) {
            const int before = starts("a");
            const auto paused_at = std::chrono::steady_clock::now();
            admin().pause("q", {.partition_key = key, .duration = 1s});
            push("a");
            add_worker().start();
            ASSERT_TRUE(eventually_started("a", before + 1)) << recorder->troubles();
            EXPECT_GT(std::chrono::steady_clock::now() - paused_at, 990ms);
            EXPECT_TRUE(admin().pauses().empty());
            stop_workers();
        }
    });
}

TEST_P(Customers, one_refusal_pauses_a_key_in_every_process) {
    in_each_mode([&] {
        std::atomic<bool> is_down = true;
        const auto deliver = [&](const std::string& key, const Delivery& delivery) {
            EXPECT_EQ(delivery.attempt(), 1);
            return key == "a" && is_down ? snooze(2h, PauseScope::key) : ack();
        };
        const auto last = push("a", 20);
        add_worker(deliver).start();
        ASSERT_TRUE(eventually([&] { return !admin().pauses().empty(); })) << recorder->troubles();
        const auto pause = admin().pauses().at(0);
        EXPECT_TRUE(pause.by_handler);
        EXPECT_EQ(pause.partition_key, "a");
        EXPECT_EQ(pause.queue, "q");
        EXPECT_LE(pause.until.value() - pause.since, max_handler_pause + 1s);
        add_worker(deliver).start();
        ASSERT_TRUE(serves_others());
        EXPECT_EQ(starts("a"), 1);
        EXPECT_TRUE(explains(last, "key_paused"));
        is_down = false;
        admin().resume("q", "a");
        admin().retry_now({.state = JobState::scheduled, .partition_key = "a"});
        EXPECT_TRUE(eventually_started("a", 21)) << recorder->troubles();
        stop_workers();
    });
}

TEST_P(CustomersWithLeases, a_handler_pauses_its_queue_only_if_it_says_so) {
    use(Mode::plain);
    push("a");
    const auto other = push("b");
    add_worker([](const std::string&, const Delivery&) {
        return snooze(1min, PauseScope::queue);
    }).start();
    ASSERT_TRUE(eventually([&] { return !admin().pauses().empty(); }));
    EXPECT_FALSE(admin().pauses().at(0).partition_key);
    EXPECT_TRUE(explains(other, "paused"));
    EXPECT_EQ(starts("b"), 0);
    EXPECT_TRUE(admin().resume("q"));
    EXPECT_TRUE(eventually_started("b", 1));
}

TEST_P(CustomersWithLeases, a_handler_does_not_shorten_the_pause_of_an_operator) {
    use(Mode::fair);
    push("a", 3);
    add_worker([&](const std::string& key, const Delivery&) {
        return key == "a" && gate.wait() ? snooze(1s, PauseScope::key) : ack();
    }).start();
    ASSERT_TRUE(eventually_started("a", 1));
    admin().pause("q", {.partition_key = "a"});
    gate.open();
    ASSERT_TRUE(eventually([&] { return admin().pauses().size() == 2; }));
    ASSERT_TRUE(eventually([&] { return admin().pauses().size() == 1; }));
    ASSERT_TRUE(serves_others());
    EXPECT_FALSE(admin().pauses().at(0).until);
    EXPECT_EQ(starts("a"), 1);
}

TEST_P(CustomersWithLeases, a_handlers_pause_is_a_snooze_without_control_tables) {
    for (const long long id : {1, 2}) add({.id = id, .account = "a"});
    auto worker = broker();
    worker.subscribe(jobs({.partition_key = true}), "q", [](const std::string&) {
        return snooze(1h, PauseScope::key);
    });
    worker.start();
    EXPECT_TRUE(eventually_settled(Outcome::Type::snooze, 2));
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(CustomersWithLeases, a_pause_is_refused_while_a_worker_would_ignore_it) {
    migrate(*std::make_unique<Broker>(database().url()), {.table = "jobs"});
    auto worker = broker();
    worker.subscribe(jobs(), "q", [](const std::string&) {});
    worker.start();
    const Admin keyed(worker, jobs({.partition_key = true}));
    ASSERT_TRUE(eventually([&] { return !keyed.workers().empty(); }));
    EXPECT_THROW(keyed.pause("q", {.partition_key = "a"}), Error);
    EXPECT_TRUE(keyed.pause("other", {.partition_key = "a"}));
    EXPECT_THROW(keyed.pause("other", {.partition_key = ""}), Error);
    EXPECT_THROW(keyed.pause("other", {.duration = 0s}), Error);
}

TEST_P(Customers, a_key_can_have_a_rate_of_its_own) {
    in_each_mode([&] {
        admin().set_limit({.queue = "q", .per_partition_key = true, .rate = Rate{1, 1h}});
        auto& worker = add_worker();
        worker.limit(table(), {.queue = "q", .rate = Rate{1, 1h, 3}, .partition_key = "gold"});
        const auto last = push("gold", 6);
        push("free", 6);
        worker.start();
        ASSERT_TRUE(eventually_started("gold", 3) && eventually_started("free", 1));
        EXPECT_TRUE(eventually([&] { return explains(last, "rate_limited"); }));
        EXPECT_EQ(admin().keys().held.size(), 2U);
        EXPECT_EQ(starts("gold") + starts("free"), 4);
        admin().set_limit({.queue = "q", .rate = Rate{1'000, 1s}, .partition_key = "gold"});
        EXPECT_TRUE(eventually_started("gold", 6)) << recorder->troubles();
        EXPECT_EQ(starts("free"), 1);
        EXPECT_TRUE(admin().delete_limit("q", false, "gold"));
        EXPECT_EQ(admin().limits().back().limit.rate, (Rate{1, 1h, 3}))
            << "the declared one is back";
    });
}

TEST_P(Customers, a_key_can_be_the_only_one_with_a_concurrency) {
    use(Mode::fair);
    admin().set_limit({.queue = "q", .concurrency = 2, .partition_key = "slow"});
    push("slow", 10);
    const auto hang = [&](const std::string& key, const Delivery&) {
        if (key == "slow") gate.wait();
        return ack();
    };
    for (int i = 0; i < 2; ++i) add_worker(hang, 3).start();
    ASSERT_TRUE(eventually_started("slow", 2)) << recorder->troubles();
    EXPECT_TRUE(serves_others());
    EXPECT_EQ(starts("slow"), 2);
    EXPECT_EQ(admin().keys().held.at(0).hold, KeyHold::concurrency_limited);
    EXPECT_TRUE(admin().delete_limit("q", false, "slow"));
    EXPECT_TRUE(eventually_started("slow", 3));
    gate.open();
    EXPECT_TRUE(eventually_started("slow", 10));
}

TEST_P(CustomersWithLeases, a_customer_that_waits_is_no_backlog) {
    use(Mode::ordered);
    push("waits", 1, {.delay = 1h});
    const auto first_held = push("waits", 1);
    push("waits", 2);
    push("paused", 2);
    admin().pause({}, {.partition_key = "paused"});
    make_older("id >= " + to_string(first_held), 2h);
    add_worker().start();
    EXPECT_EQ(stats().due.value, 0);
    EXPECT_EQ(stats().held.value, 5);
    EXPECT_FALSE(stats().oldest_due);
    EXPECT_EQ(finding("key_paused"), Severity::info);
    for (const auto& one : admin().doctor().findings)
        EXPECT_TRUE(one.severity == Severity::info || !one.code.starts_with("queue_")) << one.code;
    EXPECT_FALSE(finding("key_held_up"));
    make_older("id >= " + to_string(first_held), 25h);
    EXPECT_EQ(finding("key_held_up"), Severity::warning);

    kill_first_job_of("waits");
    EXPECT_EQ(stats().due.value, 3);
    EXPECT_TRUE(stats().oldest_due);
}

TEST_P(CustomersWithLeases, a_held_job_hides_no_backlog) {
    use(Mode::ordered);
    push("aaa", 10'500);
    push("waits", 1, {.delay = 1h});
    push("waits");
    make_older("id = " + to_string(push("zzz")), 24h);
    EXPECT_EQ(stats().held.value, 1);
    EXPECT_LT(stats().oldest_due.value(), admin().stats().now - 23h);
}

// Small keys are read in pages of jobs, and large ones one by one. A page may end within a key.
TEST_P(CustomersWithLeases, held_jobs_are_found_among_many_small_and_large_keys) {
    use(Mode::ordered);
    // Only the job at `place` of each 50th key is delayed.
    const auto add_keys = [&](const std::string& prefix, int keys, int jobs, int place) {
        const auto count = std::to_string(keys);
        const auto number = "(i % " + count + ")", name = literal(prefix);
        session().run(
            "INSERT INTO ordered (queue, payload, partition_key, retry_after) "
            "WITH RECURSIVE n(d) AS (SELECT 0 UNION ALL SELECT d + 1 FROM n WHERE d < 199) SELECT 'q', '', " +
            (mysql() ? "CONCAT(" + name + ", " + number + ")" : name + " || " + number) +
            ", CASE WHEN i % 50 = 0 AND i - " + number + " = " + std::to_string(keys * place) +
            " THEN " + instant_from_now(database(), 3'600) + " ELSE " +
            instant_from_now(database(), -60) +
            " END FROM (SELECT a.d * 200 + b.d AS i FROM n a, n b) AS numbers WHERE i < " +
            std::to_string(keys * jobs) + " ORDER BY i");
    };
    add_keys("a", 4'000, 3, 0);
    add_keys("b", 1'000, 3, 1);
    add_keys("c", 200, 70, 0);
    add_keys("d", 500, 3, 0);
    const auto counted = admin().stats({.exact = true}).queues.at(0);
    const int held = 80 * 2 + 4 * 69 + 10 * 2, delayed = 80 + 20 + 4 + 10;
    EXPECT_EQ(counted.held.value, held);
    EXPECT_EQ(counted.due.value, 30'500 - held - delayed);
    EXPECT_EQ(stats().held.value, held);
    EXPECT_EQ(admin().keys({.limit = 1'000}).held.size(), 80U + 4 + 10);
}

using CustomersOnPostgres = Customers;
ROWQ_CASES(CustomersOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(CustomersOnPostgres, counting_held_jobs_reads_no_other_key) {
    use(Mode::ordered);
    session().run(
        "INSERT INTO ordered (queue, partition_key, payload) SELECT 'q', 'a' || i % 2000, '' FROM generate_series(1, 200000) i");
    push("waits", 1, {.delay = 1h});
    push("waits");
    session().run("VACUUM ANALYZE ordered");
    const auto reads = [&] {
        EXPECT_TRUE(eventually(
            [&] { return terminate_sessions(session()) == 0; })); // they report as they end
        database().forget_session();
        return session().number("SELECT sum(idx_tup_read) FROM pg_stat_user_indexes");
    };
    const auto before = reads();
    EXPECT_EQ(stats().held.value, 1);
    EXPECT_LT(reads() - before, 200'000);
}

TEST_P(CustomersWithLeases, a_pause_covers_the_spellings_that_the_key_column_takes_for_equal) {
    in_each_mode([&] {
        admin().pause({}, {.partition_key = "a"});
        push("a ");
        push("a");
        push("A");
        add_worker().start();
        ASSERT_TRUE(eventually_started("A", 1) && serves_others());
        EXPECT_EQ(starts("a "), mysql() ? 0 : 1);
        EXPECT_EQ(recorder->count(BrokerEvent::Type::released), 0U);
        admin().resume({}, "a");
        EXPECT_TRUE(eventually_started("a ", 1) && eventually_started("a", 1));
    });
}

TEST_P(Customers, keys_that_differ_in_case_have_their_own_limits) {
    in_each_mode([&] {
        admin().set_limit({.queue = "q", .per_partition_key = true, .rate = Rate{1, 1h}});
        admin().set_limit({.queue = "q", .rate = Rate{1, 1h, 3}, .partition_key = "ACME"});
        push("acme", 4);
        push("Acme", 4);
        const auto last = push("ACME", 4);
        add_worker().start();
        ASSERT_TRUE(eventually_started("ACME", 3) && eventually_started("Acme", 1));
        ASSERT_TRUE(eventually_started("acme", 1));
        EXPECT_TRUE(eventually([&] { return explains(last, "rate_limited"); }));
        EXPECT_TRUE(eventually([&] { return admin().keys().held.size() == 3; }));
        EXPECT_EQ(finding("progress_unknown"), std::nullopt);
        EXPECT_EQ(starts("acme") + starts("Acme") + starts("ACME"), 5);
    });
}

TEST_P(CustomersWithLeases, a_limit_covers_the_spellings_that_the_key_column_takes_for_equal) {
    use(Mode::fair);
    if (mysql())
        session().run(
            "ALTER TABLE fair MODIFY partition_key varchar(255) COLLATE utf8mb4_general_ci");
    admin().set_limit({.queue = "q", .rate = Rate{1, 1h}, .partition_key = "Acme"});
    push("ACME", 2);
    add_worker().start();
    ASSERT_TRUE(eventually_started("ACME", 1) && serves_others());
    EXPECT_EQ(starts("ACME"), mysql() ? 1 : 2);
}

TEST_P(CustomersWithLeases, one_view_names_the_largest_keys_and_those_that_are_held_up) {
    use(Mode::ordered);
    push("large", 9);
    push("waits", 1, {.delay = 1h});
    push("waits", 3);
    push("dead", 3);
    kill_first_job_of("dead");
    push("paused", 2);
    push("small");
    admin().pause("q", {.partition_key = "paused", .duration = 1h});
    const auto describe = [](const std::vector<KeyStats>& keys) {
        std::string text;
        for (const auto& key : keys)
            text += key.partition_key + " " + to_string(key.jobs) + " " +
                    std::string(key.hold ? to_string(*key.hold) : "-") +
                    (key.until ? "..; " : "; ");
        return text;
    };
    EXPECT_EQ(describe(admin().keys({.limit = 2}).largest), "large 9 -; waits 4 head_delayed..; ");
    EXPECT_EQ(
        describe(admin().keys().held),
        "waits 4 head_delayed..; dead 3 head_dead; paused 2 paused..; ");
    EXPECT_TRUE(admin().keys({.limit = 2}).more_held);
    EXPECT_TRUE(admin().keys({.queue = "other"}).largest.empty());
}

TEST_P(CustomersWithLeases, a_filter_selects_exactly_one_key) {
    use(Mode::plain);
    for (const char* key : {"a", "A", "a ", "ab"}) push(key, 2);
    const JobFilter of_a{.partition_key = "a"};
    const auto listed = admin().list({.filter = of_a}).jobs;
    ASSERT_EQ(listed.size(), 2U);
    EXPECT_EQ(listed[0].partition_key, "a");
    EXPECT_EQ(admin().cancel_all(of_a), 2);
    EXPECT_EQ(admin().redrive({.state = JobState::cancelled, .partition_key = "a"}), 2);
    EXPECT_EQ(admin().move(of_a, "elsewhere"), 2);
    EXPECT_EQ(admin().delete_all(of_a), 2);
    EXPECT_EQ(admin().list().jobs.size(), 6U);
}

TEST_P(CustomersWithLeases, a_limit_for_a_misspelt_queue_is_reported) {
    use(Mode::plain);
    auto& worker = add_worker({}, 1, "webhooks");
    worker.limit(table(), {.queue = "webhook", .concurrency = 1});
    worker.start();
    EXPECT_TRUE(recorder->has_said(BrokerEvent::Type::warning, "webhooks"));
    EXPECT_TRUE(eventually([&] { return finding("limit_unused") == Severity::warning; }));
}

}} // namespace rowq::test
