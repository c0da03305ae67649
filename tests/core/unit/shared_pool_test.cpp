// How schedulers behave in a shared pool, without threads or a clock.
#include "core/engine/consume/shared_pool.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <string>

namespace rowq::detail::consume { namespace {

using namespace std::chrono_literals;

class SharedPoolTest : public testing::Test {
protected:
    // `high` may be a FIFO group. Both use leases.
    void start(std::size_t size, PoolShare high_share, PoolShare low_share, bool fifo = false) {
        pool_.emplace(size);
        SchedulerConfig config{
            .workers = size,
            .max_window = 2 * size,
            .max_prefetch = 100,
            .pool_size = size,
            .max_tasks = size};
        pool_->add(low.emplace(config), low_share, [](auto) {});
        config.single_fifo_group = fifo;
        pool_->add(high.emplace(config), high_share, [](auto) {});
        pool_->start();
    }
    void start_by_priority(std::size_t size, bool fifo = false) {
        start(size, {.priority = 0}, {.priority = 1}, fifo);
    }

    void limit_workers(std::size_t usable) { pool_->limit_workers(usable); }

    Scheduler::Action next(Scheduler& scheduler) {
        pool_->rebalance(scheduler, now);
        return scheduler.next(now);
    }
    bool waits(Scheduler& scheduler) {
        return std::holds_alternative<Scheduler::Wait>(next(scheduler));
    }
    Scheduler::Claim claim(Scheduler& scheduler) {
        return std::get<Scheduler::Claim>(next(scheduler));
    }
    JobList run(Scheduler& scheduler) { return std::get<Scheduler::Run>(next(scheduler)).jobs; }
    void deliver(Scheduler& scheduler, const Scheduler::Claim& request, std::size_t jobs) {
        Scheduler::ClaimResult result{.full = jobs == request.limit};
        for (std::size_t i = 0; i < jobs; ++i) {
            Content& row = rows_.emplace_back();
            row.id = static_cast<std::int64_t>(rows_.size());
            result.jobs.push_back(std::make_shared<PooledJob>(row));
        }
        scheduler.claim_succeeded(request, std::move(result), now);
    }
    // The job's settlement stays pending.
    void finish(Scheduler& scheduler, const JobList& task) const {
        scheduler.job_settling(*task.front(), now);
        scheduler.task_finished(task, 1us);
    }

    Scheduler::Time now{1h};
    std::optional<Scheduler> high, low;

private:
    struct PooledJob final : ScheduledJob {
        using ScheduledJob::ScheduledJob;
        [[nodiscard]] bool lost() const noexcept override { return false; }
    };
    std::deque<Content> rows_;
    std::optional<SharedPool> pool_;
};

TEST_F(SharedPoolTest, a_lower_queue_gets_only_what_a_claim_of_the_higher_one_leaves) {
    start_by_priority(3);
    EXPECT_TRUE(waits(*low));
    const auto request = claim(*high);
    EXPECT_EQ(request.limit, 3U);
    EXPECT_TRUE(waits(*low));
    deliver(*high, request, 1);
    EXPECT_EQ(claim(*low).limit, 2U);
}

TEST_F(SharedPoolTest, a_wake_up_or_a_due_poll_takes_the_next_free_worker) {
    for (const bool notified : {true, false}) {
        start_by_priority(1);
        deliver(*high, claim(*high), 0);
        deliver(*low, claim(*low), 1);
        const auto task = run(*low);
        notified ? high->wake() : high->pacer().claim_now();
        EXPECT_TRUE(waits(*high));
        finish(*low, task);
        EXPECT_TRUE(waits(*low));
        EXPECT_EQ(claim(*high).limit, 1U);
    }
}

TEST_F(SharedPoolTest, a_claim_that_hangs_gives_its_workers_up_and_its_jobs_wait) {
    start_by_priority(1);
    const auto hanging = claim(*high);
    now += 3s;
    deliver(*low, claim(*low), 1);
    const auto task = run(*low);
    deliver(*high, hanging, 1);
    EXPECT_TRUE(waits(*high));
    finish(*low, task);
    EXPECT_TRUE(waits(*low));
    EXPECT_EQ(run(*high).size(), 1U);
}

TEST_F(SharedPoolTest, a_failing_queue_retries_with_one_worker) {
    start_by_priority(4);
    high->claim_failed(claim(*high), Scheduler::ClaimFailure::error, now);
    now += PollPacer::first_backoff;
    high->poll_found_jobs();
    EXPECT_EQ(claim(*high).limit, 1U);
    EXPECT_EQ(claim(*low).limit, 3U);
}

TEST_F(SharedPoolTest, a_fifo_group_keeps_one_worker_while_its_job_settles_but_not_for_long) {
    start_by_priority(2, true);
    deliver(*high, claim(*high), 1);
    finish(*high, run(*high));
    const auto request = claim(*low);
    EXPECT_EQ(request.limit, 1U);
    deliver(*low, request, 1);
    static_cast<void>(run(*low));
    EXPECT_TRUE(waits(*low));
    now += 3s;
    EXPECT_EQ(claim(*low).limit, 1U);
}

TEST_F(SharedPoolTest, backlogged_queues_run_in_proportion_to_their_weights_without_prefetching) {
    start(1, {.weight = 3}, {.weight = 1});
    std::string turns;
    for (int attempt = 0; attempt < 100 && turns.size() < 8; ++attempt) {
        Scheduler& one = attempt % 2 == 0 ? *high : *low;
        const auto action = next(one);
        const auto* request = std::get_if<Scheduler::Claim>(&action);
        if (request == nullptr) continue;
        deliver(one, *request, request->limit);
        finish(one, run(one));
        EXPECT_EQ(one.jobs().ready_tasks(), 0U);
        turns += &one == &*high ? 'h' : 'l';
    }
    EXPECT_EQ(turns, "hlhhhlhh");
}

TEST_F(SharedPoolTest, a_prefetched_job_leaves_the_next_free_worker_to_a_more_urgent_queue) {
    start_by_priority(1);
    deliver(*high, claim(*high), 0);
    JobList task;
    for (int round = 0; task.empty() || low->jobs().ready_tasks() == 0; ++round) {
        ASSERT_LT(round, 100);
        if (!task.empty()) finish(*low, task);
        const auto request = claim(*low);
        deliver(*low, request, request.limit);
        task = run(*low);
    }
    high->wake();
    finish(*low, task);
    EXPECT_TRUE(waits(*low));
    deliver(*high, claim(*high), 1);
    EXPECT_TRUE(waits(*low));
    EXPECT_EQ(run(*high).size(), 1U);
}

TEST_F(SharedPoolTest, gives_its_only_usable_worker_to_the_most_urgent_queue) {
    start_by_priority(4);
    limit_workers(1);
    EXPECT_TRUE(waits(*low));
    const auto request = claim(*high);
    EXPECT_EQ(request.limit, 1U);
    deliver(*high, request, 1);
    const auto task = run(*high);
    EXPECT_TRUE(waits(*high));
    EXPECT_TRUE(waits(*low));
    finish(*high, task);
    EXPECT_TRUE(waits(*low));
    EXPECT_EQ(claim(*high).limit, 1U);
}

TEST_F(SharedPoolTest, releases_the_jobs_whose_workers_have_gone_during_their_claim) {
    start_by_priority(4);
    const auto request = claim(*high);
    limit_workers(1);
    deliver(*high, request, 4);
    EXPECT_EQ(std::get<Scheduler::Release>(next(*high)).jobs.size(), 3U);
    EXPECT_EQ(run(*high).front()->id(), Id(1));
}

}} // namespace rowq::detail::consume
