#include "core/engine/claim/claim_cursor.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::claim {

namespace {

// The longest pause between probes of a bloated head. With the poll interval, it lets a job that is
// inserted before the cursor without a notification start within 10 s.
constexpr std::chrono::seconds routine_probe_pause{7};
// A busy queue has more late commits, so this many successful claims share the cost of an earlier probe.
constexpr std::uint64_t finds_per_probe = 32;
// Behind a backlog, no claim comes back empty to show that an urgent job lies before the cursor. Without
// a notification, this pause lets that job start within a second.
constexpr std::chrono::milliseconds backlog_probe_pause{400};
constexpr int backlog_claims = 2;
// Scans may also be slow because of the network or the disk, so bloat is looked for only this often.
constexpr std::chrono::seconds bloat_check_pause{5};

} // namespace

ClaimCursor::Start ClaimCursor::begin(Time now) {
    Start start{.at = now, .rescan = row_rescan_};
    if (!row_ || (!bloated_ && streak_ < min_streak)) return start;
    const bool wanted = now >= next_rescan_ || (rescan_requested_ && now >= no_rescan_until_);
    if (wanted && !rescanning_ && !bloated_) {
        rescanning_ = true;
        rescan_requested_ = false;
        return {.at = now, .rescan = ++rescans_, .is_rescan = true};
    }
    start.after = row_;
    start.is_probed = bloated_;
    start.seeks_job = bloated_ && std::exchange(rescan_requested_, false);
    return start;
}

void ClaimCursor::finish(const Start& start, Cursor last, bool full, Time now) {
    const auto took = now - start.at;
    if (!start.after) slow_scans_ = took > slow ? slow_scans_ + 1 : 0;
    if (!start.after && slow_scans_ >= min_slow_scans && !bloated_) want_probe(bloat_check_pause);
    if (start.is_rescan) {
        rescanning_ = false;
        next_rescan_ =
            now + std::max<Time::duration>(4 * took, use_ == Use::if_slow ? slow : interval);
        no_rescan_until_ = took > interval ? next_rescan_ : now;
    }
    if (bloated_)
        want_probe(
            last && ++finds_since_probe_ >= finds_per_probe ? interval : routine_probe_pause);
    full_claims_ = full ? std::min(full_claims_ + 1, backlog_claims) : 0;
    if (bloated_ && full_claims_ == backlog_claims) want_probe(backlog_probe_pause);
    if (start.seeks_job && !last) {
        has_missed_ = true;
        want_probe(pause_after_miss_);
    }

    // A claim that predates a rescan could move the cursor past the rows that the rescan discovered.
    if (start.rescan < row_rescan_) return;
    if (!full || (use_ == Use::if_slow && slow_scans_ == 0))
        streak_ = 0;
    else
        streak_ = took > slow ? min_streak : std::min(streak_ + 1, min_streak);
    if (last) row_ = std::move(last);
    row_rescan_ = start.rescan;
}

void ClaimCursor::request_rescan() noexcept {
    rescan_requested_ = true;
    if (bloated_) want_probe(routine_probe_pause);
}

void ClaimCursor::want_probe(Time::duration pause) noexcept {
    probe_pause_ = std::min(pause, probe_pause_.value_or(pause));
}

ClaimCursor::Time ClaimCursor::next_probe() const noexcept {
    return probe_pause_ ? probed_at_ + std::max(*probe_pause_, 4 * probe_time_) : Time::max();
}

void ClaimCursor::begin_probe() noexcept {
    probe_pause_.reset();
    finds_since_probe_ = 0;
}

// Only an integer id has a predecessor to start after. With other ids, one claim starts at the head.
bool ClaimCursor::finish_probe(Cursor first, bool bloated, Time began, Time now) {
    probed_at_ = now;
    probe_time_ = now - began;
    // A wake-up also finds nothing if another process was faster, so futile probes back off.
    const bool was_futile = std::exchange(has_missed_, false) && !first;
    if (was_futile)
        pause_after_miss_ = std::min<Time::duration>(4 * pause_after_miss_, routine_probe_pause);
    if (first || !bloated) pause_after_miss_ = interval;
    const bool was_bloated = std::exchange(bloated_, bloated);
    if (!bloated || !first) return was_bloated && !bloated;
    row_ = std::move(first);
    if (row_->id.is_integer() && row_->id.integer() > 0)
        row_->id = row_->id.integer() - 1;
    else
        row_.reset();
    row_rescan_ = ++rescans_;
    streak_ = min_streak;
    return true;
}

