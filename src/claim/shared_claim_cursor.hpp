// A ClaimCursor for claims that run on several threads.
#pragma once

#include "claim/claim_cursor.hpp"

#include <mutex>
#include <optional>
#include <type_traits>
#include <utility>

namespace rowq::detail::claim {

// Thread safe.
class SharedClaimCursor {
public:
    using Time = ClaimCursor::Time;

    // With partition keys, claims always start at the head, because a key's next job may sort
    // before the last row found.
    explicit SharedClaimCursor(const Queue& queue) noexcept
        : always_at_head_(
              queue.table.keyed() || (queue.statements.claim_behind.empty() &&
                                      queue.statements.candidates_behind.empty())) {}

    // A claim in progress. Destroying it without calling found() records that it found nothing.
    class Begun {
    public:
        Begun(SharedClaimCursor& starts, ClaimCursor::Start start)
            : cursor_(starts), start_(std::move(start)) {}
        ~Begun() { ended(); }
        Begun(const Begun&) = delete;
        Begun& operator=(const Begun&) = delete;

        // The position after which the claim starts. Empty: it starts at the head.
        [[nodiscard]] const std::optional<Position>& behind() const noexcept {
            return start_.behind;
        }
        // Records that the claim reached the end of the queue.
        void ended() {
            if (std::exchange(told_, true)) return;
            cursor_.with([&](ClaimCursor& s) { s.ended(start_, Time::clock::now()); });
        }
        // Records the last row that the claim found, and when the scan reached it.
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
