// All deliveries of a subscription between claim and settlement, with their states.
#pragma once

#include "core/engine/consume/schedule/scheduled_job.hpp"
#include "core/foundation/runtime/timeline.hpp"

#include <array>
#include <cstddef>
#include <deque>
#include <memory_resource>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

namespace rowq::detail::consume {

// Performs every state transition and ensures that a job does not start before its previous
// delivery is done. A task is the unit given to a worker: one job, or one batch.
//
// Does no I/O. Not thread safe.
class JobIndex {
public:
    using Time = runtime::Time;

    // Pass each claimed job to add(), add_batch() or add_for_release(), in claim order.
    // A job that has not started at `start_by` is stale.
    void add(JobPtr job, Time now, Time start_by = Time::max());
    void add_batch(JobList jobs, Time now);
    void add_for_release(JobPtr job);

    // These two require a ready task.
    [[nodiscard]] const JobList& next_task() const noexcept { return ready_.front().jobs; }
    [[nodiscard]] JobList start_task();
    void defer_if_running(ScheduledJob& job) noexcept;
    void begin_settling(ScheduledJob& job) noexcept { set_state(job, DeliveryPhase::settling); }
    // Removes a settled or released job, which the caller must keep alive.
    void finish(ScheduledJob& job, Time now);

    // Marks all jobs that have not started for release; take_releases() then returns them.
    void release_waiting();
    // Likewise for the ready tasks behind the first `count`.
    void release_ready_beyond(std::size_t count);
    // Marks unstarted jobs for release if their claim is lost, they became ready before `cutoff`,
    // or their time to start has passed.
    void release_stale(Time cutoff, Time now);
    [[nodiscard]] bool next_is_overdue(Time now) const noexcept {
        return !ready_.empty() && ready_.front().jobs[0]->start_by_ < now;
    }
    [[nodiscard]] bool has_releases() const noexcept { return !releases_.empty(); }
    [[nodiscard]] JobList take_releases() { return std::exchange(releases_, {}); }

    [[nodiscard]] bool empty() const noexcept { return by_id_.empty(); }
    [[nodiscard]] std::size_t size() const noexcept { return by_id_.size(); }
    [[nodiscard]] std::set<Id> ids() const;
    [[nodiscard]] std::size_t count(DeliveryPhase state) const noexcept {
        return counts_[static_cast<std::size_t>(state)];
    }
    [[nodiscard]] std::size_t ready_tasks() const noexcept { return ready_.size(); }
    [[nodiscard]] Time ready_since() const noexcept {
        return ready_.empty() ? Time::max() : ready_.front().ready_since;
    }

    // Counts jobs whose handler is running, or has returned and kept the delivery to settle later.
    [[nodiscard]] std::size_t started_count() const noexcept {
        return count(DeliveryPhase::running) + count(DeliveryPhase::deferred);
    }
    [[nodiscard]] JobList started() const;
    [[nodiscard]] JobPtr find_started(const Id& id) const; // null if there is none

private:
    struct Task {
        JobList jobs;
        Time ready_since;
    };

    void insert(const JobPtr& job);
    void set_state(ScheduledJob& job, DeliveryPhase state) noexcept;
    void enqueue(JobList jobs, Time now);
    void release(JobPtr job);
    template <class Predicate>
    void release_tasks(std::deque<Task>& tasks, Predicate should_release);
    [[nodiscard]] bool has_earlier_delivery(const ScheduledJob& job) const;

    std::pmr::unsynchronized_pool_resource nodes_; // avoids one allocation per job
    std::pmr::unordered_multimap<Id, JobPtr> by_id_{&nodes_};
    std::array<std::size_t, 6> counts_{}; // indexed by DeliveryPhase
    std::uint64_t last_sequence_ = 0;
    std::deque<Task> ready_;        // in claim order
    std::deque<Task> redeliveries_; // blocked by an earlier delivery of one of their jobs
    JobList releases_;
};

} // namespace rowq::detail::consume
