#include "features/cron/due_runs.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iomanip>
#include <iterator>
#include <sstream>
#include <utility>

namespace rowq::detail::cron {

namespace {

constexpr std::chrono::milliseconds run_step{1}; // runs are whole milliseconds
constexpr std::size_t max_done_spans = 32;
constexpr std::size_t max_owed_runs = 2'000;
constexpr std::size_t max_former_traits = 8;

std::size_t runs_to_keep(const Schedule& schedule) {
    return schedule.missed == MissedRuns::all ? static_cast<std::size_t>(schedule.max_missed) : 1;
}

// Returns the last `count` runs from `first` to `now`. Looks back twice as far until it has enough.
std::vector<Timestamp> latest_runs(
    const Timing& timing, Timestamp first, Timestamp now, std::size_t count) {
    for (std::chrono::seconds window(1);; window *= 2) {
        const bool is_complete = now - window <= first;
        std::vector<Timestamp> runs;
        for (auto run = is_complete ? first : timing.next(now - window); run <= now;
             run = timing.next(run))
            runs.push_back(run);
        if (runs.size() > count)
            runs.erase(runs.begin(), runs.end() - static_cast<std::ptrdiff_t>(count));
        if (is_complete || runs.size() == count) return runs;
    }
}

} // namespace

Progress::Progress(const std::string& stored, const ScheduleInfo& row, Timestamp now) {
    // A manual run also sets the row's last run, which can thus be later than runs that are due.
    auto last = row.last_run;
    if (last && row.next_run) last = std::min(*last, *row.next_run - run_step);

    std::optional<Timestamp> known_next;
    if (!decode(stored, known_next)) {
        cursor_ = since_ = decided_ = row.next_run.value_or(now);
        done_.clear();
        owed_.clear();
        // If the last run is far ahead, the clock has jumped over the runs before it.
        if (last) done_.push_back({*last > now + max_run_delay ? *last : Timestamp(), *last});
        return;
    }
    if (!row.next_run || row.next_run == known_next) return;
    cursor_ = decided_ = *row.next_run;
    if (!known_next) since_ = cursor_;
    if (!known_next || cursor_ > *known_next) return;
    // The row was moved back on purpose, or restored from a dump together with its jobs.
    since_ = std::min(since_, cursor_);
    owed_.clear();
    std::erase_if(done_, [&](const Span& span) { return span.first >= cursor_; });
    if (!done_.empty()) done_.back().last = std::min(done_.back().last, cursor_ - run_step);
}

// The text is a list of integers. Times are milliseconds since 1970, and 0 stands for none. The
// former traits follow.
std::string Progress::encode(std::optional<Timestamp> next) const {
    auto text = fmt::format("{} {} {}", passes_, done_.size(), owed_.size());
    const auto add = [&](Timestamp time) {
        fmt::format_to(std::back_inserter(text), " {}", time.time_since_epoch() / run_step);
    };
    for (const auto time : {next.value_or(Timestamp()), cursor_, since_, decided_}) add(time);
    for (const auto& span : done_) {
        add(span.first);
        add(span.last);
    }
    for (const auto run : owed_) add(run);
    std::ostringstream traits;
    for (const auto& one : former_)
        traits << ' ' << std::to_string(one.payload_hash) << ' ' << std::quoted(one.queue);
    return text + traits.str();
}

bool Progress::decode(const std::string& stored, std::optional<Timestamp>& next) {
    std::istringstream in(stored);
    const auto number = [&](std::int64_t max) {
        std::int64_t value = 0;
        if (in >> value && value >= 0 && value <= max) return value;
        in.setstate(std::ios::failbit);
        return std::int64_t{0};
    };
    const auto time = [&] { return Timestamp(number(max_stored_milliseconds) * run_step); };
    passes_ = number(INT32_MAX);
    done_.resize(static_cast<std::size_t>(number(max_done_spans)));
    owed_.resize(static_cast<std::size_t>(number(max_owed_runs)));
    if (const auto run = time(); run != Timestamp()) next = run;
    for (auto* field : {&cursor_, &since_, &decided_}) *field = time();
    auto end = Timestamp::min();
    for (auto& span : done_) {
        span = {time(), time()};
        if (span.first <= std::exchange(end, span.last) || span.last < span.first) return false;
    }
    for (auto& run : owed_) run = time();
    if (in.fail() || !std::ranges::is_sorted(owed_)) return false;
    for (JobTraits one; in >> one.payload_hash >> std::quoted(one.queue);) add_former_traits(one);
    return true;
}

// The job was enqueued with the first traits, so those always stay. Later ones matter only if an
// operator has moved the job along with its schedule.
void Progress::add_former_traits(JobTraits traits) {
    if (std::ranges::count(former_, traits) > 0) return;
    if (former_.size() == max_former_traits) former_.erase(former_.begin() + 1);
    former_.push_back(std::move(traits));
}

Timestamp Progress::next() const {
    return owed_.empty() ? cursor_ : std::min(cursor_, owed_.front());
}

bool Progress::is_ahead(const Timing& timing, Timestamp now) const {
    return now < decided_ && timing.next(now) < cursor_;
}

DueRuns Progress::take_due(const Schedule& schedule, const Timing& timing, Timestamp now) {
    collect_due(timing, now, runs_to_keep(schedule));
    const auto end = std::min(
        std::ranges::upper_bound(owed_, now),
        owed_.begin() + static_cast<std::ptrdiff_t>(std::min(owed_.size(), max_runs_at_once)));
    DueRuns due{{owed_.begin(), end}};
    owed_.erase(owed_.begin(), end);
    if (schedule.missed == MissedRuns::skip && !due.runs.empty() &&
        now - due.runs.back() > max_run_delay) {
        due.skipped = due.runs.back();
        due.runs.clear();
    }
    return due;
}

void Progress::record(const Timing& timing, std::span<const Timestamp> runs, Timestamp now) {
    const auto join_with_next = [&](std::vector<Span>::iterator span) {
        span->last = std::next(span)->last;
        done_.erase(std::next(span));
    };
    for (const auto run : runs) {
        if (span_at(run) != nullptr) continue;
        const auto span =
            done_.insert(std::ranges::upper_bound(done_, run, {}, &Span::first), {run, run});
        if (std::next(span) != done_.end() && timing.next(run) == std::next(span)->first)
            join_with_next(span);
        if (span != done_.begin() && timing.next(std::prev(span)->last) == run)
            join_with_next(std::prev(span));
    }
    // Forgets the gap that is furthest from the present. Its runs then count as done.
    while (done_.size() > max_done_spans)
        join_with_next(
            now - done_[1].first >= done_.rbegin()[1].last - now ? done_.begin() : done_.end() - 2);
}

void Progress::suspend(const Schedule& schedule, const Timing* timing, Timestamp now) {
    if (timing != nullptr)
        collect_due(*timing, now, runs_to_keep(schedule));
    else if (cursor_ <= now && owed_.empty())
        owed_.push_back(cursor_);
}

void Progress::restart(const Timing& timing, Timestamp now) {
    if (now < decided_) ++passes_;
    since_ = timing.next(now);
    cursor_ = first_run_after(timing, now);
    decided_ = now;
}

const Progress::Span* Progress::span_at(Timestamp time) const {
    const auto span = std::ranges::lower_bound(done_, time, {}, &Span::last);
    return span != done_.end() && span->first <= time ? &*span : nullptr;
}

// Passes over the runs that have had their jobs. If that would silence a frequent schedule for more
// than one run and more than a minute, returns a substitute instead: a new run, just after the old
// one, and at another millisecond each time that the clock goes back.
Timestamp Progress::first_run_after(const Timing& timing, Timestamp after) const {
    const auto run = timing.next(after);
    auto open = run;
    while (const auto* span = span_at(open)) open = timing.next(span->last);
    if (!timing.is_frequent() || open <= std::max(timing.next(run), run + max_run_delay))
        return open;
    return run + (1 + passes_ % 999) * run_step;
}

// Goes back to the latest run before `now` that had a job, since later ones may have been missed.
void Progress::rewind(const Timing& timing, Timestamp now) {
    ++passes_;
    auto after = std::min(now, since_ - run_step);
    for (const auto& span : done_) {
        if (span.first <= now) after = std::max(after, std::min(span.last, now));
    }
    cursor_ = first_run_after(timing, after);
}

// Moves the runs up to `now` to those that are owed, of which it keeps the latest `count`.
void Progress::collect_due(const Timing& timing, Timestamp now, std::size_t count) {
    const bool went_back = is_ahead(timing, now);
    if (went_back) rewind(timing, now);
    if (went_back || cursor_ <= now) decided_ = now;
    if (cursor_ <= now) {
        // A substitute only keeps up the pace, so one that was missed is left out.
        const bool is_substitute =
            span_at(cursor_) != nullptr && timing.next(cursor_ - run_step) != cursor_;
        if (is_substitute && now < timing.next(cursor_)) owed_.push_back(cursor_);

        // Searches the gaps between the spans, from the latest backwards.
        const auto start = since_ <= now ? std::max(cursor_, since_) : cursor_;
        const auto wanted = owed_.size() + count;
        const auto search = [&](Timestamp from, Timestamp to) {
            from = std::max(from, start);
            if (from > to || owed_.size() == wanted) return;
            const auto first = from == cursor_ ? from : timing.next(from - run_step);
            if (first > to) return;
            const auto runs = latest_runs(timing, first, to, wanted - owed_.size());
            owed_.insert(owed_.end(), runs.begin(), runs.end());
        };
        auto end = now;
        for (auto span = done_.rbegin(); span != done_.rend(); ++span) {
            search(span->last + run_step, end);
            end = std::min(end, span->first - run_step);
        }
        search(start, end);
        cursor_ = first_run_after(timing, now);
        std::ranges::sort(owed_);
        owed_.erase(std::unique(owed_.begin(), owed_.end()), owed_.end());
    }
    const auto due = static_cast<std::size_t>(std::ranges::upper_bound(owed_, now) - owed_.begin());
    if (due > count)
        owed_.erase(owed_.begin(), owed_.begin() + static_cast<std::ptrdiff_t>(due - count));
    if (owed_.size() > max_owed_runs) owed_.resize(max_owed_runs);
}

} // namespace rowq::detail::cron
