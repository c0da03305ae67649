// What a simulated fleet guarantees and costs.
#include "fleet_simulation.hpp"

#include <gtest/gtest.h>

#include <random>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

FleetLoad random_fleet_load(std::uint32_t seed) {
    std::mt19937 random(seed);
    const auto up_to = [&](std::uint32_t max) {
        return 1 + static_cast<std::uint32_t>(random() % max);
    };
    const auto one_in = [&](std::uint32_t count) { return up_to(count) == 1; };
    FleetLoad load{.services = up_to(2), .leases = !one_in(3), .notifications = !one_in(3)};
    load.processes = load.services * up_to(3);
    load.workers = up_to(6);
    auto& planner = load.planner;
    planner.reads_every_queue = one_in(4);
    planner.can_name_keys = !planner.reads_every_queue && !one_in(3);
    planner.may_overclaim = !planner.can_name_keys && one_in(2);
    planner.fair = planner.can_name_keys && one_in(2);
    planner.batches = one_in(4);
    for (const bool per_key : {false, true}) {
        Limit limit{"0", per_key};
        if (one_in(3)) limit.concurrency = one_in(3) ? up_to(200) : up_to(6);
        if (one_in(3)) limit.rate = Rate{5 + up_to(100), 1s, up_to(10)};
        if (one_in(6)) limit.rate = Rate{100 + up_to(300), 1s, 100}; // allows stocks
        if (limit.concurrency || limit.rate) load.limits.push_back(limit);
    }
    load.jobs_per_second = one_in(2) ? 0 : 5 + up_to(80);
    load.keys = up_to(5);
    load.job_time = 20ms * up_to(10);
    load.commit_time = 1ms * (one_in(3) ? up_to(30) : 1);
    load.has_faults = one_in(2);
    load.warm_up = 0s;
    load.measured = 5s;
    load.seed = seed;
    load.shares_transactions = one_in(2);
    if (load.limits.empty()) load.queues = up_to(3);
    load.shares_pool = one_in(2);
    if (!load.limits.empty()) return load;
    if (one_in(2)) load.slow_claims = 1ms * up_to(50);
    if (one_in(2)) load.long_job_every = 1 + up_to(20);
    if (load.jobs_per_second > 20 && one_in(2)) load.burst = up_to(12);
    load.keeps_deliveries = load.leases && !planner.batches && one_in(4);
    return load;
}

void simulate_random_fleets(std::uint32_t seeds) {
    for (std::uint32_t seed = 1; seed <= seeds; ++seed) {
        const auto load = random_fleet_load(seed);
        FleetFigures figures;
        ASSERT_NO_THROW(figures = simulate_fleet(load)) << "seed " << seed;
        if (load.has_faults || load.jobs_per_second > 0 || load.long_job_every > 0) continue;
        EXPECT_EQ(figures.starts_by_service.size(), load.services) << "seed " << seed;
        EXPECT_EQ(figures.starts_by_key.size(), load.keys) << "seed " << seed;
    }
}

TEST(FleetSimulation, keeps_its_invariants_in_100_fleets) { simulate_random_fleets(100); }

// Their turns are longer than those of other pools.
TEST(FleetSimulation, keeps_its_invariants_in_pools_of_brief_jobs) {
    for (std::uint32_t seed = 1; seed <= 1'000; ++seed) {
        auto load = random_fleet_load(seed);
        if (!load.shares_pool || load.queues == 1 || load.jobs_per_second == 0) continue;
        load.job_time = 200us;
        load.burst *= 4;
        ASSERT_NO_THROW(static_cast<void>(simulate_fleet(load))) << "seed " << seed;
    }
}

