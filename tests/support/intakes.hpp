// Lets a test drive an Intake and its RoundRules by hand, without threads, a clock or a database.
#pragma once

#include "core/engine/consume/schedule/round_rules.hpp"

#include <deque>
#include <vector>

namespace rowq::test {

struct DrivenIntake {
    using Intake = detail::consume::Intake;
    using JobList = detail::consume::JobList;
    using Claim = detail::consume::Claim;

    struct Row {
        int attempt = 1;
        bool lease_expired = false;
    };

    // `clock` and `budget` must outlive it.
    DrivenIntake(
        const Intake::Time& clock, detail::consume::WorkerBudget& budget, Intake::Config config,
        const detail::consume::HeldJobs::Config& bounds = {}, int priority = 0, int weight = 1)
        : now(clock),
          intake(
              config, bounds, detail::consume::QueuePacer(std::chrono::seconds(1)), budget,
              budget.join(priority, weight, [] {})) {
        post();
    }

    void post() { intake.budget.post(intake.member_id, intake.demand(rules.prefetch(), now)); }

    [[nodiscard]] bool wants_claim() { return post(), rules.claim_due(now) <= now; }
    [[nodiscard]] bool can_start() { return post(), intake.next_start() <= now; }
    [[nodiscard]] bool waits() { return !wants_claim() && !can_start(); }

    // Throws unless the rules ask for a claim.
    Claim begin_claim() {
        if (!wants_claim()) throw std::logic_error("no claim is due");
        const auto claim = intake.begin_claim(rules.claim_size(now), rules.prefetch(), now);
        return post(), claim;
    }

    void deliver(const Claim& claim, const std::vector<Row>& rows, bool full) {
        detail::consume::Claimed claimed{.full = full};
        for (const auto& row : rows) {
            detail::Content& content = contents.emplace_back();
            content.id = std::ssize(contents);
            content.attempt = row.attempt;
            content.lease_expired = row.lease_expired;
            claimed.jobs.push_back(std::make_shared<Job>(content, max_attempts));
        }
        intake.claim_succeeded(claim, std::move(claimed), now);
        post();
    }

    void deliver(const Claim& claim, std::size_t jobs) {
        deliver(claim, std::vector<Row>(jobs), jobs == claim.limit);
    }

    // A claim that finds all that it asks for.
    std::size_t fill() {
        const auto claim = begin_claim();
        return deliver(claim, claim.limit), claim.limit;
    }

    JobList start() {
        if (!can_start()) throw std::logic_error("no task can start");
        auto task = intake.start_task(now);
        return post(), task;
    }

    // The job's settlement stays pending.
    void end_handler(const JobList& task) {
        intake.job_settling(*task.front(), run_time, now);
        intake.task_finished(task, run_time);
        post();
    }

    void finish(const JobList& task) {
        end_handler(task);
        intake.job_done(*task.front(), detail::consume::Feedback::acked, now);
        post();
    }

    // Runs a backlog until it has prefetched jobs.
    void open_prefetch() {
        while (!intake.pacer.has_backlog() || intake.jobs.ready_tasks() <= intake.config.workers)
            wants_claim() ? void(fill()) : finish(start());
    }

    std::size_t perform_releases() {
        intake.release_overdue(now);
        const auto jobs = intake.jobs.take_releases();
        for (const auto& job : jobs) intake.job_done(*job, detail::consume::Feedback::none, now);
        return post(), jobs.size();
    }

    struct Job final : detail::consume::ScheduledJob {
        using ScheduledJob::ScheduledJob;
        [[nodiscard]] bool lost() const noexcept override { return false; }
    };

    const Intake::Time& now;
    int max_attempts = detail::AttemptLimits::unlimited;
    std::chrono::nanoseconds run_time = std::chrono::microseconds(100);
    std::deque<detail::Content> contents;
    Intake intake;
    detail::consume::RoundRules rules{intake, SIZE_MAX, true};
};

} // namespace rowq::test
