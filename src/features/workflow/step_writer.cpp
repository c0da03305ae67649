#include "features/workflow/step_writer.hpp"

#include "core/foundation/runtime/deadline.hpp"
#include "features/workflow/sql/steps.hpp"
#include "features/workflow/sql/workflow_queries.hpp"

#include <algorithm>

namespace rowq::detail::workflow {

namespace {

constexpr std::size_t max_step_writes =
    4; // below this, sharing would save little and add a round trip of delay
constexpr std::size_t max_shared_value_bytes = 16'384;
// Writes that take longer than this are waiting for locks, and must not hold up other jobs.
constexpr std::chrono::milliseconds max_time_in_queue{200};

} // namespace

// SQLite's writer already shares its commits.
bool StepWriter::store_if_job_may_go_on(const Request& request) {
    if (!request.may_share || request.step.value.value().size() > max_shared_value_bytes ||
        store_->statements().table().dialect.capabilities().single_writer)
        return write_alone(request);
    Queued own{request};
    std::unique_lock lock(mutex_);
    queue_.push_back(&own);
    runtime::Deadline::after(max_time_in_queue).wait(own.changed, lock, [&] {
        return own.is_taken || writes_ < max_step_writes;
    });
    if (own.is_taken) {
        own.changed.wait(lock, [&] { return own.result.has_value(); });
        return own.result.value();
    }
    const auto steps = std::exchange(queue_, {});
    for (auto* one : steps) one->is_taken = true;
    ++writes_;
    lock.unlock();

    std::set<Id> going_on;
    const std::shared_ptr<void> at_end(nullptr, [&](void*) { end_write(steps, going_on); });
    if (steps.size() == 1) return write_alone(request);
    going_on = write_together(steps);
    return going_on.contains(request.job);
}

void StepWriter::end_write(const std::vector<Queued*>& steps, const std::set<Id>& going_on) {
    const std::lock_guard lock(mutex_);
    --writes_;
    for (auto* one : steps) {
        one->result = going_on.contains(one->request.job);
        one->changed.notify_one();
    }
    if (!queue_.empty()) queue_.front()->changed.notify_one();
}

bool StepWriter::write_alone(const Request& request) const {
    const auto insert = sql::add_step_if_job_may_go_on(
        store_->statements(), request.step, request.job, request.attempt,
        request.reads_cancel_requests);
    return store_->write({store_->bound(insert)}).front().affected > 0;
}

// Returns the jobs that may go on. After any conflict or error it returns none, and each caller finds out for itself.
std::set<Id> StepWriter::write_together(const std::vector<Queued*>& steps) const try {
    const auto& sql = store_->statements();
    Effects calls;
    std::vector<Id> jobs;
    for (const auto* one : steps) {
        calls.push_back(Store::insert(sql.add_promises, one->request.step));
        jobs.push_back(one->request.job);
    }
    const auto select_attempts = sql::select_running_attempts(sql, jobs);
    const bool reads_requests = std::ranges::any_of(
        steps, [](const Queued* one) { return one->request.reads_cancel_requests; });
    calls.push_back(store_->bound(select_attempts));
    if (reads_requests) calls.push_back(store_->bound(sql::select_jobs_to_cancel(sql)));
    const auto results = store_->write_briefly(calls);
    const auto inserts = results.size() - (reads_requests ? 2 : 1);
    std::int64_t inserted = 0;
    for (std::size_t i = 0; i < inserts; ++i) inserted += results[i].affected;
    if (inserted != std::ssize(steps)) return {};

    std::map<std::optional<Id>, std::optional<std::int64_t>> attempts;
    for (std::size_t i = 0; i < results[inserts].rows(); ++i)
        attempts[query::decode_id(select_attempts, results[inserts].at(i, 0))] =
            as_integer(results[inserts].at(i, 1));
    std::set<Id> going_on(jobs.begin(), jobs.end());
    for (const auto* one : steps) {
        if (attempts[one->request.job].value_or(INT64_MAX) > one->request.attempt)
            going_on.erase(one->request.job);
    }
    for (std::size_t i = 0; reads_requests && i < results.back().rows(); ++i)
        going_on.erase(store_->id_of(as_text(results.back().at(i, 0)).value_or("")));
    return going_on;
} catch (const Error&) {
    return {};
}

} // namespace rowq::detail::workflow
