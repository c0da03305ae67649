// Large push_many() calls write each job exactly once, and are atomic even when interrupted.
#include "support/child.hpp"
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <numeric>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace rowq::test { namespace {

const int many = scaled(100'000);

// Returns a payload of varying length with characters that need escaping in SQL.
std::string text_of(int number) {
    return std::to_string(number) + R"( 'it''s' "ü" \' ?1 $1 %s )" +
           std::string(static_cast<std::size_t>(number % 97), '\n');
}

struct Encoded {
    std::function<void(int)> before = [](int) {};
    [[nodiscard]] std::string encode(int number) const {
        before(number);
        return text_of(number);
    }
};

class LargePushes : public QueueTest {
protected:
    [[nodiscard]] std::vector<Id> push(
        Broker& broker, const std::vector<int>& numbers, std::function<void(int)> before) {
        return Publisher<int, Encoded>(broker, jobs(), "q", {std::move(before)})
            .push_many(numbers, {.priority = 3, .headers = R"({"a": "b"})"})
            .ids;
    }

    void expect_each_once(const std::vector<int>& numbers, const std::vector<Id>& ids) {
        ASSERT_EQ(ids.size(), numbers.size());
        const Rows rows =
            session().rows("SELECT id, payload, queue, priority, attempt FROM jobs ORDER BY id");
        ASSERT_EQ(rows.size(), numbers.size());
        for (std::size_t i = 0; i < rows.size(); ++i)
            ASSERT_EQ(
                rows[i],
                (std::vector<std::string>{to_string(ids[i]), text_of(numbers[i]), "q", "3", "1"}));
    }
};

ROWQ_CASES(LargePushes, cases_of(ClaimStrategy::lease));

std::vector<int> numbers_to(int last) {
    std::vector<int> numbers(static_cast<std::size_t>(last));
    std::iota(numbers.begin(), numbers.end(), 0);
    return numbers;
}

TEST_P(LargePushes, write_each_row_once_and_in_order) {
    Broker broker = this->broker();
    // The count is not a multiple of any multi-row INSERT size.
    const auto numbers = numbers_to(many + 1'234);
    expect_each_once(numbers, push(broker, numbers, [](int) {}));
}

struct Numbered {
    std::int64_t id = 0;
    std::string payload;
};

TEST_P(LargePushes, return_caller_supplied_ids) {
    const auto table = rowq::table<Numbered>("jobs")
                           .id("id", &Numbered::id)
                           .queue("queue")
                           .column("payload", &Numbered::payload)
                           .locked_until("locked_until");
    std::vector<Numbered> rows;
    std::vector<Id> given;
    for (std::int64_t i = 0; i < 1'234; ++i) {
        rows.push_back({10'000 - 3 * i, std::to_string(i)});
        given.emplace_back(rows.back().id);
    }
    Broker broker = this->broker();
    EXPECT_EQ(Publisher<Numbered>(broker, table, "q").push_many(rows).ids, given);
    EXPECT_EQ(session().one("SELECT payload FROM jobs WHERE id = 9997"), "1");
}

// The server may interleave the ids that it generates for concurrent calls.
TEST_P(LargePushes, concurrent_calls_return_their_own_ids) {
    Broker broker = this->broker();
    constexpr int calls = 4;
    constexpr int rows = 11'100;
    std::vector<std::vector<Id>> ids(calls);
    {
        std::vector<std::jthread> threads;
        for (int call = 0; call < calls; ++call)
            threads.emplace_back([&, call] {
                for (int part = 0; part < 10; ++part) {
                    auto numbers = numbers_to(rows / 10);
                    for (int& number : numbers) number += call * rows + part * rows / 10;
                    std::ranges::move(
                        push(broker, numbers, [](int) {}),
                        std::back_inserter(ids[static_cast<std::size_t>(call)]));
                }
            });
    }
    std::vector<std::pair<Id, int>> recorded;
    for (const auto& of_call : ids)
        for (const Id& id : of_call) recorded.emplace_back(id, static_cast<int>(recorded.size()));
    std::ranges::sort(recorded);
    std::vector<int> numbers;
    std::vector<Id> sorted;
    for (const auto& [id, number] : recorded) sorted.push_back(id), numbers.push_back(number);
    expect_each_once(numbers, sorted);
}

TEST_P(LargePushes, of_a_process_that_is_killed_leave_nothing) {
    Child publisher("measured_publisher", {database().url(), "100000", "100", "50000"});
    ASSERT_EQ(publisher.line(), "halfway");
    publisher.signal(SIGKILL);
    publisher.wait();
    EXPECT_EQ(count(), 0);
    Broker broker = this->broker();
    const auto numbers = numbers_to(1'000);
    const auto ids = push(broker, numbers, [](int) {});
    expect_each_once(numbers, ids);
}

using LargePushesToServers = LargePushes;

ROWQ_CASES(LargePushesToServers, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(LargePushesToServers, are_retried_after_a_disconnect) {
    Broker broker = this->broker();
    const auto numbers = numbers_to(many / 5);
    long long ended = 0;
    const auto ids = push(broker, numbers, [&](int number) {
        if (number == many / 10 && ended == 0) ended = terminate_sessions(session());
    });
    EXPECT_EQ(ended, 1);
    expect_each_once(numbers, ids);
}

TEST_P(LargePushesToServers, leave_nothing_when_their_sessions_end_halfway) {
    Broker broker = this->broker();
    const auto error = error_of([&] {
        static_cast<void>(push(broker, numbers_to(many), [&](int number) {
            if (number == many / 2) terminate_sessions(session());
        }));
    });
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::publish) << error->what();
    EXPECT_TRUE(error->connection_lost());
    EXPECT_FALSE(error->outcome_unknown());
    EXPECT_EQ(count(), 0);
}

// If the reply to the commit is lost, the jobs may exist, so the push must not be retried. A
// conflicting row in another session delays the commit until the relay withholds replies.
TEST_P(LargePushesToServers, report_an_unknown_outcome_when_the_commit_reply_is_lost) {
    session().run(
        of("ALTER TABLE jobs ADD CONSTRAINT once UNIQUE (payload) DEFERRABLE INITIALLY DEFERRED",
           "", "CREATE UNIQUE INDEX once ON jobs (payload(50))"));
    RelayTo between(database());
    Broker broker(between.url(), options());
    Publisher<std::string> publisher(broker, jobs(), "q");
    static_cast<void>(publisher.push("first"));
    std::vector<std::string> rows(10'000);
    for (std::size_t i = 0; i < rows.size(); ++i) rows[i] = std::to_string(i);
    const auto other = database().connect();
    other->run("BEGIN; INSERT INTO jobs (payload) VALUES ('" + rows.back() + "')");

    std::jthread cutting([&] {
        const std::string waiting = of(
            "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND "
            "wait_event_type = 'Lock'",
            "",
            "SELECT count(*) FROM information_schema.innodb_trx WHERE trx_state = 'LOCK WAIT' AND "
            "trx_mysql_thread_id IN (SELECT id FROM information_schema.processlist WHERE db = "
            "DATABASE())");
        EXPECT_TRUE(eventually_in_innodb([&] { return session().number(waiting) == 1; }));
        between.hold_answers();
        other->run("ROLLBACK");
        EXPECT_TRUE(eventually([&] { return count() > 1; }));
        between.cut();
        between.hold_answers(false);
    });
    const auto error = error_of([&] { static_cast<void>(publisher.push_many(rows)); });
    cutting.join();
    ASSERT_TRUE(error);
    EXPECT_TRUE(error->outcome_unknown()) << error->what();
    EXPECT_EQ(count(), static_cast<long long>(rows.size()) + 1);
}

}} // namespace rowq::test
