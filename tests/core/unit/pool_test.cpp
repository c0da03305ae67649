// Tests the connection pool: fairness, reuse and failure handling.
#include "core/storage/db/pool.hpp"
#include "support/eventually.hpp"

#include <rowq/error.hpp>

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <mutex>
#include <thread>
#include <vector>

namespace rowq::test { namespace {

using namespace std::chrono_literals;
using namespace detail::db;

// Counters shared by the fake connections of one test.
struct Log {
    std::atomic<int> made{0};
    std::atomic<int> open{0};
    std::atomic<int> rollbacks{0};
};

class Session final : public Connection {
public:
    explicit Session(Log& log) : log_(log) {
        ++log_.made;
        ++log_.open;
    }
    Session(const Session&) = delete;
    Session& operator=(const Session&) = delete;
    ~Session() override { --log_.open; }

    Results run(std::span<const Call>, Frame frame) override {
        transaction_ = frame.begin && !frame.commit;
        return {};
    }
    void rollback() noexcept override {
        ++log_.rollbacks;
        transaction_ = false;
    }
    void savepoint() override {}
    void rollback_to_savepoint() override {}
    [[nodiscard]] std::string_view library() const noexcept override { return {}; }
    [[nodiscard]] rowq::detail::NativeSession native() override { return {}; }
    void prepare(const Query&) override {}
    [[nodiscard]] bool in_transaction() const noexcept override { return transaction_; }
    [[nodiscard]] bool usable() const noexcept override { return usable_; }
    [[nodiscard]] int socket() const noexcept override { return -1; }
    void close() noexcept override { usable_ = false; }

private:
    Log& log_;
    bool transaction_ = false;
    std::atomic<bool> usable_{true};
};

Pool::Connect make_in(Log& log) {
    return [&log] { return std::make_unique<Session>(log); };
}

template <class F>
std::optional<Error> error_of(F f) {
    try {
        f();
        return std::nullopt;
    } catch (const Error& error) {
        return error;
    }
}

TEST(Pool, makes_connections_when_needed_and_keeps_them) {
    Log log;
    Pool pool(make_in(log), 3, 1min);
    EXPECT_EQ(log.made, 0);
    {
        const auto a = pool.acquire();
        const auto b = pool.acquire();
        EXPECT_EQ(log.made, 2);
        EXPECT_NE(&*a, &*b);
    }
    const auto c = pool.acquire();
    const auto d = pool.acquire();
    EXPECT_EQ(log.made, 2);
    const auto e = pool.acquire();
    EXPECT_EQ(log.made, 3);
}

TEST(Pool, closes_connections_on_destruction) {
    Log log;
    {
        Pool pool(make_in(log), 3, 1min);
        static_cast<void>(pool.acquire());
        EXPECT_EQ(log.open, 1);
    }
    EXPECT_EQ(log.open, 0);
}

TEST(Pool, rolls_back_what_was_left_open) {
    Log log;
    Pool pool(make_in(log), 1, 1min);
    {
        auto connection = pool.acquire();
        static_cast<void>(connection->run({}, {.begin = true}));
    }
    EXPECT_EQ(log.rollbacks, 1);
    EXPECT_FALSE(pool.acquire()->in_transaction());
    EXPECT_EQ(log.rollbacks, 1);
    EXPECT_EQ(log.made, 1);
}

TEST(Pool, replaces_what_broke_in_use_or_while_idle_or_was_discarded) {
    Log log;
    Pool pool(make_in(log), 1, 1min);
    pool.acquire()->close(); // in use
    Connection* idle = &*pool.acquire();
    EXPECT_EQ(log.made, 2);
    idle->close();
    {
        auto connection = pool.acquire();
        EXPECT_EQ(log.made, 3);
        EXPECT_TRUE(connection->usable());
        connection.discard();
        EXPECT_FALSE(connection);
        EXPECT_EQ(log.open, 0);
    }
    EXPECT_TRUE(pool.acquire()->usable());
    EXPECT_EQ(log.made, 4);
}

TEST(Pool, a_moved_connection_is_released_once) {
    Log log;
    Pool pool(make_in(log), 2, 1min);
    auto a = pool.acquire();
    auto b = std::move(a);
    EXPECT_TRUE(b);
    b = pool.acquire(); // releases the first connection
    auto c = pool.acquire();
    b.release();
    b.release();
    EXPECT_FALSE(b);
    auto d = pool.acquire();
    EXPECT_EQ(log.made, 2);
}

TEST(Pool, timeout_error_includes_the_pool_size) {
    Log log;
    Pool pool(make_in(log), 2, 20ms);
    const auto a = pool.acquire();
    const auto b = pool.acquire();
    const auto error = error_of([&] { static_cast<void>(pool.acquire()); });
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::database);
    EXPECT_TRUE(error->retryable());
    EXPECT_FALSE(error->connection_lost());
    EXPECT_NE(std::string(error->what()).find("all 2"), std::string::npos) << error->what();
}

TEST(Pool, a_timeout_does_not_leak_a_slot) {
    Log log;
    Pool pool(make_in(log), 1, 20ms);
    auto a = pool.acquire();
    EXPECT_TRUE(error_of([&] { static_cast<void>(pool.acquire()); }));
    a.release();
    EXPECT_FALSE(error_of([&] { static_cast<void>(pool.acquire()); }));
}

// Starts waiters one after the other and lets them in one at a time.
TEST(Pool, serves_waiters_in_fifo_order) {
    Log log;
    Pool pool(make_in(log), 2, 1min);
    auto kept = pool.acquire(); // leaves one connection for the waiters to share
    auto busy = pool.acquire();
    std::mutex mutex;
    std::vector<std::size_t> order;
    std::vector<std::jthread> threads;
    for (std::size_t i = 0; i < 8; ++i) {
        threads.emplace_back([&, i] {
            const auto connection = pool.acquire();
            const std::lock_guard lock(mutex);
            order.push_back(i);
        });
        ASSERT_TRUE(eventually([&] { return pool.waiting() == i + 1; }));
    }
    busy.release();
    threads.clear();
    ASSERT_EQ(order.size(), 8U);
    for (std::size_t i = 0; i < 8; ++i) EXPECT_EQ(order[i], i);
    EXPECT_EQ(log.made, 2);
}

TEST(Pool, constant_demand_starves_nobody) {
    Log log;
    Pool pool(make_in(log), 2, 1min);
    std::atomic<int> turns{0};
    std::atomic<bool> done{false};
    std::vector<std::jthread> greedy;
    for (int i = 0; i < 4; ++i)
        greedy.emplace_back([&] {
            while (!done) {
                const auto connection = pool.acquire();
                ++turns;
            }
        });
    while (turns == 0) std::this_thread::yield();
    // Each request must be served in turn despite the constant demand.
    for (int i = 0; i < 200; ++i) static_cast<void>(pool.acquire());
    done = true;
    greedy.clear();
    EXPECT_LE(log.made, 2);
}

TEST(Pool, acquire_spare_leaves_one_connection_free) {
    Log log;
    Pool pool(make_in(log), 3, 1min);
    std::mutex line;
    auto first = pool.acquire_spare(line, {});
    const auto second = pool.acquire_spare(line, {});
    std::atomic<bool> served{false};
    std::jthread claim([&] {
        const auto third = pool.acquire_spare(line, {});
        served = true;
    });
    // Ordinary requests still succeed while the claim waits for a spare connection.
    for (int i = 0; i < 100; ++i) static_cast<void>(pool.acquire());
    EXPECT_FALSE(served);
    first.release();
    EXPECT_TRUE(eventually([&] { return served.load(); }));
}

TEST(Pool, constant_demand_keeps_no_claim_waiting) {
    Log log;
    Pool pool(make_in(log), 2, 1min);
    std::atomic<int> turns{0};
    std::atomic<bool> done{false};
    std::vector<std::jthread> greedy;
    for (int i = 0; i < 4; ++i)
        greedy.emplace_back([&] {
            while (!done) {
                const auto connection = pool.acquire();
                ++turns;
            }
        });
    while (turns == 0) std::this_thread::yield();
    std::mutex line;
    for (int i = 0; i < 200; ++i) static_cast<void>(pool.acquire_spare(line, {}));
    done = true;
}

TEST(Pool, acquire_spare_is_fair_between_subscriptions) {
    Log log;
    Pool pool(make_in(log), 2, 1min);
    std::mutex own, many, single;
    auto busy = pool.acquire_spare(own, {});
    std::mutex order_mutex;
    std::vector<const std::mutex*> order;
    const auto take_turn = [&](std::mutex& line) {
        const auto connection = pool.acquire_spare(line, {});
        const std::lock_guard lock(order_mutex);
        order.push_back(&line);
    };
    std::vector<std::jthread> threads;
    for (std::mutex* line : {&many, &many, &many})
        threads.emplace_back([&, line] { take_turn(*line); });
    ASSERT_TRUE(eventually([&] { return pool.waiting() == 1; }));
    threads.emplace_back([&] { take_turn(single); });
    ASSERT_TRUE(eventually([&] { return pool.waiting() == 2; }));
    busy.release();
    threads.clear();
    ASSERT_EQ(order.size(), 4U);
    EXPECT_TRUE(order[0] == &single || order[1] == &single);
}

TEST(ConnectionBudget, gives_the_engine_two_connections_unless_one_is_blocked) {
    ConnectionBudget budget(ConnectionBudget::automatic);
    const ConnectionBudget::Time start{}, later = start + ConnectionBudget::blocked_after;
    static_cast<void>(budget.take(Use::engine, start));
    EXPECT_TRUE(budget.admits(Use::engine, start));
    EXPECT_FALSE(budget.admits(Use::engine, start, 1));
    static_cast<void>(budget.take(Use::engine, start));
    EXPECT_FALSE(budget.admits(Use::engine, start));
    EXPECT_TRUE(budget.admits(Use::engine, later));
}

TEST(ConnectionBudget, admits_a_renewal_whatever_else_runs) {
    for (const std::size_t size : {0U, 3U, 10U}) {
        ConnectionBudget budget(size);
        budget.expect_renewals();
        for (const auto use : {Use::held, Use::application, Use::engine}) {
            while (budget.admits(use, {})) static_cast<void>(budget.take(use, {}));
        }
        EXPECT_TRUE(budget.admits(Use::renewal, {})) << size;
        EXPECT_LT(budget.in_use(), budget.size());
    }
}

TEST(Pool, closes_idle_connections) {
    Log log;
    Pool pool(make_in(log), 3, 1min);
    static_cast<void>(std::pair(pool.acquire(), pool.acquire()));
    auto now = Pool::Time::clock::now();
    for (const int open : {2, 1, 0}) {
        EXPECT_EQ(pool.close_idle(now).next == Pool::Time::max(), open == 0);
        EXPECT_EQ(log.open, open);
        now += Pool::idle_timeout;
    }
}

TEST(Pool, waits_for_its_own_connection_if_the_server_is_full) {
    Log log;
    const auto connect = [&] {
        if (log.open > 0)
            throw Error(ErrorCode::connect, "full", {.cause = ErrorCause::too_many_connections});
        return make_in(log)();
    };
    Pool pool(connect, 3, 1min);
    auto only = pool.acquire();
    auto second = std::async(std::launch::async, [&] { return bool(pool.acquire()); });
    EXPECT_TRUE(eventually([&] { return pool.waiting() == 1; }));
    EXPECT_TRUE(pool.close_idle({}).refusal);
    only.release();
    EXPECT_TRUE(second.get());
}

TEST(Pool, uses_a_lent_connection_only_briefly_and_in_turn_with_its_lender) {
    Log log, lent;
    Pool pool(make_in(log), 5, 1min);
    platform::PollableFlag used;
    std::optional<Pool::Loan> loan(std::in_place, pool, make_in(lent)(), used);
    const auto unbounded = pool.acquire_for({});
    auto brief = pool.acquire_for({.lock = 1ms});
    EXPECT_EQ(log.made, 1);
    loan->if_unused([](Connection&) { ADD_FAILURE(); });
    brief.release();
    EXPECT_TRUE(used.wait(used.descriptor(), Pool::Time::clock::now() + soon));
    const auto too_early = pool.acquire_for({.lock = 1ms});
    loan->if_unused([](Connection&) {});
    brief = pool.acquire_for({.lock = 1ms});
    EXPECT_EQ(log.made, 2);
    loan.reset();
    EXPECT_EQ(lent.open, 1);
    brief.release();
    EXPECT_EQ(lent.open, 0);
}

TEST(Pool, grows_and_never_shrinks) {
    Log log;
    Pool pool(make_in(log), 1, 1min);
    const auto a = pool.acquire();
    auto waiting = std::async(std::launch::async, [&] { return pool.acquire(); });
    pool.reserve(3);
    const auto b = waiting.get();
    EXPECT_TRUE(b);
    EXPECT_EQ(pool.size(), 3U);
    pool.reserve(2);
    EXPECT_EQ(pool.size(), 3U);
}

TEST(Pool, close_fails_requests_but_keeps_acquired_connections) {
    Log log;
    Pool pool(make_in(log), 1, 1min);
    auto busy = pool.acquire();
    auto waiting = std::async(
        std::launch::async, [&] { return error_of([&] { static_cast<void>(pool.acquire()); }); });
    std::this_thread::sleep_for(10ms); // the test holds even if the wait has not begun
    pool.close();
    const auto error = waiting.get();
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::closed);
    const auto refused = error_of([&] { static_cast<void>(pool.acquire()); });
    ASSERT_TRUE(refused);
    EXPECT_EQ(refused->code(), ErrorCode::closed);
    std::mutex line;
    const auto no_spare = error_of([&] { static_cast<void>(pool.acquire_spare(line, {})); });
    ASSERT_TRUE(no_spare);
    EXPECT_EQ(no_spare->code(), ErrorCode::closed);
    EXPECT_TRUE(busy->usable());
    busy.release();
    EXPECT_EQ(log.open, 0);
}

