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

    // If partition keys run in order, claims always start at the head, because a key's next job may
    // sort before the last row found.
    SharedClaimCursor(const Queue& queue, bool can_resume) noexcept
        : always_at_head_(queue.table.serializes_keys() || !can_resume) {}

    // A claim in progress. Destroying it without a result records that it found nothing.
    class Scan {
    public:
        Scan(SharedClaimCursor& cursor, const Scope& scope, ClaimCursor::Start start)
            : cursor_(cursor),
              scope_(scope),
              start_(std::move(start)),
              recorded_(scope.key.has_value()) {}
        ~Scan() { ended(); }
        Scan(const Scan&) = delete;
        Scan& operator=(const Scan&) = delete;

        // The position after which the claim starts. Empty: it starts at the head.
        [[nodiscard]] const Cursor& after() const noexcept { return start_.after; }
        [[nodiscard]] const Scope& scope() const noexcept { return scope_; }
        // Records that the claim reached the end of the queue.
        void ended() {
            if (std::exchange(recorded_, true)) return;
            cursor_.with([&](ClaimCursor& s) { s.ended(start_, Time::clock::now()); });
        }
        [[nodiscard]] std::optional<Time> caught_up(Cursor last) {
            recorded_ = true;
            if (cursor_.always_at_head_ || scope_.key) return std::nullopt;
            return cursor_.with([&](ClaimCursor& s) {
                return s.caught_up(start_, std::move(last), Time::clock::now());
            });
        }
        // Records the last row that the claim found, and when the scan reached it.
        void found(Position row, Time reached = Time::clock::now()) {
            recorded_ = true;
            if (scope_.key) return;
            cursor_.with([&](ClaimCursor& s) { s.found(start_, std::move(row), reached); });
        }

    private:
        SharedClaimCursor& cursor_;
        const Scope& scope_;
        ClaimCursor::Start start_;
        bool recorded_;
    };

    // `scope` must outlive the scan. A claim of one key starts at that key's first job, and leaves
    // the cursor as it is.
    [[nodiscard]] Scan begin(const Scope& scope) {
        if (scope.key || always_at_head_) return {*this, scope, {}};
        return {*this, scope, with([](ClaimCursor& s) { return s.begin(Time::clock::now()); })};
    }
    void request_rescan() {
        with([](ClaimCursor& s) { s.request_rescan(); });
    }

private:
    template <class Step>
    std::invoke_result_t<Step, ClaimCursor&> with(Step step) {
        const std::lock_guard lock(mutex_);
        return step(shared_);
    }

    const bool always_at_head_;
    std::mutex mutex_;
    ClaimCursor shared_;
};

} // namespace rowq::detail::claim
