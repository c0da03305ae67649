// A reader that follows a table by its ids can miss rows, because a row gets its id at the insert, and may commit after
// rows with higher ids. So the ids that a reading has passed without a row are read again for a while.
#pragma once

#include "core/foundation/runtime/timeline.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <vector>

namespace rowq::detail::claim {

// Knows which ids may still appear: those above the highest that was seen, and recent *gaps* below it.
// Does no I/O. Not thread safe.
class UnseenIds {
public:
    using Time = runtime::Time;

    // How long after its insert a row may commit.
    static constexpr std::chrono::seconds max_commit_delay{10};
    // Most gaps are of jobs that have ended already. So only younger gaps than this are in every reading, and the
    // others in one for each such interval.
    static constexpr std::chrono::milliseconds recheck_interval{900};

    // A row whose id was chosen far above the sequence leaves a gap that later rows fill. The newest of these stay.
    static constexpr std::int64_t wide_gap = 10'000;
    static constexpr std::size_t max_wide_gaps = 2;

    explicit UnseenIds(std::int64_t highest = 0) noexcept : highest_(highest) {}

    [[nodiscard]] std::int64_t highest() const noexcept { return highest_; }
    // Returns whether the id is new. Pass those above highest() in ascending order.
    bool see(std::int64_t id, Time now);
    void keep_newest_gaps(std::size_t count);

    struct Range {
        std::int64_t after, last;
    };
    struct Reading {
        std::vector<std::int64_t> ids = {};
        std::vector<Range> ranges = {}; // may include ids that have been seen
        bool has_all_gaps = false;
        Time began = {};
    };
    // What to read below highest(). Pass each row to see(), and then call finish().
    [[nodiscard]] Reading begin(Time now) const;
    void finish(const Reading& reading);

private:
    struct Gap {
        std::int64_t after;
        Time found_at;
        bool stays = false;
    };

    std::int64_t highest_;
    std::map<std::int64_t, Gap> gaps_; // by their last id
    Time read_all_at_{};
};

} // namespace rowq::detail::claim