TEST(Pool, a_stop_ends_the_wait_and_leaves_the_queue) {
    Log log;
    Pool pool(make_in(log), 1, 1min);
    auto busy = pool.acquire();
    std::stop_source stop;
    auto waiting = std::async(std::launch::async, [&] {
        return error_of([&] { static_cast<void>(pool.acquire(stop.get_token())); });
    });
    stop.request_stop();
    const auto error = waiting.get();
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::closed);
    busy.release();
    EXPECT_TRUE(pool.acquire());
}

TEST(Pool, after_a_failure_to_connect_it_fails_at_once_for_a_while) {
    std::atomic<int> attempts{0};
    std::atomic<bool> up{false};
    Log log;
    Pool pool(
        [&]() -> std::unique_ptr<Connection> {
            ++attempts;
            if (!up) throw Error(ErrorCode::connect, "refused");
            return std::make_unique<Session>(log);
        },
        2, 1min);
    const auto acquire = [&] { return error_of([&] { static_cast<void>(pool.acquire()); }); };
    for (int i = 0; i < 50; ++i) {
        const auto error = acquire();
        ASSERT_TRUE(error);
        EXPECT_EQ(error->code(), ErrorCode::connect);
        EXPECT_EQ(error->text(), "refused");
    }
    // The backoff lets only a few of the 50 calls try to connect.
    EXPECT_LT(attempts, 25);
    up = true;
    EXPECT_TRUE(eventually([&] { return !acquire(); }));
    EXPECT_FALSE(acquire()); // success resets the backoff
    EXPECT_EQ(log.made, 1);
}

