// Tracks the FIFO groups that may have new work since a scan of all groups found nothing.
#pragma once

#include <cstddef>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace rowq::detail::claim {

// After a push, only that job's group needs to be checked. This avoids a full scan, whose cost
// grows with the number of groups and, on PostgreSQL, with the dead index entries that a long
// transaction retains. Thread safe.
class WokenGroups {
public:
    // Records that `group` may have a claimable job. An empty name means any group.
    void woken(std::string_view group) noexcept;

    // Removes and returns the next group to check. Empty: the caller must scan all groups.
    [[nodiscard]] std::optional<std::string> next();

    // Whether a notified group or a full scan is pending.
    [[nodiscard]] bool more() const;

    // Scope of a full scan. Unless found_none() is called, the next claim also scans all groups.
    class FullScan {
    public:
        explicit FullScan(WokenGroups& groups);
        ~FullScan() {
            if (!found_none_) groups_.woken("");
        }
        FullScan(const FullScan&) = delete;
        FullScan& operator=(const FullScan&) = delete;
        void found_none() noexcept { found_none_ = true; }

    private:
        WokenGroups& groups_;
        bool found_none_ = false;
    };

private:
    static constexpr std::size_t max_names = 64; // beyond this, fall back to a full scan

    mutable std::mutex mutex_;
    std::deque<std::string> names_; // in arrival order, without duplicates
    bool any_ = true;
};

} // namespace rowq::detail::claim
