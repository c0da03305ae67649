#include "claim/skipped_rows.hpp"

#include "claim/unclaimable_rows.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace rowq::detail::claim {

SkippedRows::SkippedRows(const Queue& queue, ErrorCallback report)
    : queue_(queue), report_(std::move(report)) {}

void SkippedRows::add(const Id& id, const std::optional<Error>& cause) {
    constexpr std::chrono::seconds retry_delay{10};
    // Spaces out retries, so that thousands of unclaimable rows cannot starve the other jobs.
    constexpr std::chrono::milliseconds retry_spacing{100};
    constexpr std::size_t max_entries = 100'000;

    const auto now = Time::clock::now();
    std::unique_lock lock(mutex_);
    if (entries_.size() >= max_entries)
        std::erase_if(entries_, [&](const auto& old) { return old.second.retry_at <= now; });
    last_retry_at_ = std::max<Time>(now + retry_delay, last_retry_at_ + retry_spacing);
    auto& entry = entries_[id];
    entry.retry_at = last_retry_at_;
    if (!cause || std::exchange(entry.reported, true)) return;
    lock.unlock();
    if (report_) report_(unclaimable_error(queue_, id, *cause));
}

std::vector<Id> SkippedRows::ids() const {
    const auto now = Time::clock::now();
    const std::lock_guard lock(mutex_);
    std::vector<Id> skipped;
    if (last_retry_at_ <= now) return skipped;
    for (const auto& [id, entry] : entries_) {
        if (entry.retry_at > now) skipped.push_back(id);
    }
    return skipped;
}

void SkippedRows::exclude_from(Inputs& inputs) const {
    const auto skipped = ids();
    if (skipped.empty()) return;
    auto excluded =
        inputs.excluded ? *inputs.excluded : query::ExcludedIds{{}, queue_.dialect.list_of({}), {}};
    excluded.ids.insert(excluded.ids.end(), skipped.begin(), skipped.end());
    excluded.all = queue_.dialect.list_of(excluded.ids);
    inputs.excluded = std::make_shared<const query::ExcludedIds>(std::move(excluded));
}

bool SkippedRows::empty() const {
    const std::lock_guard lock(mutex_);
    return last_retry_at_ <= Time::clock::now();
}

} // namespace rowq::detail::claim