TEST(Pool, a_failed_connect_frees_its_slot) {
    Log log;
    std::atomic<bool> up{false};
    Pool pool(
        [&]() -> std::unique_ptr<Connection> {
            if (!up) throw Error(ErrorCode::connect, "refused");
            return std::make_unique<Session>(log);
        },
        1, 50ms);
    for (int i = 0; i < 3; ++i) {
        const auto error = error_of([&] { static_cast<void>(pool.acquire()); });
        ASSERT_TRUE(error);
        EXPECT_EQ(error->code(), ErrorCode::connect); // not a pool timeout
    }
    up = true;
    EXPECT_TRUE(eventually([&] { return !error_of([&] { static_cast<void>(pool.acquire()); }); }));
}

TEST(Pool, many_threads_share_few_connections) {
    Log log;
    Pool pool(make_in(log), 3, 1min);
    std::atomic<int> in_use{0};
    std::atomic<int> most{0};
    std::vector<std::jthread> threads;
    for (int t = 0; t < 8; ++t)
        threads.emplace_back([&, t] {
            for (int i = 0; i < 300; ++i) {
                auto connection = pool.acquire();
                const int now = ++in_use;
                int seen = most;
                while (now > seen && !most.compare_exchange_weak(seen, now)) {
                }
                --in_use;
                if ((i + t) % 17 == 0) connection.discard();
            }
        });
    threads.clear();
    EXPECT_LE(most, 3);
    EXPECT_EQ(in_use, 0);
    EXPECT_LE(log.open, 3);
}

}} // namespace rowq::test
