// Fifo, all groups of a table: whose turn it is.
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

// Each claim begins behind the group that the last one came to, so that none waits for another, however full. Safe to use from any thread.
class RoundRobinCursor {
public:
    using Ask = std::function<db::Result(const db::Call&)>;

    explicit RoundRobinCursor(const Queue& queue) noexcept : queue_(queue) {}

    // One claim's way past all groups, once around.
    class Way {
    public:
        Way(RoundRobinCursor& round, Ask ask);

        // Groups whose head may be claimed, n at most; on a server they are taken for the transaction that `ask` is in. Empty: once around.
        [[nodiscard]] std::vector<std::string> next(std::size_t n);

        // Behind which the last groups were looked for.
        [[nodiscard]] const std::optional<std::string>& looked_behind() const noexcept {
            return looked_behind_;
        }

        // The next claim begins behind the last group that was found.
        void end_here() const { round_.came_to(*behind_); }

    private:
        RoundRobinCursor& round_;
        Ask ask_;
        std::optional<std::string> looked_behind_;
        std::optional<std::string> behind_;
        bool around_; // from the first
        std::set<std::string> seen_;
    };

    // What such a way begins with.
    [[nodiscard]] db::Call first_look(std::size_t n) { return look(place(), n); }

    using Place = std::optional<std::string>; // behind a group; empty: before the first of all

    // Where the next claim begins.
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
