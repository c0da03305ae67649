// Counts attempts for tables that have no attempt column.
#pragma once

#include <rowq/value.hpp>

#include <cstddef>
#include <mutex>
#include <unordered_map>
#include <utility>

namespace rowq::detail::consume {

// Counts do not expire, because a retry may wait for hours behind a backlog. Another process may
// finish a job, so a count is dropped after at least `max_jobs` other jobs have failed. Thread safe.
class AttemptCounts {
public:
    static constexpr std::size_t max_jobs = 250'000;

    // Returns how many attempts the job has used.
    [[nodiscard]] int used(const Id& id) const {
        const std::lock_guard lock(mutex_);
        for (const auto* generation : {&recent_, &older_}) {
            if (const auto found = generation->find(id); found != generation->end())
                return found->second;
        }
        return 0;
    }

    void set_used(const Id& id, int attempts) {
        const std::lock_guard lock(mutex_);
        if (recent_.size() >= max_jobs) older_ = std::exchange(recent_, {});
        recent_[id] = attempts;
    }

    void forget(const Id& id) {
        const std::lock_guard lock(mutex_);
        recent_.erase(id);
        older_.erase(id);
    }

private:
    mutable std::mutex mutex_;
    std::unordered_map<Id, int> recent_;
    std::unordered_map<Id, int> older_;
};

} // namespace rowq::detail::consume
