// A process claims no more than it can soon start, and no more than fits its memory.
#include "support/claiming.hpp"
#include "support/matrix.hpp"

#include <deque>
#include <mutex>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class ClaimBounds : public QueueTest {
protected:
    // Of these jobs, the ninth is the one that takes a claim beyond 16 MiB.
    static constexpr std::size_t large_jobs = 24, largest_claim = 9;

    static detail::claim::Filter filter() { return {.max_bytes = 16U << 20U}; }

    void add_large_jobs() {
        insert_range(session(), 1, large_jobs);
        session().run(
            "UPDATE jobs SET payload = " +
            of("repeat('x', 2000000)", "printf('%.*c', 2000000, 'x')", "repeat('x', 2000000)"));
    }

    // Each claim asks for all jobs, and must say whether more are due.
    static void expect_small_claims(const std::function<detail::claim::ClaimResult()>& claim) {
        std::vector<Claiming::HeldPtr> held;
        for (bool is_full = true; is_full && held.size() < large_jobs;) {
            auto claimed = claim();
            EXPECT_LE(claimed.rows.size(), largest_claim);
            is_full = claimed.full;
            for (auto& job : claimed.rows) held.push_back(std::move(job));
        }
        EXPECT_EQ(held.size(), large_jobs);
    }
};

// Elsewhere a claim takes one job.
ROWQ_CASES(ClaimBounds, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease || c.server == Server::sqlite;
           }));

TEST_P(ClaimBounds, end_a_claim_of_large_jobs) {
    add_large_jobs();
    Claiming claiming(database(), jobs());
    expect_small_claims([&] { return claiming.send({100, {}, filter()}); });
    EXPECT_EQ(count("attempt > 2"), 0);
}

TEST_P(ClaimBounds, end_a_claim_for_many_keys) {
    order_by_account(database());
    add_large_jobs();
    Claiming claiming(database(), jobs({.partition_key = true}));
    std::vector<detail::claim::KeyShare> shares;
    for (std::size_t id = 1; id <= large_jobs; ++id) shares.push_back({std::to_string(id)});
    expect_small_claims([&] {
        auto claimed = claiming.strategy().claim_keys({.filter = filter()}, shares);
        std::erase_if(shares, [](const auto& one) { return one.claimed > 0 || one.exhausted; });
        claimed.full = !shares.empty();
        return claimed;
    });
}

TEST_P(ClaimBounds, hold_for_a_handler_that_keeps_its_deliveries) {
    insert_range(session(), 1, 2'000);
    std::mutex mutex;
    std::deque<Delivery> kept;
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, Delivery&& delivery) {
                const std::lock_guard lock(mutex);
                kept.push_back(std::move(delivery));
            })
        .workers(3);
    broker.start();
    for (std::size_t settled = 0; settled < 30;) {
        std::this_thread::sleep_for(100ms); // the work of the kept jobs
        std::unique_lock lock(mutex);
        auto finished = std::exchange(kept, {});
        lock.unlock();
        for (auto& delivery : finished) delivery.settle(ack());
        settled += finished.size();
    }
    std::size_t claimed = 0;
    for (const auto& claim : recorder->all(BrokerEvent::Type::claimed)) claimed += claim.count;
    EXPECT_LE(claimed - recorder->count(BrokerEvent::Type::released), 60U);
    broker.request_stop();
    const std::lock_guard lock(mutex);
    kept.clear();
}

using OrderedClaimBounds = ClaimBounds;

ROWQ_CASES(OrderedClaimBounds, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease ||
                      (c.server == Server::sqlite && c.strategy == ClaimStrategy::row_lock);
           }));

TEST_P(OrderedClaimBounds, end_a_claim_for_many_fifo_groups) {
    order_by_account(database());
    add_large_jobs();
    Claiming claiming(database(), jobs({.partition_key = true, .order = Ordering::key_relaxed}));
    expect_small_claims([&] { return claiming.send({100, {}, filter()}); });
}

using ClaimBoundsOnPostgres = ClaimBounds;

ROWQ_CASES(ClaimBoundsOnPostgres, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease && c.server == Server::postgres;
           }));

TEST_P(ClaimBoundsOnPostgres, count_a_compressed_document_in_full) {
    add_large_jobs();
    session().run("ALTER TABLE jobs ALTER payload TYPE jsonb USING to_jsonb(payload)");
    Claiming claiming(database(), jobs());
    expect_small_claims([&] { return claiming.send({100, {}, filter()}); });
}

}} // namespace rowq::test
