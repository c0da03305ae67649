// Which failures of claims and polls are reported, and what the health check shows.
#include "core/engine/consume/loops/claim_errors.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace rowq::detail::consume { namespace {

class FailedClaims : public testing::Test {
protected:
    using Failure = ClaimFailure;

    static Error caused_by(ErrorCause cause) {
        return {ErrorCode::database, "refused", {.cause = cause}};
    }
    Failure fail_with(ErrorCause cause) { return errors.claim_failed(caused_by(cause)); }

    claim::TableLockGate gate{runtime::Timeline::real()};
    std::vector<std::string> reported;
    ClaimErrors errors{
        gate,
        {.error = [this](const Error& error) { reported.push_back(error.text()); },
         .warning = [](std::string_view) {}}};
};

TEST_F(FailedClaims, are_reported_and_shown_until_one_succeeds) {
    EXPECT_EQ(fail_with(ErrorCause::other), Failure::error);
    EXPECT_EQ(fail_with(ErrorCause::read_only), Failure::read_only);
    EXPECT_EQ(reported, (std::vector<std::string>{"refused", "refused"}));
    EXPECT_EQ(errors.current(), "refused");
    errors.claim_succeeded();
    EXPECT_EQ(errors.current(), "");
}

TEST_F(FailedClaims, stay_quiet_about_a_limited_number_of_conflicts_in_a_row) {
    for (int streak = 0; streak < 2; ++streak) {
        errors.claim_succeeded();
        for (int i = 0; i < ClaimErrors::max_quiet_conflicts; ++i)
            ASSERT_EQ(fail_with(ErrorCause::conflict), Failure::conflict);
    }
    EXPECT_TRUE(reported.empty());
    EXPECT_EQ(errors.current(), "");
    EXPECT_EQ(fail_with(ErrorCause::conflict), Failure::error);
    EXPECT_EQ(reported.size(), 1U);
}

TEST_F(FailedClaims, show_a_locked_table_without_reporting_an_error) {
    const auto blocked = []() -> int { throw caused_by(ErrorCause::lock_not_available); };
    EXPECT_THROW(gate.run(blocked), Error);
    EXPECT_EQ(fail_with(ErrorCause::lock_not_available), Failure::table_locked);
    EXPECT_TRUE(reported.empty());
    EXPECT_EQ(errors.current(), "refused");
}

TEST_F(FailedClaims, report_a_lock_that_is_not_on_the_table) {
    EXPECT_EQ(fail_with(ErrorCause::lock_not_available), Failure::error);
    EXPECT_EQ(reported.size(), 1U);
}

TEST_F(FailedClaims, include_a_failed_poll_until_the_next_one_succeeds) {
    errors.poll_failed(caused_by(ErrorCause::other));
    EXPECT_EQ(errors.current(), "refused");
    EXPECT_TRUE(reported.empty());
    errors.poll_found_nothing();
    EXPECT_EQ(errors.current(), "");
}

}} // namespace rowq::detail::consume
