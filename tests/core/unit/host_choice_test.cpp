// Which of a URL's hosts is used, and when it is given up.
#include "core/storage/db/host_choice.hpp"

#include <gtest/gtest.h>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class HostChoices : public testing::Test {
protected:
    using HostChoice = detail::db::HostChoice;
    using Change = HostChoice::Change;
    using enum HostChoice::Status;

    Change check(std::size_t host, HostChoice::Status status) {
        choice.begin_check(host, now);
        return choice.finish_check(host, status, now);
    }
    [[nodiscard]] std::optional<std::size_t> chosen() const { return choice.confirmed({}); }

    HostChoice choice{3, 1'500ms};
    HostChoice::Time now = HostChoice::Time() + 1h;
};

TEST_F(HostChoices, take_the_first_writable_host_whichever_answers_first) {
    check(2, writable);
    check(1, writable);
    EXPECT_FALSE(chosen());
    EXPECT_EQ(check(0, read_only), Change::none);
    EXPECT_EQ(chosen(), 1U);
}

TEST_F(HostChoices, pass_over_a_silent_host) {
    choice.begin_check(0, now);
    check(1, writable);
    EXPECT_FALSE(chosen());
    now += 2s;
    check(1, writable);
    EXPECT_EQ(chosen(), 1U);
    EXPECT_EQ(choice.finish_check(0, writable, now), Change::none);
    EXPECT_EQ(chosen(), 1U);
}

TEST_F(HostChoices, check_only_a_healthy_choice) {
    check(0, writable);
    EXPECT_FALSE(choice.is_due(0, now));
    now += 1s;
    EXPECT_TRUE(choice.is_due(0, now));
    EXPECT_FALSE(choice.is_due(1, now));
    choice.begin_check(0, now);
    EXPECT_TRUE(choice.is_due(1, now + 2s));
}

TEST_F(HostChoices, answer_a_request_with_a_later_check) {
    check(0, writable);
    now += 1ms;
    choice.request(now);
    EXPECT_FALSE(choice.confirmed(now));
    EXPECT_TRUE(choice.is_due(0, now));
    check(0, read_only);
    check(1, unreachable);
    EXPECT_FALSE(choice.all_failed(now));
    check(2, read_only);
    EXPECT_TRUE(choice.all_failed(now));
    EXPECT_FALSE(choice.all_failed(now + 1ms));
}

TEST_F(HostChoices, leave_a_read_only_host_at_once_but_not_for_an_old_answer) {
    check(1, writable);
    check(0, writable);
    EXPECT_EQ(check(0, read_only), Change::none);
    EXPECT_EQ(check(1, writable), Change::moved);
    EXPECT_EQ(chosen(), 1U);
}

TEST_F(HostChoices, abandon_a_silent_host_after_two_checks_of_another) {
    check(0, writable);
    choice.begin_check(0, now);
    now += 2s;
    EXPECT_EQ(check(1, writable), Change::none);
    now += HostChoice::check_interval;
    EXPECT_EQ(check(1, writable), Change::abandoned);
    EXPECT_EQ(chosen(), 1U);
}

TEST_F(HostChoices, survive_a_stall_of_all_hosts) {
    check(0, writable);
    for (int stall = 0; stall < 2; ++stall) {
        choice.begin_check(0, now);
        now += 5s;
        EXPECT_EQ(check(1, writable), Change::none);
        EXPECT_EQ(choice.finish_check(0, writable, now), Change::none);
        EXPECT_EQ(chosen(), 0U);
    }
}

}} // namespace rowq::test
