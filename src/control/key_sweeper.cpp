#include "control/key_sweeper.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

namespace rowq::detail::control {

namespace {

constexpr std::size_t swept_keys_per_batch = 100;
// The time for each of the two kinds of work, because the thread must also read pauses.
constexpr std::chrono::milliseconds max_sweep_time{100};
constexpr std::chrono::seconds idle_sweep_interval{4};

std::vector<KeyState*> pointers_to(std::span<KeyState> states) {
    std::vector<KeyState*> pointers;
    for (auto& state : states) pointers.push_back(&state);
    return pointers;
}

} // namespace

KeySweeper::KeySweeper(
    db::Database& database, const Table& table, const Clock& clock, db::Limits limits, Wake wake)
    : database_(database), table_(table), clock_(clock), limits_(limits), wake_(std::move(wake)) {}

void KeySweeper::sweep(Time now) try {
    if (now < next_sweep_) return;
    const bool was_idle = std::exchange(next_sweep_, now + idle_sweep_interval) != Time();
    const auto read = calls_on(database_, limits_);
    if (!keys_ && !open()) return;
    const db::Call any{&keys_->statements().any, {}};
    if (was_idle && read({&any, 1}).front().rows() == 0) return;
    const auto found =
        read(std::array{any, db::Call{&keys_->statements().with_followers, {}}, select_old_keys()});
    if (found[0].rows() == 0) return;
    next_sweep_ = {};
    review_followers(keys_->decode(found[1]), Time::clock::now() + max_sweep_time);
    review_old_keys(keys_->decode(found[2]), Time::clock::now() + max_sweep_time);
} catch (const Error& error) {
    // A table may have been changed, or dropped, which is no failure.
    if (error.code() != ErrorCode::schema || !keys_ || open()) throw;
}

bool KeySweeper::open() {
    keys_.reset();
    auto opened = UniqueKeys::open(database_.kind(), table_, calls_on(database_, limits_));
    if (opened.access == TableAccess::denied)
        throw Error(
            ErrorCode::schema, "the database user may not read it",
            {.cause = ErrorCause::permission_denied});
    if (opened.keys && !opened.keys->table().catalog.columns.empty())
        keys_ = std::move(opened.keys);
    return keys_ != nullptr;
}

db::Call KeySweeper::select_old_keys() const {
    db::Call call{&keys_->statements().to_check, {}};
    call.parameters.push_back(std::int64_t{clock_.now().time_since_epoch().count()});
    call.parameters.push_back(std::int64_t{swept_keys_per_batch});
    return call;
}

// Most followers need no change, which a read shows without taking locks. The next sweep resumes
// where this one ran out of time.
void KeySweeper::review_followers(std::vector<KeyState> states, Time deadline) {
    if (next_follower_ >= states.size()) next_follower_ = 0;
    while (next_follower_ < states.size()) {
        const auto size = std::min(swept_keys_per_batch, states.size() - next_follower_);
        auto batch = pointers_to(std::span(states).subspan(next_follower_, size));
        next_follower_ += size;
        const auto now = clock_.now();
        keys_->inspect(calls_on(database_, limits_), batch, now);
        std::erase_if(
            batch, [&](const auto* one) { return review_key(*one, now).record == one->record; });
        update(batch);
        if (Time::clock::now() >= deadline) break;
    }
    if (next_follower_ >= states.size()) next_follower_ = 0;
}

void KeySweeper::review_old_keys(std::vector<KeyState> states, Time deadline) {
    while (update(pointers_to(states)) > 0 && states.size() == swept_keys_per_batch &&
           Time::clock::now() < deadline)
        states = keys_->decode(database_.read(std::array{select_old_keys()}, limits_).front());
}

std::size_t KeySweeper::update(std::span<KeyState* const> states) {
    if (states.empty()) return 0;
    std::size_t changed = 0;
    std::set<std::string> woken;
    const auto work = [&](db::Transaction& transaction) {
        const auto run = calls_in(transaction);
        const auto now = clock_.now();
        keys_->load(run, keys_->statements().try_lock, states);
        keys_->inspect(run, states, now);
        std::vector<db::Call> calls;
        changed = 0;
        for (auto* state : states) {
            const auto& record = state->record;
            const auto update = review_key(*state, now);
            if (!record.job || update.record == record) continue; // locked, deleted or unchanged
            if (update.follower_due) {
                const UniqueKeys::Lookup follower{record.queue, record.next.value(), state->next};
                keys_->inspect(run, {&follower, 1}, now, UniqueKeys::Locking::skip_locked);
                if (!state->holds_follower()) continue;
                calls.push_back(keys_->reschedule_job(follower.job.id, *update.follower_due));
                if (*update.follower_due <= now) woken.insert(record.queue);
            }
            calls.push_back(
                update.record ? keys_->save(*update.record)
                              : UniqueKeys::call_for(keys_->statements().erase, record));
            ++changed;
        }
        return transaction.finish(calls);
    };
    database_.transact(work, limits_);
    for (const auto& queue : woken) wake_(queue);
    return changed;
}

} // namespace rowq::detail::control
