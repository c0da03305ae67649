// The priorities that have many jobs in one table, for Parameter::priorities. They only make scans cheaper.
#pragma once

#include "core/storage/sql/claims/priorities.hpp"

#include <algorithm>
#include <mutex>
#include <string>
#include <vector>

namespace rowq::detail::claim {

// Thread safe.
class CrowdedPriorities {
public:
    // Empty if there are none.
    [[nodiscard]] std::string list() const {
        const std::lock_guard lock(mutex_);
        return list_;
    }

    // Beyond sql::max_priorities, the oldest gives up its place. Returns whether the list has grown.
    bool add(std::int64_t priority, const sql::Dialect& dialect) {
        const std::lock_guard lock(mutex_);
        if (std::ranges::find(priorities_, Id(priority)) != priorities_.end()) return false;
        const bool has_room = priorities_.size() < sql::max_priorities;
        if (!has_room) priorities_.erase(priorities_.begin());
        priorities_.emplace_back(priority);
        list_ = dialect.list_of(priorities_);
        return has_room;
    }

private:
    mutable std::mutex mutex_;
    std::vector<Id> priorities_;
    std::string list_;
};

} // namespace rowq::detail::claim
