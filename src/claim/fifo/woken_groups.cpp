// Tracks notified FIFO groups. Notifications that arrive during a full scan are kept for the next
// claim, because the scan may already have passed their group.
#include "claim/fifo/woken_groups.hpp"

#include <algorithm>
#include <new>
#include <utility>

namespace rowq::detail::claim {

void WokenGroups::woken(std::string_view group) noexcept {
    const std::lock_guard lock(mutex_);
    any_ = any_ || group.empty() || names_.size() == max_names;
    if (any_ || std::ranges::find(names_, group) != names_.end()) return;
    try {
        names_.emplace_back(group);
    } catch (const std::bad_alloc&) {
        any_ = true;
    }
}

std::optional<std::string> WokenGroups::next() {
    const std::lock_guard lock(mutex_);
    if (any_ || names_.empty()) return std::nullopt;
    auto name = std::move(names_.front());
    names_.pop_front();
    return name;
}

bool WokenGroups::more() const {
    const std::lock_guard lock(mutex_);
    return any_ || !names_.empty();
}

WokenGroups::FullScan::FullScan(WokenGroups& groups) : groups_(groups) {
    const std::lock_guard lock(groups_.mutex_);
    groups_.names_.clear();
    groups_.any_ = false;
}

} // namespace rowq::detail::claim
