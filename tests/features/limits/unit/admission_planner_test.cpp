// Single decisions of the planner. fleet_simulation_test.cpp tests it at work.
#include "features/limits/planner.hpp"

#include <gtest/gtest.h>

namespace rowq::detail::limits { namespace {

using namespace std::chrono_literals;

TEST(AdmissionPlanner, searches_beside_throttled_keys_only_after_a_wake_up_or_at_the_next_poll) {
    const Planner::Time now{1h};
    Planner planner({.search_interval = 300ms, .can_name_keys = true});
    planner.set_limits({{{"q", true, 1}}});
    auto plan = planner.begin(1, now);
    planner.add_keys(plan, {{std::string("a")}}, true, now);
    EXPECT_FALSE(planner.knows_all_keys(now));
    auto shares = planner.next_turns(plan, 1);
    planner.fit_turns(plan, shares); // nothing was granted
    EXPECT_TRUE(planner.knows_all_keys(now + 149ms));
    EXPECT_FALSE(planner.knows_all_keys(now + 150ms));
    planner.wake();
    planner.add_keys(plan, {}, true, now); // this search may have begun before the wake-up
    EXPECT_FALSE(planner.knows_all_keys(now));
}

}} // namespace rowq::detail::limits
