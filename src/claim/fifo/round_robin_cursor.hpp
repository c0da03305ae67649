// Rotates claims through the FIFO groups of a table.
#pragma once

#include "claim/queue.hpp"
#include "db/database.hpp"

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
    using Ask = std::function<db::Result(const db::Call&)>;

    explicit RoundRobinCursor(const Queue& queue) noexcept : queue_(queue) {}

    // One claim's iteration over all groups, which wraps around once.
    class Way {
    public:
        Way(RoundRobinCursor& round, Ask ask);

        // Returns up to `n` groups with a claimable head, or none when the iteration is complete.
        // Except on SQLite, the groups are locked for the transaction in which `ask` runs.
        [[nodiscard]] std::vector<std::string> next(std::size_t n);

        // The group after which the most recent search started.
        [[nodiscard]] const std::optional<std::string>& looked_behind() const noexcept {
            return looked_behind_;
        }

        // Makes the next claim start after the last group found.
        void end_here() const { round_.came_to(*behind_); }

    private:
        RoundRobinCursor& round_;
        Ask ask_;
        std::optional<std::string> looked_behind_;
        std::optional<std::string> behind_;
        bool around_; // the search has started or restarted at the first group
        std::set<std::string> seen_;
    };

    // Returns the first statement that a new Way would execute.
    [[nodiscard]] db::Call first_look(std::size_t n) { return look(place(), n); }

    using Place = std::optional<std::string>; // start after this group; empty: at the first

    // Sets where the next claim starts.
    void came_to(Place place);
    [[nodiscard]] Place place();

private:
    [[nodiscard]] db::Call look(const Place& behind, std::size_t n) const;
    [[nodiscard]] Inputs inputs(const Place& behind, std::size_t n) const;

    const Queue& queue_;
    std::mutex mutex_;
    Place place_;
};

} // namespace rowq::detail::claim
