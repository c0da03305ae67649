// Drives the real Scheduler through random schedules against a model of a table and its workers.
#include "core/engine/consume/scheduler.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <map>
#include <stdexcept>
#include <vector>

namespace rowq::detail::consume { namespace {

using namespace std::chrono_literals;

class SimulatedJob final : public ScheduledJob {
public:
    SimulatedJob(std::unique_ptr<Content> content, std::size_t row_index, int max_attempts)
        : ScheduledJob(*content, max_attempts), row(row_index), content_(std::move(content)) {}
    [[nodiscard]] bool lost() const noexcept override { return is_lost; }

    std::size_t row;
    bool is_lost = false;

private:
    std::unique_ptr<Content> content_;
};

// Throws std::logic_error if an invariant is broken. The poll interval is an hour and every change
// to the table comes with a wake-up, so a lost wake-up shows as a simulation that takes too long.
class Simulation {
public:
    explicit Simulation(unsigned seed) : random_(seed), config_(random_config()) {}

    void run() {
        for (std::size_t n = 1 + below(14); n > 0; --n) {
            if (below(4) == 0)
                later([this] { push(); });
            else
                push();
        }
        if (below(6) == 0) later([this] { scheduler_.stop(); });
        if (below(2) == 0) later([this] { scheduler_.release_stale(now_); });
        for (Time wake = drive(); !events_.empty() || !finished(); wake = drive()) {
            const bool event_is_next = !events_.empty() && events_.begin()->first <= wake;
            now_ = event_is_next ? events_.begin()->first : wake;
            require(now_ < start_ + 30min, "lost wake-up");
            if (event_is_next) events_.extract(events_.begin()).mapped()();
        }
        require(scheduler_.idle(), "work is left in flight");
        require(suspect_slot_.is_free(), "a job has kept the suspect slot");
        require(
            scheduler_.jobs().count(DeliveryPhase::done) == deliveries_,
            "a delivery has not ended");
    }

private:
    using Time = Scheduler::Time;
    using Feedback = Scheduler::Feedback;

    struct Row {
        int attempt = 1;
        bool lease_expired = false;
        bool claimed = false;
        bool running = false;
        bool succeeded = false; // the handler has returned an ack
        bool deleted = false;
    };

    static void require(bool condition, const char* problem) {
        if (!condition) throw std::logic_error(problem);
    }
    static SimulatedJob& simulated(const JobPtr& job) { return static_cast<SimulatedJob&>(*job); }
    std::size_t below(std::size_t limit) { return (random_() >> 8U) % limit; }

