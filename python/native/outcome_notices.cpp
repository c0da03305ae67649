#include "outcome_notices.hpp"

#include <rowq/json.hpp>

namespace rowq::python {

namespace {

// Returns nothing if the event does not end a run, and "" if no hook can be about it.
std::optional<std::string_view> outcome_of(const Event& event) {
    using enum Event::Type;
    if (event.type == lost || event.type == released) return "";
    if (event.type != settled) return std::nullopt;
    switch (event.outcome.value_or(drop()).type()) {
    case Outcome::Type::ack: return "succeeded";
    case Outcome::Type::retry:
    case Outcome::Type::retry_after: return "failed";
    case Outcome::Type::dead_letter: return "dead";
    default: return "";
    }
}

} // namespace

std::string OutcomeNotices::Notice::json() const {
    nlohmann::json all{{"attempt", attempt}, {"kind", kind},   {"queue", queue},
                       {"payload", payload}, {"error", error}, {"outcome", outcome}};
    all["id"] = id;
    return all.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

void OutcomeNotices::watch(
    const std::string& kind, const std::string& task, const std::vector<std::string>& outcomes) {
    watched_[kind] = {task, outcomes};
}

void OutcomeNotices::note_start(const Delivery& job, const std::string& payload) {
    if (!watched_.contains(job.kind())) return;
    const std::lock_guard lock(mutex_);
    unsettled_[{job.id(), job.attempt()}] = {.payload = payload};
}

void OutcomeNotices::note_abandoned(const Id& job, int attempt) {
    const std::lock_guard lock(mutex_);
    if (unsettled_.erase({job, attempt}) > 0) add({job, attempt});
}

void OutcomeNotices::on(const Event& event) noexcept {
    next_->on(event);
    if (event.job_id == nullptr) return;
    const auto watched = watched_.find(event.job_kind);
    const auto outcome = outcome_of(event);
    if (watched == watched_.end() || (!outcome && event.type != Event::Type::failed)) return;
    const std::lock_guard lock(mutex_);
    const auto run = unsettled_.try_emplace({*event.job_id, event.attempt}).first;
    if (!outcome) {
        run->second.error = event.text;
        return;
    }
    auto notice = std::move(unsettled_.extract(run).mapped());
    if (std::ranges::count(watched->second.outcomes, *outcome) > 0)
        notice.outcome = *outcome;
    else if (outcome == "succeeded")
        return;
    notice.id = *event.job_id;
    notice.attempt = event.attempt;
    notice.kind = watched->second.task;
    notice.queue = event.subscription;
    add(std::move(notice));
}

void OutcomeNotices::add(Notice notice) {
    queue_.push_back(std::move(notice));
    pending_ = queue_.size();
    changed_.notify_all();
}

std::optional<std::string> OutcomeNotices::next() {
    std::unique_lock lock(mutex_);
    if (std::exchange(first_is_taken_, false)) queue_.pop_front();
    pending_ = queue_.size();
    changed_.notify_all();
    changed_.wait(lock, [&] { return is_closed_ || !queue_.empty(); });
    if (is_closed_) return std::nullopt;
    first_is_taken_ = true;
    return queue_.front().json();
}

bool OutcomeNotices::wait_until_delivered(std::chrono::milliseconds limit) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, limit, [&] { return is_closed_ || queue_.empty(); });
}

std::vector<NewJob<std::string>> OutcomeNotices::close() {
    const std::lock_guard lock(mutex_);
    std::vector<NewJob<std::string>> jobs;
    if (std::exchange(is_closed_, true)) return jobs;
    changed_.notify_all();
    for (const auto& notice : queue_) {
        if (!notice.outcome.empty())
            jobs.push_back({notice.json(), {.queue = notice.queue, .kind = hook_kind}});
    }
    return jobs;
}

} // namespace rowq::python
