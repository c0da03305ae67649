// Drives an Intake and the rules of both consumers through random schedules against a model of a table and its workers.
#include "core/engine/consume/schedule/round_rules.hpp"
#include "core/engine/consume/schedule/session_rules.hpp"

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
    explicit Simulation(unsigned seed) : random_(seed) {}

    void run() {
        for (std::size_t n = 1 + below(14); n > 0; --n) {
            if (below(4) == 0)
                later([this] { push(); });
            else
                push();
        }
        if (below(6) == 0) later([this] { intake_.stop(); });
        if (below(2) == 0) later([this] { intake_.release_stale(now_); });
        for (Time wake = drive(); !events_.empty() || !finished(); wake = drive()) {
            const bool event_is_next = !events_.empty() && events_.begin()->first <= wake;
            now_ = event_is_next ? events_.begin()->first : wake;
            require(now_ < start_ + 30min, "lost wake-up");
            if (event_is_next) events_.extract(events_.begin()).mapped()();
        }
        require(intake_.is_idle(), "work is left in flight");
        require(!suspect_slot_.is_taken, "a job has kept the suspect slot");
        require(suspect_slot_.exposed == 0, "a suspect stays exposed");
        require(intake_.jobs.count(DeliveryPhase::done) == deliveries_, "a delivery has not ended");
    }

