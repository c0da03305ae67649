// Where claims start that run on several threads.
#pragma once

#include "claim/claim_cursor.hpp"

#include <mutex>
#include <optional>
#include <type_traits>
#include <utility>

namespace rowq::detail::claim {

// Safe to use from any thread.
class SharedClaimCursor {
public:
    using Time = ClaimCursor::Time;

    // The next row of a partition key may lie ahead of what was found last.
    explicit SharedClaimCursor(const Queue& queue) noexcept
        : always_at_head_(
              queue.table.keyed() || (queue.statements.claim_behind.empty() &&
                                      queue.statements.candidates_behind.empty())) {}

    // A claim under way. Destroyed without a row that it found, it has found none.
    class Begun {
    public:
        Begun(SharedClaimCursor& starts, ClaimCursor::Start start)
            : cursor_(starts), start_(std::move(start)) {}
        ~Begun() { ended(); }
        Begun(const Begun&) = delete;
        Begun& operator=(const Begun&) = delete;

        // Empty: it starts at the head.
        [[nodiscard]] const std::optional<Position>& behind() const noexcept {
            return start_.behind;
        }
        // Nothing found.
        void ended() {
            if (std::exchange(told_, true)) return;
            cursor_.with([&](ClaimCursor& s) { s.ended(start_, Time::clock::now()); });
        }
        // The last row that it found, reached at this time.
        void found(Position row, Time reached = Time::clock::now()) {
            told_ = true;
            cursor_.with([&](ClaimCursor& s) { s.found(start_, std::move(row), reached); });
        }

    private:
        SharedClaimCursor& cursor_;
        ClaimCursor::Start start_;
        bool told_ = false;
    };

    [[nodiscard]] Begun begin() {
        if (always_at_head_) return {*this, {}};
        return {*this, with([](ClaimCursor& s) { return s.begin(Time::clock::now()); })};
    }
    void freed() {
        with([](ClaimCursor& s) { s.freed(); });
    }

private:
    template <class Step>
    std::invoke_result_t<Step, ClaimCursor&> with(Step step) {
        const std::lock_guard lock(mutex_);
        return step(start_);
    }

    const bool always_at_head_;
    std::mutex mutex_;
    ClaimCursor start_;
};

} // namespace rowq::detail::claim
