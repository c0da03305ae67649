#include "core/engine/claim/keys/key_watch.hpp"

#include "core/engine/claim/schema_tracker.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/errors.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::claim {

using namespace std::chrono_literals;
using sql::KeyState;

namespace {

// The sweep's rate. At about six reads for each key, it is most of what an idle process costs.
constexpr std::size_t swept_keys_per_step = 100;
constexpr auto sweep_interval = 1s, sweep_interval_while_off = 2s;
// On MySQL a page is a number of rows, so it may have few keys.
constexpr int max_swept_pages = 4;
constexpr std::int64_t keys_per_quick_page = 1'000;
constexpr int rest_after_quick_lap = 4; // as a multiple of its length

// With more keys that have due jobs, a walk soon finds one, and needs no memory.
constexpr std::size_t max_candidates = 500'000;
// After that, or a key that fits into no list.
constexpr auto pause_after_giving_up = 10min;

// Claims that follow each other this closely without a wake-up share one search for new jobs.
constexpr auto new_jobs_interval = 10ms;

} // namespace

KeyWatch::KeyWatch(
    const Queue& queue, ExcludedKeys& excluded, const runtime::Runtime& runtime,
    std::function<void()> on_due)
    : queue_(queue),
      excluded_(excluded),
      on_due_(std::move(on_due)),
      sweeping_(runtime, [this](Time now) { return sweep(now); }, {1s, 10s}) {}

void KeyWatch::look_at(const std::string& key) {
    const std::lock_guard lock(mutex_);
    if (phase_ == Phase::off) return;
    if (const auto id = sql::key_named(queue_.key_survey.value().key_type, key))
        candidates_.add(*id);
}

void KeyWatch::look_at_all() noexcept {
    if (phase_ == Phase::off) return;
    needs_quick_lap_ = true;
    sweeping_.wake();
}

bool KeyWatch::catch_up() try {
    if (!is_wanted_ || !queue_.key_survey || !on_due_) return false;
    if (!is_sweeping_.exchange(true)) sweeping_.start();
    if (!is_on()) return false;
    const std::lock_guard reading(reading_mutex_);
    const Time now = queue_.timeline.now();
    if (is_woken_.exchange(false) || now >= read_at_ + new_jobs_interval) {
        bool can_list = true;
        read_at_ = {};
        new_jobs_.read([&](const Value& key) {
            const auto id = as_id(key);
            can_list = can_list && id;
            const std::lock_guard lock(mutex_);
            if (id) candidates_.add(*id);
        });
        read_at_ = now;
        if (!can_list) turn_off(now + pause_after_giving_up);
    }
    const std::lock_guard lock(mutex_);
    if (!candidates_.add_due(queue_.clock.now())) look_at_all();
    return is_on();
} catch (const Error& error) {
    // After a failover or a restore, the ids may start lower.
    if (error.code() == ErrorCode::schema || db::is_outage(error)) turn_off();
    throw;
}

bool KeyWatch::has_candidates() const {
    const std::lock_guard lock(mutex_);
    return candidates_.size() > 0;
}

KeyWatch::Examined KeyWatch::examine(const CandidateKeys::Range& range, std::size_t count) try {
    count = std::clamp<std::size_t>(count, 1, max_examined);
    std::unique_lock lock(mutex_);
    const auto read_at = candidates_.stamp();
    auto keys =
        candidates_.first_of(range, count + 1, [&](const Id& key) { return is_excluded(key); });
    lock.unlock();
    Examined examined;
    if (keys.empty()) return examined;
    if (keys.size() > count) {
        keys.pop_back();
        examined.last = keys.back();
    }
    auto inputs = queue_.inputs();
    inputs.ids = sql::list_of_keys(queue_.dialect, keys);
    inputs.limit = std::ssize(keys);
    const auto rows =
        queue_.read(std::array{query::bind(queue_.key_survey.value().listed_keys, inputs)}).front();
    lock.lock();
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto key = as_id(rows.at(i, 0));
        if (!key) continue;
        const auto state = sql::read_key_state(rows.at(i, 1));
        if (state == KeyState::free) examined.free.push_back(*key);
        if (!state || state == KeyState::dead ||
            (state == KeyState::delayed && has_timer_for(*key, rows.at(i, 2))))
            candidates_.remove(*key, read_at);
    }
    std::ranges::sort(examined.free);
    return examined;
} catch (const Error& error) {
    // The database may reject one of the keys. A walk lists none.
    if (!error.retryable() && !db::is_outage(error)) turn_off();
    throw;
}

