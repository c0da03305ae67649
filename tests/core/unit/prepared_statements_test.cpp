// Tests the per-connection cache of prepared statements.
#include "core/storage/db/prepared_statements.hpp"

#include <gtest/gtest.h>

#include <string>

namespace rowq::test { namespace {

using namespace detail::db;

class StatementCache : public testing::Test {
protected:
    // Uses the cache as a driver would for one statement. Returns true on a cache miss.
    bool use(const std::string& text) {
        const Query query(text);
        statements.begin_run();
        if (statements.find(query) != nullptr) return false;
        for (const auto& each : statements.make_room(1)) gone.push_back(each);
        statements.add(query, text);
        return true;
    }

    PreparedStatements<std::string> statements;
    std::vector<std::string> gone;
};

TEST_F(StatementCache, are_keyed_by_sql_text) {
    EXPECT_TRUE(use("a"));
    EXPECT_FALSE(use("a"));
    EXPECT_TRUE(use("b"));
    EXPECT_FALSE(use("a"));
    statements.clear();
    EXPECT_TRUE(use("a"));
}

TEST_F(StatementCache, evict_the_least_recently_used) {
    const auto most = PreparedStatements<std::string>::capacity;
    for (std::size_t i = 0; i < most; ++i) EXPECT_TRUE(use(std::to_string(i)));
    EXPECT_FALSE(use("0"));
    EXPECT_TRUE(gone.empty());
    EXPECT_TRUE(use("one more"));
    EXPECT_TRUE(use("and another"));
    EXPECT_EQ(gone, (std::vector<std::string>{"1", "2"}));
    EXPECT_FALSE(use("0"));
}

TEST_F(StatementCache, of_the_current_run_are_not_evicted) {
    const auto most = PreparedStatements<std::string>::capacity;
    use("before");
    statements.begin_run();
    for (std::size_t i = 0; i < most + 5; ++i) {
        for (const auto& each : statements.make_room(1)) gone.push_back(each);
        statements.add(Query(std::to_string(i)), std::to_string(i));
    }
    EXPECT_EQ(gone, std::vector<std::string>{"before"});
    for (std::size_t i = 0; i < most + 5; ++i)
        EXPECT_NE(statements.find(Query(std::to_string(i))), nullptr);
}

}} // namespace rowq::test
