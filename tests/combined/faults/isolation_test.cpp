// At every isolation level, rowq handles transaction conflicts itself and finishes each job once.
#include "support/workers.hpp"

#include <string>
#include <vector>

namespace rowq::test { namespace {

class IsolationLevels : public FaultTest {
protected:
    // Returns the isolation levels that the server supports.
    [[nodiscard]] std::vector<std::string> levels() const {
        if (sqlite()) return {"serializable"};
        std::vector<std::string> all{"read_committed", "repeatable_read", "serializable"};
        if (mysql()) all.emplace_back("read_uncommitted");
        return all;
    }

    // Runs two processes of four workers each, and inserts jobs while they claim and settle.
    void share(long long first, long long rows, const std::string& level) {
        const WorkerArguments arguments{{"workers", "4"}, {"isolation", level}};
        const auto one = start(arguments), other = start(arguments);
        for (long long row = first; row < first + rows; row += 100)
            insert_range(session(), row, row + 99);
        EXPECT_TRUE(eventually_empty());
        for (const auto* worker : {one.get(), other.get()}) worker->signal(SIGTERM);
        EXPECT_TRUE(one->ends_well());
        EXPECT_TRUE(other->ends_well());
        EXPECT_EQ(history().problems(first + rows - 1), "");
        if (level.empty()) {
            EXPECT_EQ(history().count("error"), 0U);
            EXPECT_EQ(history().count("start"), static_cast<std::size_t>(first + rows - 1));
            return;
        }
        // A conflict releases the row lock, and another worker may claim the job before it is
        // locked again.
        long long taken = 0;
        for (const auto& error : history().all("error")) {
            const bool may =
                error.rest.find("another worker has since claimed it") != std::string::npos;
            ASSERT_TRUE(row_lock() && may) << error.rest;
            ++taken;
        }
        EXPECT_EQ(history().count("start"), static_cast<std::size_t>(first + rows - 1 + taken));
    }
};

ROWQ_EVERY_CASE(IsolationLevels);

TEST_P(IsolationLevels, finish_each_job_once_despite_conflicts) {
    const long long rows = scaled(1'000);
    long long first = 1;
    for (const auto& level : levels()) {
        SCOPED_TRACE(level);
        share(first, rows, level);
        first += rows;
    }
}

// At SERIALIZABLE, MySQL and MariaDB lock what a transaction only reads.
TEST_P(IsolationLevels, let_others_claim_and_publish_while_handlers_run) {
    for (const auto& level : levels()) {
        SCOPED_TRACE(level);
        insert_range(session(), 1, 4);
        const auto one = start({{"workers", "2"}, {"isolation", level}, {"until", gate_file()}});
        ASSERT_TRUE(eventually_running(*one, 2));
        const auto other = start({{"workers", "3"}, {"isolation", level}, {"until", gate_file()}});
        ASSERT_TRUE(eventually_running(*other, 2));
        insert_range(session(), 5, 5);
        ASSERT_TRUE(eventually_running(*other, 3));
        one->kill();
        other->kill();
        ASSERT_EQ(session().number("SELECT count(*) FROM jobs"), 5);
        session().run("DELETE FROM jobs");
    }
}

using IsolationOfTheUser = IsolationLevels;

ROWQ_CASES(IsolationOfTheUser, cases_of(Server::postgres));

TEST_P(IsolationOfTheUser, any_default_isolation_level_works) {
    const long long rows = scaled(10'000);
    long long first = 1;
    for (const char* level :
         {"read uncommitted", "read committed", "repeatable read", "serializable"}) {
        SCOPED_TRACE(level);
        session().run(
            "ALTER DATABASE " + session().one("SELECT current_database()") +
            " SET default_transaction_isolation = '" + level + "'");
        share(first, rows, "");
        first += rows;
    }
}

}} // namespace rowq::test
