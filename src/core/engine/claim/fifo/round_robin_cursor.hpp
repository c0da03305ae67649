// Rotates claims through the FIFO groups of a table.
#pragma once

#include "core/engine/claim/queue.hpp"
#include "core/storage/db/database.hpp"

#include <cstddef>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace rowq::detail::claim {

// Each claim starts after the group that the previous one reached, so a group with a large backlog
// cannot starve the others. Thread safe.
class RoundRobinCursor {
public:
    RoundRobinCursor(const Queue& queue, const sql::FifoGroupScan& scan) noexcept
        : queue_(queue), scan_(scan) {}

    // One claim's iteration over all groups, which wraps around once, or over Filter::fifo_groups.
    class Pass {
    public:
        Pass(
            RoundRobinCursor& cursor, const Filter& filter,
            RunCalls run); // `filter` must outlive it

        // Returns up to `n` groups with a claimable head, or none when the iteration is complete.
        // Except on SQLite, the groups are locked for the transaction in which `run` runs.
        [[nodiscard]] std::vector<std::string> next(std::size_t n);

        // The group after which the most recent search started.
        [[nodiscard]] const std::optional<std::string>& scanned_after() const noexcept {
            return scanned_after_;
        }

        // These groups as Filter::fifo_groups has them.
        [[nodiscard]] std::vector<Id> listed(const std::vector<std::string>& groups) const;

        // Whether every group has been examined.
        [[nodiscard]] bool complete() const noexcept { return complete_; }

        // Makes the next claim start after the last group examined.
        void save_position() const { cursor_.move_to(after_); }

    private:
        [[nodiscard]] std::vector<std::string> next_listed(std::size_t n);

        RoundRobinCursor& cursor_;
        const Filter& filter_;
        RunCalls run_;
        std::optional<std::string> scanned_after_;
        std::optional<std::string> after_;
        bool wrapped_; // the search has started or restarted at the first group
        bool complete_ = false;
        std::set<std::string> seen_;
    };

    // Returns the first statement that a new Pass would execute.
    [[nodiscard]] db::Call first_scan_call(const Filter& filter, std::size_t n) {
        return scan_call(filter, position(), n);
    }

    using Group = std::optional<std::string>; // start after this group; empty: at the first

    // Sets where the next claim starts.
    void move_to(Group position);
    [[nodiscard]] Group position();

private:
    [[nodiscard]] db::Call scan_call(const Filter& filter, const Group& after, std::size_t n) const;
    [[nodiscard]] Inputs inputs(const Filter& filter, const Group& after, std::size_t n) const;

    const Queue& queue_;
    const sql::FifoGroupScan& scan_;
    std::mutex mutex_;
    Group position_;
};

} // namespace rowq::detail::claim
