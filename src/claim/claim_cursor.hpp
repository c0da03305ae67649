// Where a subscription's next claim starts reading: pure, driven by its claims, tested without waiting.
#pragma once

#include "claim/queue.hpp"

#include <chrono>
#include <cstdint>
#include <optional>

namespace rowq::detail::claim {

// Rows held at the head of a queue would cost each claim a walk past them. So a claim starts behind the row that the last one found,
// and one of them looks at the head again: when `interval` has passed, when a row may have come free or entered there, and before a
// subscription hears that nothing is due. A look that takes longer than the interval is not repeated for a few times as long.
// While few rows are found in a row, the queue is short, and all look at the head: what lies behind it would cost one more look.
// Not thread safe: the caller locks. Claims may run side by side; each that began is ended by found() or ended().
class ClaimCursor {
public:
    using Time = std::chrono::steady_clock::time_point;

    // For so long at most a row that enters ahead of others, unannounced, may be overtaken by them.
    static constexpr std::chrono::milliseconds interval{100};

    static constexpr int few = 8;

    // So long a look is not repeated by the next claim, however short the queue.
    static constexpr std::chrono::milliseconds slow{5};

    struct Start {
        std::optional<Position> behind; // empty: at the head
        Time at{};
        std::uint64_t look = 0; // the last that it knows the outcome of, or its own
        bool looks = false;     // the others start behind rows meanwhile
    };
    [[nodiscard]] Start begin(Time now);

    // A row was free there, and reached at this time: the next claims start behind it.
    void found(const Start& start, Position row, Time now);

    // No row was free from there to the end, or the claim failed.
    void ended(const Start& start, Time now);

    // A row may have come free, or entered, anywhere.
    void freed() noexcept { freed_ = true; }

private:
    void looked(const Start& start, Time now) noexcept;

    std::optional<Position> row_;
    int found_ = 0;              // claims since one found nothing, up to `few`
    std::uint64_t row_look_ = 0; // after which it was found
    std::uint64_t looks_ = 0;
    bool looking_ = false;
    bool freed_ = false;
    Time next_look_{};
    Time no_look_until_{};
};

} // namespace rowq::detail::claim
