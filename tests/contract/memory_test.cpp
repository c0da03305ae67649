// What a message costs in memory, measured on a process of its own: upper bounds, so that no later change spends it again unnoticed.
#include "support/child.hpp"
#include "support/matrix.hpp"

namespace rowq::test { namespace {

// Of the most memory, in KiB: sanitizers keep for a while what was freed, and as much again beside what is in use.
[[nodiscard]] constexpr long mib(long count) noexcept { return count * 1'024 * slowdown; }

struct Cost {
    long allocations = 0;
    long peak_kib = 0;
};

class Memory : public QueueTest {
protected:
    // Of a worker that empties the queue. arguments: as tests/processes/measured_worker.cpp takes them, behind the form.
    [[nodiscard]] Cost work_off(std::vector<std::string> arguments) {
        arguments.insert(arguments.begin(), {database().url(), std::string(to_string(strategy()))});
        Child worker("measured_worker", arguments);
        const auto number = [&] { return std::stol(worker.line().value_or("0")); };
        Cost cost;
        cost.allocations = number();
        cost.peak_kib = number();
        EXPECT_EQ(count(), 0);
        return cost;
    }

    // Rows of 1 MB; fewer where sanitizers look at each byte.
    void add_large_rows() {
        const std::string payload =
            of("repeat('x', 1000000)", "printf('%.*c', 1000000, 'x')", "repeat('x', 1000000)");
        const std::string account = "CAST(i AS char(20))";
        session().run(
            "INSERT INTO jobs(id, retry_after, account, payload) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT "
            "i + 1 FROM n WHERE i < " +
            std::to_string(scaled(250)) + ") SELECT i, '2020-01-01 00:00:00.000000', " + account +
            ", " + payload + " FROM n");
    }
};

ROWQ_EVERY_CASE(Memory);

// Of a message. A claim or a commit has some of its own, which fewer rows share where all is slow. libmariadb has some for each statement, of which the
// advisory form needs the most.
[[nodiscard]] int most_allocations(const Case& c) {
    const int shared_by_few = slowdown > 1 ? 4 : 0;
    if (c.strategy == ClaimStrategy::lease)
        return (c.server == Server::postgres ? 4 : 5) + shared_by_few;
    const bool by_libmariadb = c.server == Server::mariadb || c.server == Server::mysql;
    return (by_libmariadb && c.strategy == ClaimStrategy::advisory ? 13 : 7) + shared_by_few;
}

// What starting and stopping takes is the same for both numbers of rows.
TEST_P(Memory, a_message_costs_few_allocations) {
    // Where rows are settled together, a run has some thousand allocations more or less than the next: so many rows that this does not matter.
    const int rows = lease() || sqlite() ? scaled(20'000) : 200;
    const auto allocations = [&](int count) {
        insert_range(session(), 1, count);
        return work_off({"1"}).allocations;
    };
    const auto few = allocations(rows);
    const auto tripled = allocations(3 * rows);
    EXPECT_LE(static_cast<double>(tripled - few) / (2 * rows), most_allocations(GetParam()));
}

TEST_P(Memory, large_rows_are_held_a_few_at_a_time) {
    add_large_rows();
    EXPECT_LT(work_off({"8"}).peak_kib, mib(200));
}

// Where a claim may bring many rows.
class MemoryOfMany : public Memory {};
ROWQ_CASES(MemoryOfMany, cases_of(ClaimStrategy::lease));

TEST_P(MemoryOfMany, rows_of_a_claim_is_bounded_by_their_size) {
    add_large_rows();
    EXPECT_LT(work_off({"1", "500"}).peak_kib, mib(200));
}

TEST_P(MemoryOfMany, rows_of_a_push_is_bounded) {
    Child publisher("measured_publisher", {database().url(), "300", "1000000"});
    EXPECT_LT(std::stol(publisher.line().value_or("100000000")), mib(80));
    EXPECT_EQ(count("length(payload) = 1000000"), 300);
}

}} // namespace rowq::test
