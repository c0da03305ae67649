// Decides where in the queue a subscription's next claim starts.
#pragma once

#include "core/engine/claim/queue.hpp"
#include "core/foundation/runtime/service.hpp"

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>

namespace rowq::detail::claim {

// The head of a queue holds rows that no claim can take: jobs in flight, jobs that wait for a key,
// and finished jobs that an old snapshot keeps in the index. So a claim normally starts after the row
// that the previous one found. Jobs can appear before that row, and are found in one of two ways.
//
// Normally, one claim rescans from the head: when `interval` has passed, when a job may have been
// added or released, and before the queue is reported as idle. Until `min_streak` consecutive claims
// were full, all start at the head: in a short queue the cursor would only cost an extra query.
//
// If such scans are slow, a probe reads the head in the background. While it finds the head
// bloated, claims keep the cursor even when idle. Further probes take the place of rescans, and move
// the cursor to the first due job. Each reads the whole head, so they are rare, unless the queue is busy,
// a wake-up has announced a job that the claim did not find, or a backlog could overtake an urgent job.
//
// Times only decide how soon a job is found. Slow rescans and probes take a fifth of the time at most.
//
// Uses no I/O and no clock. Not thread safe. Claims may overlap; follow each begin() with finish().
class ClaimCursor {
public:
    using Time = runtime::Time;

    // Time between rescans, unless they are slow. Bounds how long a job that is inserted before the
    // cursor without a notification can be overtaken by later jobs.
    static constexpr std::chrono::milliseconds interval{100};
    static constexpr int min_streak = 8;
    // A scan from the head that is slower than this enables the cursor, even in a short queue.
    static constexpr std::chrono::milliseconds slow{5};
    static constexpr int min_slow_scans = 3; // in a row, before a probe looks for bloat

    // Whether claims use the cursor. `if_slow` is for those that cannot tell which keys the skipped
    // jobs wait for, and so cannot request a rescan when one is released.
    enum class Use : std::uint8_t { never, if_slow, if_busy };
    explicit ClaimCursor(Use use = Use::if_busy) noexcept : use_(use) {}

    struct Start {
        Cursor after = {}; // start after this position; empty: at the head
        Time at{};
        std::uint64_t rescan = 0; // number of this rescan, or of the one that set the cursor
        bool is_rescan = false;   // this claim is a rescan; concurrent claims use the cursor
        bool is_probed = false;   // probes cover the rows before `after`
        bool seeks_job = false;   // it follows a wake-up
    };
    [[nodiscard]] Start begin(Time now);
    // `last` is the claim's last row, if any. Unless it is `full`, it reached the end or failed.
    void finish(const Start& start, Cursor last, bool full, Time now);

    // Call when a job may have been added or released anywhere in the queue.
    void request_rescan() noexcept;

    [[nodiscard]] bool is_bloated() const noexcept { return bloated_; }
    // Time::max() if no probe is needed. Any other call can change it.
    [[nodiscard]] Time next_probe() const noexcept;
    void begin_probe() noexcept;
    // `first` is the first due job, if any. Returns whether a claim must follow.
    [[nodiscard]] bool finish_probe(Cursor first, bool bloated, Time began, Time now);

private:
    void want_probe(Time::duration pause) noexcept;

    Use use_;
    Cursor row_;
    int streak_ = 0;               // consecutive full claims, capped at `min_streak`
    std::uint64_t row_rescan_ = 0; // number of the rescan that row_ is based on
    std::uint64_t rescans_ = 0;
    bool rescanning_ = false;
    bool rescan_requested_ = false;
    Time next_rescan_{};
    Time no_rescan_until_{};

    std::uint64_t slow_scans_ = 0; // in a row
    bool bloated_ = false;
    int full_claims_ = 0; // in a row, up to the two that show a backlog
    std::uint64_t finds_since_probe_ = 0;
    std::optional<Time::duration> probe_pause_; // a probe is wanted this long after the last one
    bool has_missed_ = false;                   // a wake-up has found nothing since the last probe
    Time::duration pause_after_miss_ = interval;
    Time probed_at_{};
    Time::duration probe_time_{};
};

// A ClaimCursor with a clock, a mutex and the service that probes. Thread safe.
class SharedClaimCursor {
public:
    using Time = ClaimCursor::Time;

    // `on_due` is called when a probe has found a job.
    SharedClaimCursor(
        const Queue& queue, ClaimCursor::Use use, const runtime::Runtime& runtime,
        std::function<void()> on_due);

    // A claim in progress. Destroying it without a result records that it found nothing.
    class Scan {
    public:
        // `filter` must outlive the scan. A claim of one key starts at that key's first job, and leaves
        // the cursor as it is.
        Scan(SharedClaimCursor& cursor, const Filter& filter);
        ~Scan() { finish({}, false); }
        Scan(const Scan&) = delete;
        Scan& operator=(const Scan&) = delete;

        // The position after which the claim starts. Empty: it starts at the head.
        [[nodiscard]] const Cursor& after() const noexcept { return start_.after; }
        [[nodiscard]] const Filter& filter() const noexcept { return filter_; }
        // Whether another claim must search the head before the subscription may idle.
        [[nodiscard]] bool is_partial() const noexcept { return start_.after && !start_.is_probed; }
        // See ClaimCursor::finish(). `reached` defaults to now. Only the first call counts.
        void finish(Cursor last, bool full = true, std::optional<Time> reached = {}) noexcept;

    private:
        SharedClaimCursor* cursor_; // null if there is nothing to record
        const Filter& filter_;
        ClaimCursor::Start start_;
    };

    void request_rescan() noexcept;
    [[nodiscard]] bool is_bloated() noexcept;

private:
    void schedule_probe() noexcept;
    [[nodiscard]] Time probe(Time now);

    const Queue& queue_;
    const bool enabled_;
    const std::function<void()> on_due_;
    std::mutex mutex_;
    ClaimCursor state_;
    Time scheduled_ = Time::max();
    runtime::Service probing_;
};

} // namespace rowq::detail::claim
