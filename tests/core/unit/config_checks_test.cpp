// Tests the startup checks that need no connection, and how findings become an Error.
#include "core/engine/preflight/config_checks.hpp"

#include <rowq/table.hpp>

#include <gtest/gtest.h>

namespace rowq::test { namespace {

using detail::preflight::Severity;
using detail::preflight::throw_errors;

class ConfigChecks : public ::testing::Test {
protected:
    static constexpr auto postgres = detail::db::Kind::postgres;

    [[nodiscard]] detail::preflight::Request request(const rowq::Table<void>& described) const {
        return {
            .table = detail::TableSpec(detail::Access::description(described)),
            .queue = queue,
            .options = options,
            .lease = std::chrono::seconds(30)};
    }

    const rowq::Table<void> jobs = rowq::table("jobs").id("id").payload("payload");
    const detail::sql::Dialect& dialect = detail::sql::dialect_for(postgres);
    const std::string queue;
    detail::SubscriptionOptions options;
    detail::sql::Catalog catalog{{{"id", "bigint", false}, {"payload", "text"}}, {}};
};

TEST_F(ConfigChecks, valid_subscription_has_no_findings) {
    EXPECT_TRUE(check_options(request(jobs), postgres).empty());
    EXPECT_TRUE(check_server(request(jobs), {postgres, 15, 0, "15.0"}).empty());
    EXPECT_TRUE(check_columns(request(jobs), dialect, catalog).empty());
}

TEST_F(ConfigChecks, every_invalid_option_is_listed) {
    options.workers = 0;
    options.fair = true;
    const auto findings = check_options(request(jobs), postgres);
    ASSERT_EQ(findings.size(), 2U);
    EXPECT_EQ(findings[0].code, ErrorCode::invalid_config);
    EXPECT_EQ(
        findings[0].text(),
        "fair needs a partition key column: describe a column as partition_key");
    EXPECT_EQ(findings[1].text(), "a subscription needs at least one worker");
}

TEST_F(ConfigChecks, old_server_behind_a_pooler_has_two_findings) {
    const auto findings = check_server(
        request(jobs.lock_key("{id}")), {.major = 9, .version = "9.0", .shares_sessions = true});
    ASSERT_EQ(findings.size(), 2U);
    EXPECT_EQ(findings[0].code, ErrorCode::invalid_config);
    EXPECT_EQ(findings[1].code, ErrorCode::server_too_old);
}

TEST_F(ConfigChecks, missing_columns_and_wrong_types_are_listed_together) {
    catalog.columns[1].type = "point";
    const auto findings =
        check_columns(request(jobs.attempt("tries").lock_key("{account}")), dialect, catalog);
    ASSERT_EQ(findings.size(), 3U);
    EXPECT_EQ(findings[0].message, "the table has no column \"tries\" for the role attempt");
    EXPECT_EQ(findings[1].message, "the table has no column \"account\" for the lock key");
    EXPECT_TRUE(findings[2].message.starts_with("column \"payload\" is point"));
}

TEST_F(ConfigChecks, partition_key_may_be_null_unless_jobs_are_ordered_by_it) {
    catalog.columns.push_back({"tenant", "text"});
    const auto keyed = request(jobs.partition_key("tenant"));
    EXPECT_TRUE(check_columns(keyed, dialect, catalog).empty());
    const auto ordered = request(jobs.partition_key("tenant").order(rowq::Ordering::key));
    EXPECT_EQ(check_columns(ordered, dialect, catalog).size(), 1U);
}

TEST(Findings, errors_are_thrown_together_and_warnings_are_not) {
    detail::preflight::Findings findings{{ErrorCode::database, "slow", {}, Severity::warning}};
    EXPECT_NO_THROW(throw_errors(findings));
    findings.push_back({ErrorCode::schema, "first", "fix it"});
    findings.back().details.cause = ErrorCause::permission_denied;
    findings.push_back({ErrorCode::invalid_config, "second"});
    findings.back().details.server_text = "no";
    try {
        throw_errors(findings);
        ADD_FAILURE() << "nothing was thrown";
    } catch (const Error& error) {
        EXPECT_EQ(error.code(), ErrorCode::schema);
        EXPECT_EQ(error.cause(), ErrorCause::permission_denied);
        EXPECT_EQ(error.text(), "2 problems: (1) first: fix it (2) second (the server says: no)");
    }
}

}} // namespace rowq::test