    // Most steps are fast, and some stall for seconds.
    void later(std::function<void()> event) {
        events_.emplace(
            now_ + 1ms * static_cast<int>(below(below(8) == 0 ? 3'000 : 5)), std::move(event));
    }

    SchedulerConfig random_config() {
        SchedulerConfig config{.workers = 1 + below(5), .poll_interval = 1h};
        const bool leases = below(2) == 0;
        config.max_prefetch = leases ? 100 : 0;
        config.max_concurrent_claims = leases ? 1 : config.workers;
        config.single_fifo_group = below(8) == 0;
        if (!config.single_fifo_group && below(4) == 0)
            config.batch_size = 2 + below(4);
        else if (below(4) == 0)
            config.max_in_flight = config.workers + below(4);
        config.drains = below(2) == 0;
        config.has_spare_attempts = max_attempts_ > 1;
        config.suspect_slot = &suspect_slot_;
        return config;
    }

    [[nodiscard]] bool marks_crashes() const {
        return config_.max_prefetch > 0 && !config_.single_fifo_group;
    }

    void push() {
        Row& row = rows_.emplace_back();
        if (below(6) == 0) row.attempt = 2;
        row.lease_expired = marks_crashes() && row.attempt > 1 && below(2) == 0;
        scheduler_.wake();
    }

    [[nodiscard]] bool finished() const {
        return scheduler_.stopping() || std::ranges::all_of(rows_, &Row::deleted);
    }

    // Polls, and lets free workers act until none can. Returns when to call it again.
    Time drive() {
        const auto poll = scheduler_.pacer().next_poll();
        if (poll && poll->due <= now_) scheduler_.pacer().claim_now();
        const Time wake = drive_workers();
        const auto next_poll = scheduler_.pacer().next_poll();
        return next_poll ? std::min(wake, next_poll->due) : wake;
    }

    Time drive_workers() {
        for (const auto& job : scheduler_.take_releases()) release(job);
        while (free_workers_ > 0 && !scheduler_.stopping()) {
            require(++steps_ < 5'000, "busy loop");
            const Time announced = scheduler_.next_action_time(now_);
            auto action = scheduler_.next(now_);
            if (const auto* wait = std::get_if<Scheduler::Wait>(&action)) {
                require(
                    wait->until > now_,
                    "a worker spins: it is to wait until a time that has passed");
                require(wait->until == announced, "next() and next_action_time() disagree");
                return wait->until;
            }
            require(announced <= now_, "an idle worker would not have been woken");
            --free_workers_;
            if (const auto* claim = std::get_if<Scheduler::Claim>(&action))
                send_claim(*claim, {});
            else
                start(std::get<Scheduler::Run>(action).jobs);
        }
        return Time::max();
    }

    // task: the jobs whose settlement a chained claim follows.
    void send_claim(const Scheduler::Claim& claim, const JobList& task) {
        require(claim.limit > 0, "an empty claim");
        later([=, this] {
            const bool fails = below(12) == 0;
            const auto result = fails ? Scheduler::ClaimResult{} : take_rows(claim);
            later([=, this] {
                ++free_workers_;
                if (claim.chained) scheduler_.task_finished(task, 1ms);
                if (fails)
                    scheduler_.claim_failed(claim, Scheduler::ClaimFailure::error, now_);
                else
                    scheduler_.claim_succeeded(claim, result, now_);
            });
        });
    }

    Scheduler::ClaimResult take_rows(const Scheduler::Claim& claim) {
        if (below(20) == 0) return {.rescan_at = now_ + 100ms}; // all jobs lie before the cursor
        Scheduler::ClaimResult result;
        for (std::size_t i = 0; i < rows_.size() && !result.full; ++i) {
            Row& row = rows_[i];
            if (row.claimed || row.deleted) continue;
            auto content = std::make_unique<Content>();
            content->id = static_cast<std::int64_t>(i);
            content->attempt = row.attempt;
            content->lease_expired = row.lease_expired;
            auto job = std::make_shared<SimulatedJob>(std::move(content), i, max_attempts_);
            if (claim.skips_suspects && job->is_suspect()) continue;
            row.claimed = true;
            result.jobs.push_back(std::move(job));
            result.full = result.jobs.size() == claim.limit;
            ++deliveries_;
        }
        return result;
    }

    void start(const JobList& task) {
        require(task.size() <= config_.batch_size, "a batch is too large");
        for (const auto& job : task) {
            Row& row = rows_[simulated(job).row];
            require(!std::exchange(row.running, true), "a job runs twice at once");
            if (job->is_suspect()) require(++running_suspects_ == 1, "two suspects run at once");
            check_order(simulated(job).row, task);
        }
        running_ += task.size();
        require(
            running_ <= config_.batch_size * config_.max_in_flight.value_or(config_.workers),
            "too many jobs run");
        const bool succeeds = below(5) != 0;
        if (!succeeds && below(2) == 0) lose(simulated(task.front()));
        later([=, this] { handler_returned(task, succeeds); });
    }

    void check_order(std::size_t index, const JobList& task) const {
        if (!config_.single_fifo_group) return;
        for (std::size_t i = 0; i < index; ++i) {
            const bool in_task =
                std::ranges::any_of(task, [&](const auto& job) { return simulated(job).row == i; });
            require(rows_[i].succeeded || in_task, "a job overtook another of its FIFO group");
        }
    }

    void lose(SimulatedJob& job) {
        job.is_lost = true;
        rows_[job.row].claimed = false;
        scheduler_.wake();
    }

    void handler_returned(const JobList& task, bool succeeded) {
        const auto free_worker = [=, this] {
            ++free_workers_;
            scheduler_.task_finished(task, 1ms);
        };
        const auto commit = [=, this] {
            for (const auto& job : task) end_delivery(job, succeeded);
        };
        if (config_.batch_size == 1 && below(8) == 0) { // the handler keeps its delivery
            free_worker();
            return later([=, this] {
                begin_settling(task, succeeded);
                later(commit);
            });
        }
        begin_settling(task, succeeded);
        if (config_.max_prefetch > 0) {
            free_worker();
            return later(commit);
        }
        const auto chained = scheduler_.chain_claim(now_);
        later([=, this] {
            commit();
            if (chained)
                send_claim(*chained, task);
            else
                free_worker();
        });
    }

    void begin_settling(const JobList& task, bool succeeded) {
        for (const auto& job : task) {
            Row& row = rows_[simulated(job).row];
            row.running = false;
            row.succeeded = succeeded;
            row.lease_expired = marks_crashes() && job->lost();
            ++row.attempt;
            --running_;
            if (job->is_suspect()) --running_suspects_;
            scheduler_.job_settling(*job, now_);
        }
    }

    void release(const JobPtr& job) {
        later([=, this] { end_delivery(job, false); });
    }

    void end_delivery(const JobPtr& job, bool deletes) {
        require(job->state() == DeliveryPhase::settling, "a delivery ends twice");
        Row& row = rows_[simulated(job).row];
        if (!job->lost()) row.claimed = false;
        row.deleted |= deletes;
        const auto trouble = below(10) == 0 ? Feedback::failure : Feedback::none;
        scheduler_.job_done(*job, deletes ? Feedback::acked : trouble, now_);
        if (!deletes) scheduler_.wake();
    }

    std::minstd_rand random_;
    const int max_attempts_ =
        below(2) == 0 ? AttemptLimits::unlimited : static_cast<int>(1 + below(4));
    SuspectSlot suspect_slot_;
    SchedulerConfig config_;
    const Time start_{1h};
    Time now_ = start_;
    Scheduler scheduler_{config_};
    std::multimap<Time, std::function<void()>> events_;
    std::vector<Row> rows_;
    std::size_t free_workers_ = config_.workers;
    std::size_t running_ = 0;
    std::size_t running_suspects_ = 0;
    std::size_t deliveries_ = 0;
    std::size_t steps_ = 0;
};

void simulate(unsigned schedules) {
    std::mt19937 seeds(1); // NOLINT: reproducible
    for (unsigned i = 0; i < schedules; ++i) {
        const auto seed = static_cast<unsigned>(seeds());
        ASSERT_NO_THROW(Simulation(seed).run()) << "seed " << seed;
    }
}

TEST(SchedulerSimulation, keeps_its_invariants_in_5000_schedules) { simulate(5'000); }

TEST(SchedulerSimulation, keeps_its_invariants_in_100000_schedules) { simulate(100'000); }

}} // namespace rowq::detail::consume
