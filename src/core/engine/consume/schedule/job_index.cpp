#include "core/engine/consume/schedule/job_index.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace rowq::detail::consume {

namespace {

bool is_started(const ScheduledJob& job) {
    return job.state() == DeliveryPhase::running || job.state() == DeliveryPhase::deferred;
}

JobList only(JobPtr job) {
    JobList jobs;
    jobs.push_back(std::move(job));
    return jobs;
}

} // namespace

void JobIndex::insert(const JobPtr& job) {
    by_id_.emplace(job->id(), job);
    job->sequence_ = ++last_sequence_;
    ++counts_[static_cast<std::size_t>(job->state_)];
}

void JobIndex::set_state(ScheduledJob& job, DeliveryPhase state) noexcept {
    assert(state > job.state_);
    --counts_[static_cast<std::size_t>(job.state_)];
    ++counts_[static_cast<std::size_t>(state)];
    job.state_ = state;
}

void JobIndex::add(JobPtr job, Time now, Time start_by) {
    job->start_by_ = start_by;
    insert(job);
    enqueue(only(std::move(job)), now);
}

void JobIndex::add_batch(JobList jobs, Time now) {
    if (jobs.empty()) return;
    for (const auto& job : jobs) insert(job);
    enqueue(std::move(jobs), now);
}

void JobIndex::add_for_release(JobPtr job) {
    insert(job);
    release(std::move(job));
}

bool JobIndex::has_earlier_delivery(const ScheduledJob& job) const {
    const auto [first, last] = by_id_.equal_range(job.id());
    return std::any_of(
        first, last, [&](const auto& other) { return other.second->sequence_ < job.sequence_; });
}

void JobIndex::enqueue(JobList jobs, Time now) {
    if (std::ranges::any_of(jobs, [&](const auto& job) { return has_earlier_delivery(*job); }))
        return redeliveries_.push_back({std::move(jobs), now});
    for (const auto& job : jobs) set_state(*job, DeliveryPhase::ready);
    const auto sequence_of = [](const Task& task) { return task.jobs.front()->sequence_; };
    const auto sequence = jobs.front()->sequence_;
    if (ready_.empty() || sequence_of(ready_.back()) < sequence)
        return ready_.push_back({std::move(jobs), now});
    const auto place = std::ranges::upper_bound(ready_, sequence, {}, sequence_of);
    ready_.insert(place, {std::move(jobs), now});
}

JobList JobIndex::start_task() {
    auto jobs = std::move(ready_.front().jobs);
    ready_.pop_front();
    for (const auto& job : jobs) set_state(*job, DeliveryPhase::running);
    return jobs;
}

void JobIndex::defer_if_running(ScheduledJob& job) noexcept {
    if (job.state_ == DeliveryPhase::running) set_state(job, DeliveryPhase::deferred);
}

void JobIndex::finish(ScheduledJob& job, Time now) {
    set_state(job, DeliveryPhase::done);
    const auto [first, last] = by_id_.equal_range(job.id());
    const bool redelivered = std::next(first) != last;
    by_id_.erase(
        std::find_if(first, last, [&](const auto& entry) { return entry.second.get() == &job; }));
    if (redelivered) {
        for (auto& task : std::exchange(redeliveries_, {})) enqueue(std::move(task.jobs), now);
    }
}

void JobIndex::release(JobPtr job) {
    begin_settling(*job);
    releases_.push_back(std::move(job));
}

template <class Predicate>
void JobIndex::release_tasks(std::deque<Task>& tasks, Predicate should_release) {
    std::erase_if(tasks, [&](const Task& task) {
        if (!should_release(task)) return false;
        for (const auto& job : task.jobs) release(job);
        return true;
    });
}

void JobIndex::release_waiting() {
    for (auto* tasks : {&ready_, &redeliveries_})
        release_tasks(*tasks, [](const Task&) { return true; });
}

void JobIndex::release_ready_beyond(std::size_t count) {
    for (; ready_.size() > count; ready_.pop_back()) {
        for (const auto& job : ready_.back().jobs) release(job);
    }
}

void JobIndex::release_stale(Time cutoff, Time now) {
    const auto lost = [](const Task& task) { return task.jobs.front()->lost(); };
    release_tasks(ready_, [&](const Task& task) {
        return task.ready_since < cutoff || task.jobs.front()->start_by_ < now || lost(task);
    });
    release_tasks(redeliveries_, lost);
}

std::set<Id> JobIndex::ids() const {
    std::set<Id> all;
    for (const auto& [id, job] : by_id_) all.insert(id);
    return all;
}

JobList JobIndex::started() const {
    JobList jobs;
    for (const auto& [id, job] : by_id_) {
        if (is_started(*job)) jobs.push_back(job);
    }
    return jobs;
}

JobPtr JobIndex::find_started(const Id& id) const {
    const auto [first, last] = by_id_.equal_range(id);
    const auto found =
        std::find_if(first, last, [](const auto& entry) { return is_started(*entry.second); });
    return found == last ? nullptr : found->second;
}

} // namespace rowq::detail::consume