TEST(FleetSimulation, keeps_its_invariants_in_1000_fleets) { simulate_random_fleets(1'000); }

TEST(FleetSimulation, gives_the_same_trace_for_the_same_seed) {
    const auto trace = [](std::uint32_t seed) {
        return simulate_fleet(random_fleet_load(seed)).trace;
    };
    for (std::uint32_t seed = 1; seed <= 10; ++seed) EXPECT_EQ(trace(seed), trace(seed));
    EXPECT_NE(trace(1), trace(2));
}

void expect_short_waits(const FleetFigures& figures) {
    EXPECT_LE(figures.median_wait, 30);
    EXPECT_LE(figures.p99_wait, 200);
}

TEST(FleetSimulation, a_backlog_costs_a_round_trip_for_four_jobs) {
    for (const std::size_t queues : {1U, 10U}) {
        const auto figures =
            simulate_fleet({.queues = queues, .shares_pool = true, .measured = 4s});
        EXPECT_LE(figures.round_trips_per_job, 0.25) << queues;
        EXPECT_GE(figures.jobs_per_second, 630) << queues;
    }
}

TEST(FleetSimulation, steady_traffic_costs_the_same_in_one_queue_and_in_ten) {
    for (const bool notifications : {true, false}) {
        for (const std::size_t queues : {1U, 10U}) {
            SCOPED_TRACE(testing::Message() << queues << (notifications ? " notified" : " polled"));
            const auto figures = simulate_fleet(
                {.queues = queues, .notifications = notifications, .jobs_per_second = 200});
            EXPECT_LE(figures.round_trips_per_job, 0.7);
            EXPECT_LE(figures.session_wakes_per_job, 0.5);
            expect_short_waits(figures);
        }
    }
}

TEST(FleetSimulation, steady_traffic_in_a_pool_of_ten_queues_costs_a_question_more) {
    const auto figures =
        simulate_fleet({.queues = 10, .shares_pool = true, .jobs_per_second = 200});
    EXPECT_LE(figures.round_trips_per_job, 1.2);
    expect_short_waits(figures);
}

TEST(FleetSimulation, polls_keep_waits_short_in_fleets_of_any_size) {
    for (const std::size_t processes : {1U, 2U, 16U, 64U}) {
        SCOPED_TRACE(processes);
        const auto figures =
            simulate_fleet({.processes = processes, .jobs_per_second = 100, .job_time = 20ms});
        EXPECT_LE(figures.claims_per_job, std::max(0.6, 0.055 * static_cast<double>(processes)));
        expect_short_waits(figures);
    }
}

TEST(FleetSimulation, two_processes_without_notifications_find_a_job_within_70_ms) {
    for (const double rate : {3, 5}) {
        const auto figures = simulate_fleet(
            {.processes = 2, .notifications = false, .jobs_per_second = rate, .measured = 200s});
        EXPECT_LE(figures.median_wait, 70) << rate;
    }
}

// The end of each job causes a claim, which finds young jobs or none.
TEST(FleetSimulation, polls_keep_their_pace_under_a_small_limit) {
    expect_short_waits(simulate_fleet(
        {.processes = 1, .limits = {{"0", false, 2}}, .jobs_per_second = 100, .job_time = 5ms}));
}

TEST(FleetSimulation, polls_find_the_rare_jobs_of_a_service_on_a_busy_queue) {
    const auto figures =
        simulate_fleet({.processes = 50, .services = 50, .jobs_per_second = 50, .job_time = 5ms});
    EXPECT_LE(figures.median_wait, 120);
}

TEST(FleetSimulation, answers_each_notification_at_once_with_one_claim) {
    for (const std::size_t processes : {2U, 16U}) {
        const auto figures =
            simulate_fleet({.processes = processes, .jobs_per_second = 3, .measured = 30s});
        EXPECT_LE(figures.p99_wait, 3);
        EXPECT_LE(figures.claims_per_job, 1.2);
    }
}

TEST(FleetSimulation, runs_short_jobs_at_once_beside_a_long_one) {
    const auto figures = simulate_fleet(
        {.processes = 1,
         .workers = 2,
         .notifications = false,
         .jobs_per_second = 6,
         .job_time = 5ms,
         .long_job_every = 24,
         .burst = 12,
         .measured = 300s});
    EXPECT_LE(figures.median_wait, 250);
}

TEST(FleetSimulation, holds_few_jobs_for_handlers_that_keep_their_deliveries) {
    const auto figures = simulate_fleet({.processes = 2, .workers = 3, .keeps_deliveries = true});
    EXPECT_LE(figures.most_held_jobs, 15U);
    EXPECT_GE(figures.jobs_per_second, 28);
}

TEST(FleetSimulation, loses_no_wake_up_to_a_slow_claim_under_locks) {
    EXPECT_NO_THROW(static_cast<void>(simulate_fleet(
        {.processes = 1,
         .workers = 5,
         .leases = false,
         .jobs_per_second = 2,
         .job_time = 1'200ms,
         .burst = 2,
         .slow_claims = 150ms,
         .measured = 5'000s})));
}

TEST(FleetSimulation, parts_healthy_jobs_from_two_that_crash_their_processes) {
    for (std::uint32_t seed = 1; seed <= 10; ++seed) {
        FleetLoad load{
            .processes = 1 + seed % 3,
            .queues = 1 + seed % 2,
            .jobs_per_second = seed > 5 ? 0 : 20.0,
            .culprits = 2,
            .warm_up = 0s,
            .measured = 45s,
            .seed = seed};
        EXPECT_LE(simulate_fleet(load).highest_attempt, 6) << seed;
        load.long_job_every = 5;
        load.crash_time = 2s;
        EXPECT_LE(simulate_fleet(load).highest_attempt, 10) << seed;
    }
}

TEST(FleetSimulation, costs_little_more_under_limits_that_are_far_away) {
    for (const double jobs_per_second : {0, 200}) {
        FleetLoad load{.jobs_per_second = jobs_per_second, .commit_time = 5ms, .measured = 5s};
        const auto plain = simulate_fleet(load);
        for (const Limit& limit :
             {Limit{"0", false, 1'000}, Limit{"0", false, {}, Rate{100'000}}}) {
            SCOPED_TRACE(testing::Message() << jobs_per_second << (limit.rate ? ", rate" : ""));
            load.limits = {limit};
            const auto limited = simulate_fleet(load);
            EXPECT_GE(
                limited.jobs_per_second,
                (jobs_per_second > 0 ? 0.9 : 0.95) * plain.jobs_per_second);
            // Under a limit, the acks and the claims do not share a transaction.
            EXPECT_LE(limited.round_trips_per_job, jobs_per_second > 0 ? 1.25 : 0.46);
        }
    }
}

// Expects a steady fleet to start nearly `per_second` jobs, and returns its round trips per job.
double cost_at_limit(FleetLoad load, double per_second) {
    load.warm_up = 2s;
    load.measured = 5s;
    const auto figures = simulate_fleet(load);
    EXPECT_GE(figures.jobs_per_second, 0.95 * per_second) << load.processes << " processes";
    return figures.round_trips_per_job;
}

TEST(FleetSimulation, uses_a_rate_at_a_cost_that_does_not_grow_with_the_fleet) {
    const Limit limit{.queue = "0", .rate = Rate{200, 1s}};
    for (const std::size_t processes : {8U, 16U}) {
        EXPECT_LE(cost_at_limit({.processes = processes, .limits = {limit}}, 200), 1.5);
        EXPECT_LE(
            cost_at_limit({.processes = processes, .leases = false, .limits = {limit}}, 200), 6);
    }
}

TEST(FleetSimulation, passes_the_slot_of_a_key_on_with_one_claim) {
    EXPECT_LE(cost_at_limit({.limits = {{"0", true, 2}}}, 240), 2.6);
}

TEST(FleetSimulation, uses_a_rate_without_a_burst_also_if_workers_stay_busy) {
    const Limit limit{.queue = "0", .rate = Rate{10, 1s}};
    EXPECT_LE(cost_at_limit({.limits = {limit}}, 10), 12);
    EXPECT_LE(cost_at_limit({.workers = 1, .limits = {limit}, .job_time = 1s}, 10), 12);
}

TEST(FleetSimulation, uses_all_of_a_rate_that_is_high_enough_for_stocks) {
    const Limit limit{.queue = "0", .rate = Rate{1'000, 1s}};
    EXPECT_LE(cost_at_limit({.processes = 4, .limits = {limit}, .job_time = 10ms}, 1'000), 1.5);
}

TEST(FleetSimulation, does_not_delay_traffic_that_uses_most_of_such_a_rate) {
    const Limit limit{.queue = "0", .rate = Rate{1'000, 1s}};
    const auto figures = simulate_fleet(
        {.processes = 4, .limits = {limit}, .jobs_per_second = 700, .job_time = 10ms});
    EXPECT_LE(figures.median_wait, 50);
}

TEST(FleetSimulation, keeps_processes_from_asking_for_the_same_keys) {
    EXPECT_LE(cost_at_limit({.workers = 1, .limits = {{"0", true, 1}}, .keys = 200}, 78), 7);
}

TEST(FleetSimulation, lets_two_services_take_turns_with_a_single_slot) {
    const auto figures = simulate_fleet(
        {.processes = 4, .services = 2, .limits = {{"0", false, 1}}, .job_time = 50ms});
    EXPECT_GE(figures.jobs_per_second, 16);
    for (const std::size_t service : {0U, 1U})
        EXPECT_GE(figures.starts_by_service.at(service), 50U);
}

}} // namespace rowq::test
