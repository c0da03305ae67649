#include "broker/retention_agent.hpp"

#include "base/backoff.hpp"

#include <algorithm>
#include <exception>

namespace rowq::detail::broker {

namespace {

// Shortens a wait by up to half, so that processes that started together do not prune together.
Pruner::Duration with_pruning_jitter(Pruner::Duration wait) {
    return wait - std::chrono::duration_cast<Pruner::Duration>(wait * (random_jitter() / 2));
}

} // namespace

RetentionAgent::RetentionAgent(db::Database& database, const Consumers& consumers)
    : database_(database) {
    const auto first = Time::clock::now() + with_pruning_jitter(std::chrono::seconds(1));
    for (const auto& consumer : consumers) {
        const auto& options = *consumer->config().options;
        if (options.keep_done)
            tasks_.push_back({Pruner(*consumer, JobState::done, *options.keep_done), first});
        if (options.keep_dead)
            tasks_.push_back({Pruner(*consumer, JobState::dead, *options.keep_dead), first});
    }
    if (!tasks_.empty()) stopped_.emplace();
}

void RetentionAgent::start() {
    if (stopped_) thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

void RetentionAgent::request_stop() noexcept {
    thread_.request_stop();
    if (stopped_) stopped_->set();
}

void RetentionAgent::stop() {
    if (!thread_.joinable()) return;
    request_stop();
    if (finished_.get_future().wait_for(std::chrono::seconds(1)) == std::future_status::timeout) {
        database_.set_shutdown_deadline(Time::clock::now());
        database_.close();
    }
    thread_.join();
}

void RetentionAgent::run(const std::stop_token& stop) {
    Time rested{};
    while (stopped_ && !stop.stop_requested()) {
        auto& task = *std::ranges::min_element(tasks_, {}, &Task::due);
        const auto start = std::max(task.due, rested);
        if (Time::clock::now() < start) {
            stopped_->wait(-1, start);
            continue;
        }
        const auto rest = step(task, stop);
        rested = Time::clock::now() + rest;
    }
    finished_.set_value();
}

// Works half of the time while there are jobs to delete, and a tenth while it only searches.
Pruner::Duration RetentionAgent::step(Task& task, const std::stop_token& stop) {
    constexpr std::chrono::seconds max_rest{1}, max_wait_after_error{30};
    const auto started = Time::clock::now();
    try {
        const auto [deleted, finished] = task.pruner.step();
        const auto now = Time::clock::now();
        task.due = finished ? now + with_pruning_jitter(task.pruner.interval()) : now;
        return std::min<Pruner::Duration>((now - started) * (deleted > 0 ? 1 : 9), max_rest);
    } catch (...) {
        const auto& reporter = task.pruner.reporter();
        const auto error = reporter.to_error(std::current_exception(), "pruning");
        task.due = Time::clock::now(); // lets the other pruners go first
        const bool contended = error.cause() == ErrorCause::lock_not_available ||
                               error.cause() == ErrorCause::conflict;
        if (stop.stop_requested() || contended) return max_rest;
        reporter.report_error(error);
    }
    const auto wait = std::min<Pruner::Duration>(task.pruner.interval(), max_wait_after_error);
    task.due = Time::clock::now() + with_pruning_jitter(wait);
    return max_rest;
}

} // namespace rowq::detail::broker