SharedClaimCursor::SharedClaimCursor(
    const Queue& queue, ClaimCursor::Use use, const runtime::Runtime& runtime,
    std::function<void()> on_due)
    : queue_(queue),
      enabled_(use != ClaimCursor::Use::never),
      on_due_(std::move(on_due)),
      state_(use),
      probing_(runtime, [this](Time now) { return probe(now); }) {}

SharedClaimCursor::Scan::Scan(SharedClaimCursor& cursor, const Filter& filter)
    : cursor_(cursor.enabled_ && !filter.key ? &cursor : nullptr), filter_(filter) {
    if (cursor_ == nullptr) return;
    const std::lock_guard lock(cursor.mutex_);
    start_ = cursor.state_.begin(cursor.queue_.timeline.now());
}

void SharedClaimCursor::Scan::finish(Cursor last, bool full, std::optional<Time> reached) noexcept {
    auto* const cursor = std::exchange(cursor_, nullptr);
    if (cursor == nullptr) return;
    const std::lock_guard lock(cursor->mutex_);
    cursor->state_.finish(
        start_, std::move(last), full, reached ? *reached : cursor->queue_.timeline.now());
    cursor->schedule_probe();
}

void SharedClaimCursor::request_rescan() noexcept {
    const std::lock_guard lock(mutex_);
    state_.request_rescan();
    schedule_probe();
}

bool SharedClaimCursor::is_bloated() noexcept {
    const std::lock_guard lock(mutex_);
    return state_.is_bloated();
}

void SharedClaimCursor::schedule_probe() noexcept {
    if (state_.next_probe() >= scheduled_) return;
    scheduled_ = state_.next_probe();
    // A running broker has a thread for its services, so this cannot fail.
    if (enabled_ && queue_.plan.probe && on_due_) probing_.start(scheduled_);
}

// Reads more than one job, because the first ones may be in flight, with the bloat behind them.
SharedClaimCursor::Time SharedClaimCursor::probe(Time now) {
    constexpr std::int64_t jobs = 200, many_entries = 20'000;
    std::unique_lock lock(mutex_);
    if (state_.next_probe() > now) return scheduled_ = state_.next_probe();
    state_.begin_probe();
    lock.unlock();
    Cursor first;
    bool bloated = false;
    try {
        const auto& plan = queue_.plan.probe.value();
        auto inputs = queue_.inputs();
        inputs.limit = jobs;
        std::vector calls{query::bind(plan.first_due, inputs)};
        if (plan.entries_read)
            calls = {
                query::bind(*plan.entries_read, {}), calls[0], query::bind(*plan.entries_read, {})};
        const auto work = [&](db::Transaction& transaction) {
            now = queue_.timeline.now(); // without the wait for a connection
            return transaction.finish(calls);
        };
        const auto results = queue_.database.transact(work, claim_limits);
        const auto& due = results[plan.entries_read ? 1 : 0];
        if (due.rows() > 0) first = query::position_of(plan.first_due, due, 0);
        const auto entries = [&](std::size_t i) {
            return as_integer(results[i].at(0, 0)).value_or(0);
        };
        bloated = plan.entries_read ? entries(2) - entries(0) >= many_entries
                                    : queue_.timeline.now() - now > ClaimCursor::interval;
    } catch (const std::exception&) {
        first.reset(); // claims search the head again, and report the error if it persists
    }
    lock.lock();
    const bool is_due = state_.finish_probe(std::move(first), bloated, now, queue_.timeline.now());
    const Time next = scheduled_ = state_.next_probe();
    lock.unlock();
    if (is_due) on_due_();
    return next;
}

} // namespace rowq::detail::claim