bool KeyWatch::has_timer_for(const Id& key, const Value& time) {
    const auto due_at = queue_.table.time(Role::due_at).decode(time);
    if (due_at && !lifecycle::is_wait_mark(due_at)) candidates_.add_at(*due_at, key);
    return due_at.has_value();
}

bool KeyWatch::is_excluded(const Id& key) const {
    return excluded_.size() > 0 && excluded_.contains(rowq::to_string(key), queue_.timeline.now());
}

void KeyWatch::turn_off(Time not_before) {
    const std::lock_guard lock(mutex_);
    phase_ = Phase::off;
    candidates_ = CandidateKeys(candidates_.stamp());
    next_start_ = std::max(next_start_, not_before);
}

// Claims report the errors that this may meet.
KeyWatch::Time KeyWatch::sweep(Time now) {
    const Time next_step = sweeping_.next_tick(is_on() ? sweep_interval : sweep_interval_while_off);
    if (!is_wanted_ ||
        !sql::has_key_index(queue_.dialect, queue_.table, queue_.schema->catalog())) {
        turn_off();
        return next_step;
    }
    std::unique_lock lock(mutex_);
    if (now < next_start_ || queue_.gate->locked()) return next_step;
    lock.unlock();
    if (phase_ == Phase::off) lap_.is_quick = false;
    if (!lap_.is_quick && now >= next_quick_lap_ && needs_quick_lap_.exchange(false) && is_on())
        lap_ = {.is_quick = true, .began = now};

    std::size_t keys = 0;
    bool has_more = sweep_page(lap_.is_quick ? keys_per_quick_page : swept_keys_per_step, keys);
    for (int page = 1; has_more && page < max_swept_pages && keys < swept_keys_per_step; ++page)
        has_more = sweep_page(static_cast<std::int64_t>(swept_keys_per_step), keys);
    if (lap_.is_quick && is_on()) on_due_();

    lock.lock();
    const bool may_start = phase_ == Phase::off && now >= next_start_;
    lock.unlock();
    if (may_start && std::max(lap_.waiting, excluded_.size()) >= many_keys) {
        const std::lock_guard reading(reading_mutex_);
        lap_ = {.is_quick = new_jobs_.start(), .began = now};
        if (lap_.is_quick)
            phase_ = Phase::starting;
        else
            turn_off(now + pause_after_giving_up);
    } else if (!has_more) {
        end_lap();
    }
    if (lap_.is_quick) return now;
    return needs_quick_lap_ ? std::min(std::max(now, next_quick_lap_), next_step) : next_step;
}

// Returns whether further keys follow.
bool KeyWatch::sweep_page(std::int64_t limit, std::size_t& keys) {
    const auto& plan = queue_.key_survey.value();
    auto inputs = queue_.inputs();
    inputs.limit = limit;
    inputs.key = lap_.after.value_or(Null{});
    const std::array calls{query::bind(lap_.after ? plan.next_page : plan.first_page, inputs)};
    const auto rows = queue_.database.read(calls, claim_limits).front();
    std::int64_t size = 0;
    bool can_list = true;
    std::unique_lock lock(mutex_);
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        size += as_integer(rows.at(i, 3)).value_or(1);
        const auto key = as_id(rows.at(i, 0));
        const auto state = sql::read_key_state(rows.at(i, 1));
        can_list = can_list && key;
        if (!key || !state) continue;
        const bool waits = state == KeyState::delayed || state == KeyState::dead;
        if (waits || is_excluded(*key)) ++lap_.waiting;
        if (phase_ == Phase::off || state == KeyState::dead) continue;
        if (!waits || !has_timer_for(*key, rows.at(i, 2))) candidates_.add(*key);
    }
    const bool gives_up = !can_list || candidates_.size() > max_candidates;
    lock.unlock();
    if (gives_up) {
        turn_off(queue_.timeline.now() + pause_after_giving_up);
        lap_ = {};
        return false;
    }
    keys += rows.rows();
    if (rows.rows() > 0) lap_.after = rows.at(rows.rows() - 1, 0);
    return size >= limit;
}

// The margin keeps a queue near the threshold from starting again and again.
void KeyWatch::end_lap() {
    const Time now = queue_.timeline.now();
    if (lap_.is_quick) next_quick_lap_ = now + rest_after_quick_lap * (now - lap_.began);
    const auto waiting = std::max(std::exchange(lap_, {}).waiting, excluded_.size());
    if (waiting < many_keys / 2) return turn_off();
    auto starting = Phase::starting;
    if (phase_.compare_exchange_strong(starting, Phase::on)) on_due_();
}

} // namespace rowq::detail::claim
