#include "failing_topics.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::relay {

using namespace std::chrono_literals;

std::chrono::milliseconds FailingTopics::add(
    const std::string& topic, std::string reason, Time now) {
    const std::lock_guard lock(mutex_);
    forget_expired(now);
    auto& failure = failures_.try_emplace(topic, Failure{now}).first->second;
    failure.reason = std::move(reason);
    return failure.schedule_retry(now);
}

std::chrono::milliseconds FailingTopics::extend(const std::string& topic, Time now) {
    const std::lock_guard lock(mutex_);
    const auto found = failures_.find(topic);
    return found == failures_.end() ? 1s : found->second.schedule_retry(now);
}

std::chrono::milliseconds FailingTopics::Failure::schedule_retry(Time now) {
    constexpr auto time_to_fail_again = 15s; // a poll and a sink's default timeout, with a margin
    const auto delay = std::clamp<Time::duration>((now - since) / 2, 1s, 30s);
    expiry = now + delay + time_to_fail_again;
    return std::chrono::floor<std::chrono::milliseconds>(delay);
}

void FailingTopics::remove(const std::string& topic) {
    const std::lock_guard lock(mutex_);
    failures_.erase(topic);
}

bool FailingTopics::contains(const std::string& topic) const {
    const std::lock_guard lock(mutex_);
    return failures_.contains(topic);
}

std::string FailingTopics::describe(Time now) {
    constexpr std::size_t max_named = 3;
    const std::lock_guard lock(mutex_);
    forget_expired(now);
    std::string text;
    std::size_t named = 0;
    for (const auto& [topic, failure] : failures_) {
        if (named == max_named)
            return fmt::format("{}; and {} more", text, failures_.size() - named);
        if (named++ > 0) text += "; ";
        text += about_topic(topic, failure.reason);
    }
    return text;
}

// Runs once a second at most, because each job may have a topic of its own.
void FailingTopics::forget_expired(Time now) {
    if (now < next_sweep_) return;
    next_sweep_ = now + 1s;
    std::erase_if(failures_, [&](const auto& entry) { return entry.second.expiry <= now; });
}

std::string about_topic(const std::string& topic, const std::string& reason) {
    return fmt::format("topic \"{}\": {}", printable(shortened(topic, 255)), reason);
}

} // namespace rowq::relay