private:
    using Time = runtime::Time;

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
    static bool runs_alone(const ScheduledJob& job) {
        return job.is_suspect() && job.has_few_attempts();
    }
    std::size_t below(std::size_t limit) { return (random_() >> 8U) % limit; }

    // Most steps are fast, and some stall for seconds.
    void later(std::function<void()> event) {
        events_.emplace(
            now_ + 1ms * static_cast<int>(below(below(8) == 0 ? 3'000 : 5)), std::move(event));
    }

    Intake::Config random_config() {
        Intake::Config config{.workers = 1 + below(5), .holds_sessions = below(2) == 0};
        config.single_fifo_group = batch_size_ == 1 && below(8) == 0;
        if (batch_size_ == 1 && below(4) == 0) config.max_in_flight = config.workers + below(4);
        config.drains = below(2) == 0;
        return config;
    }

    [[nodiscard]] bool marks_crashes() const {
        return !config_.holds_sessions && !config_.single_fifo_group;
    }

    void push() {
        Row& row = rows_.emplace_back();
        if (below(6) == 0) row.attempt = 2;
        row.lease_expired = marks_crashes() && row.attempt > 1 && below(2) == 0;
        intake_.pacer.wake();
    }

    [[nodiscard]] bool finished() const {
        return intake_.is_stopping() || std::ranges::all_of(rows_, &Row::deleted);
    }

    // Polls, and lets free workers act until none can. Returns when to call it again.
    Time drive() {
        const auto next_poll = [&] {
            const auto poll = intake_.claims() > 0 ? std::nullopt : intake_.pacer.next_poll(now_);
            return poll ? poll->after + poll->wait : Time::max();
        };
        if (next_poll() <= now_) intake_.pacer.claim_by(now_);
        const Time wake = drive_threads();
        return intake_.is_stopping() ? Time::max() : std::min(wake, next_poll());
    }

    Time drive_threads() {
        for (;;) {
            require(++steps_ < 5'000, "busy loop");
            intake_.release_overdue(now_);
            for (const auto& job : intake_.jobs.take_releases()) release(job);
            budget_.post(intake_.member_id, intake_.demand(rules_.prefetch(), now_));
            const Time claim_due = config_.holds_sessions ? SessionRules(intake_).claim_due(now_)
                                                          : rules_.claim_due(now_);
            if (intake_.next_start() <= now_) {
                start(intake_.start_task(now_));
            } else if (claim_due <= now_) {
                const std::size_t tasks = config_.holds_sessions ? 1 : rules_.claim_size(now_);
                send_claim(intake_.begin_claim(tasks, rules_.prefetch(), now_), {});
            } else {
                return std::min(intake_.next_start(), claim_due);
            }
        }
    }

    // task: the jobs whose settlement a chained claim follows.
    void send_claim(const Claim& claim, const JobList& task) {
        require(claim.limit > 0, "an empty claim");
        later([=, this] {
            const bool fails = below(12) == 0;
            const auto result = fails ? Claimed{} : take_rows(claim);
            later([=, this] {
                if (claim.follows_settlement) intake_.task_finished(task, 1ms);
                budget_.post(intake_.member_id, intake_.demand(rules_.prefetch(), now_));
                if (fails)
                    intake_.claim_failed(claim, ClaimFailure::error, now_);
                else
                    intake_.claim_succeeded(claim, result, now_);
            });
        });
    }

    Claimed take_rows(const Claim& claim) {
        if (below(20) == 0) return {.rescan_at = now_ + 100ms}; // all jobs lie before the cursor
        Claimed result;
        for (std::size_t i = 0; i < rows_.size() && !result.full; ++i) {
            Row& row = rows_[i];
            if (row.claimed || row.deleted) continue;
            auto content = std::make_unique<Content>();
            content->id = static_cast<std::int64_t>(i);
            content->attempt = row.attempt;
            content->lease_expired = row.lease_expired;
            auto job = std::make_shared<SimulatedJob>(std::move(content), i, max_attempts_);
            if (job->is_suspect() && job->attempt() > claim.suspects_above) continue;
            row.claimed = true;
            result.jobs.push_back(std::move(job));
            result.full = result.jobs.size() == claim.limit;
            ++deliveries_;
        }
        return result;
    }

    void start(const JobList& task) {
        require(task.size() <= batch_size_, "a batch is too large");
        for (const auto& job : task) {
            Row& row = rows_[simulated(job).row];
            require(!std::exchange(row.running, true), "a job runs twice at once");
            if (runs_alone(*job)) require(++running_suspects_ == 1, "two suspects run at once");
            check_order(simulated(job).row, task);
        }
        running_ += task.size();
        require(
            running_ <= batch_size_ * config_.max_in_flight.value_or(config_.workers),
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
        intake_.pacer.wake();
    }

    void handler_returned(const JobList& task, bool succeeded) {
        const auto free_worker = [=, this] { intake_.task_finished(task, 1ms); };
        const auto commit = [=, this] {
            for (const auto& job : task) end_delivery(job, succeeded);
        };
        if (batch_size_ == 1 && below(8) == 0) { // the handler keeps its delivery
            free_worker();
            return later([=, this] {
                begin_settling(task, succeeded);
                later(commit);
            });
        }
        begin_settling(task, succeeded);
        if (!config_.holds_sessions) {
            free_worker();
            return later(commit);
        }
        std::optional<Claim> chained;
        if (SessionRules(intake_).claims_with_settlement(now_))
            chained = intake_.begin_claim_with_settlement();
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
            if (runs_alone(*job)) --running_suspects_;
            intake_.job_settling(*job, 1ms, now_);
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
        intake_.job_done(*job, deletes ? Feedback::acked : trouble, now_);
        if (!deletes) intake_.pacer.wake();
    }

    std::minstd_rand random_;
    const int max_attempts_ =
        below(2) == 0 ? AttemptLimits::unlimited : static_cast<int>(1 + below(4));
    SuspectSlot suspect_slot_;
    const std::size_t batch_size_ = below(4) == 0 ? 2 + below(4) : 1;
    const Intake::Config config_ = random_config();
    const Time start_{1h};
    Time now_ = start_;
    WorkerBudget budget_{config_.workers};
    Intake intake_{
        config_,
        {.batch_size = batch_size_,
         .has_spare_attempts = max_attempts_ > 1,
         .suspect_slot = &suspect_slot_},
        QueuePacer(1h),
        budget_,
        budget_.join(0, 1, [] {})};
    const RoundRules rules_{intake_, config_.holds_sessions ? 0U : 100U, true};
    std::multimap<Time, std::function<void()>> events_;
    std::vector<Row> rows_;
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

TEST(IntakeSimulation, keeps_its_invariants_in_5000_schedules) { simulate(5'000); }

TEST(IntakeSimulation, keeps_its_invariants_in_100000_schedules) { simulate(100'000); }

}} // namespace rowq::detail::consume
