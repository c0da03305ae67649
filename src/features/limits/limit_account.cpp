#include "features/limits/limit_account.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::limits {

using namespace std::chrono_literals;

namespace {

constexpr std::int64_t stock_divisor = 8;
// A stock is verified in the background, shortly before a claim would have to do that.
constexpr auto stock_check_interval = 800ms;
// How long a slot is left to a waiting job set that has stopped asking for it.
constexpr auto waiting_validity = 2'000ms;

} // namespace

LimitAccount::LimitAccount(Limit limit, std::chrono::milliseconds lease)
    : limit_(std::move(limit)),
      lease_(std::max<Duration>(lease, 1s)),
      renewal_interval_(std::clamp<Duration>(lease_ / 8, 250ms, 5s)) {}

void LimitAccount::set_limit(const Limit& limit) {
    if (limit == limit_) return;
    if (limit.rate != limit_.rate) {
        unused_tokens_ = 0;
        stock_ = {};
    }
    limit_ = limit;
    turn_ = {};
    invalidate();
}

std::optional<LimitAccount::Grant> LimitAccount::try_reserve(
    std::int64_t jobs, Time now, Duration lead) {
    if (const Time room = await_room(now); room > now) return Grant{.retry_at = room};
    if (limit_.concurrency) {
        if (spare_slots(now) < jobs && now >= no_slots_until_) return std::nullopt;
        jobs = std::min(jobs, spare_slots(now));
    }
    Grant grant{.jobs = jobs, .retry_at = running_ + jobs < held_ ? Time{} : no_slots_until_};
    if (limit_.rate) {
        const auto database_time = [&](Time reading) {
            return database_time_ + std::chrono::duration_cast<Duration>(now - reading);
        };
        if (now >= verified_until_ || !stock_.has(jobs, database_time(answered_at_)))
            return std::nullopt;
        take_from_stock(grant, database_time(read_at_) + lead);
    }
    running_ += jobs;
    return grant;
}

void LimitAccount::take_from_stock(Grant& grant, Timestamp latest_start) {
    grant.taken_at = stock_.take(grant.jobs, limit_.rate.value(), latest_start);
    grant.rate = limit_.rate;
    grant.price = 0;
}

LimitAccount::Time LimitAccount::await_room(Time now) noexcept {
    is_awaited_ = true;
    return std::max(
        unused_tokens_ > 0 ? Time{} : no_tokens_until_,
        spare_slots(now) > 0 ? Time{} : no_slots_until_);
}

void LimitAccount::add_job() noexcept {
    ++running_;
    invalidate();
}

void LimitAccount::finish_job(Time now) noexcept {
    last_job_ = now;
    if (yields_) verified_until_ = no_slots_until_ = {};
    free_slots(1, now);
}

void LimitAccount::free_slots(std::int64_t count, Time now) noexcept {
    if (running_ >= held_) spare_since_ = now;
    running_ -= count;
}

void LimitAccount::refund(const Grant& grant, std::int64_t count) noexcept {
    if (!grant.rate || grant.rate != limit_.rate || count == 0) return;
    if (grant.price == 0) return stock_.put_back(count, grant.taken_at);
    if (unused_tokens_ == 0 || grant.taken_at < unused_since_) unused_since_ = grant.taken_at;
    unused_tokens_ += count * grant.price;
}

LimitAccount::Update LimitAccount::plan(
    const LimitUsage& usage, Timestamp now, const Holder& holder, std::int64_t jobs,
    Duration lead) const {
    Update update{
        .usage = usage, .planned_at = now, .limit = limit_, .granted = jobs, .lead = lead};
    auto& waiting = update.usage.waiting;
    const auto waiting_ahead =
        std::ranges::find(waiting, holder.job_set, &Holding::job_set) - waiting.begin();
    std::int64_t free = limit_.concurrency.value_or(0) - waiting_ahead - running_;
    for (const auto& holding : usage.slots) free -= holding.holder == holder.id ? 0 : holding.count;
    if (limit_.concurrency) update.granted = std::clamp<std::int64_t>(free, 0, jobs);
    const bool is_refused = jobs > 0 && update.granted == 0;

    plan_tokens(update, holder);
    plan_slots(update, holder, free - update.granted);
    update.slots_taken = total(update.usage.slots) + waiting_ahead;

    auto own = waiting.begin() + waiting_ahead;
    const bool has_slot =
        std::ranges::count(update.usage.slots, holder.job_set, &Holding::job_set) > 0;
    update.waits = is_refused && !has_slot;
    if (has_slot && own != waiting.end()) waiting.erase(own);
    if (update.waits && own == waiting.end())
        own = waiting.insert(own, {.count = 1, .job_set = holder.job_set});
    if (update.waits && own->expires < now + waiting_validity / 2)
        own->expires = now + waiting_validity;
    update.changed = update.usage != usage;
    return update;
}

bool LimitAccount::wants_stock(std::int64_t granted) const noexcept {
    return !is_closed_ && (running_ + granted > 0 || read_at_ < last_job_ + stock_linger);
}

// Lowers the grant to the tokens that there are.
void LimitAccount::plan_tokens(Update& update, const Holder& holder) const {
    if (!limit_.rate) return; // a stock expires by itself
    auto& usage = update.usage;
    const Timestamp now = update.planned_at;
    TokenBucket bucket(*limit_.rate, usage.refilled_at, now);
    bucket.refund(update.refunded = unused_tokens_, unused_since_);
    update.turn = turn_;
    if (unused_tokens_ > 0) update.turn.cancel(usage.last_turn);
    update.stock = stock_;
    const bool may_stock = !limit_.per_partition_key && TokenStock::suits(*limit_.rate);
    update.stock.refill(
        usage, bucket, holder.id, update.granted, may_stock && wants_stock(update.granted), now);

    bucket = TokenBucket(*limit_.rate, bucket.refilled_at(), now, update.lead);
    if (!update.stock.is_open()) {
        // The claim has counted on the stock. The next one prefetches less.
        if (update.lead > TokenBucket::max_lead(*limit_.rate)) update.granted = 0;
        const auto price = TokenStock::price(usage);
        update.granted =
            update.turn.take(update.granted * price, bucket, usage.last_turn, now) / price;
    }
    usage.refilled_at = bucket.refilled_at();
    update.next_token = bucket.time_of(1);
}

// Running jobs keep their slots even beyond the limit, so that no other job starts in their place.
// A stock takes only a small part of the `free` slots, so it is gone before the limit is reached.
void LimitAccount::plan_slots(Update& update, const Holder& holder, std::int64_t free) const {
    auto& slots = update.usage.slots;
    auto own = std::ranges::find(slots, holder.id, &Holding::holder);
    if (own == slots.end()) own = slots.insert(own, {.holder = holder.id});
    const std::int64_t needed = limit_.concurrency ? running_ + update.granted : 0;
    const std::int64_t wanted = needed > own->count ? needed + needed / 2 + 1 : own->count;
    const std::int64_t max_spare =
        wants_stock(update.granted) ? std::max<std::int64_t>(free / stock_divisor, 0) : 0;

    Holding holding{holder.id, std::min(wanted, needed + max_spare), own->expires, holder.locked};
    holding.job_set = holder.job_set;
    holding.spare = holding.count - needed;
    // A holding must outlast any lease that is taken or renewed before the holding's next renewal.
    const Timestamp needed_until = update.planned_at + lease_ + renewal_interval_;
    if (holding != *own || holding.expires <= needed_until)
        holding.expires = needed_until + renewal_interval_;
    *own = update.holding = holding;
    if (holding.count == 0) slots.erase(own);
}

LimitAccount::Grant LimitAccount::commit(const Update& update, Time read_at, Time now) {
    const auto& concurrency = update.limit.concurrency;
    running_ += update.granted;
    held_ = update.holding.count;
    has_spare_slots_ = update.holding.spare > 0;
    stock_ = update.limit.rate == limit_.rate ? update.stock : TokenStock();
    unused_tokens_ -= std::min(update.refunded, unused_tokens_);
    stale_ = false;
    exceeded_ = concurrency && total(update.usage.slots) > *concurrency;
    yields_ = concurrency && update.slots_taken > *concurrency;
    verified_until_ = exceeded_ ? Time{} : read_at + std::min<Duration>(renewal_interval_, 1s);
    spare_since_ = answered_at_ = now;
    read_at_ = read_at;
    database_time_ = update.planned_at;
    is_awaited_ = false;
    turn_ = update.limit == limit_ ? update.turn : RateTurn();
    next_retry_ = {};
    schedule_slot_poll(update);

    // Another process may yet return tokens that it took for a claim that found nothing. So a long
    // wait is checked after a second, and then at doubling intervals.
    if (update.granted > 0 || last_grant_ == Time{}) last_grant_ = now;
    const auto max_wait = std::max<Time::duration>(now - last_grant_, 1s);
    const auto local = [&](Timestamp time) -> Time {
        return time > update.planned_at ? now + (time - update.planned_at) : Time{};
    };
    next_token_ = local(update.next_token);
    no_tokens_until_ = std::min(local(turn_.next_visit()), now + max_wait);

    Grant grant{
        update.granted, std::max({now, no_slots_until_, no_tokens_until_}), update.planned_at,
        update.limit.rate, TokenStock::price(update.usage)};
    if (stock_.is_open())
        take_from_stock(
            grant, database_time_ + std::chrono::ceil<Duration>(now - read_at) + update.lead);
    if (update.limit != limit_ || (concurrency && running_ > held_)) invalidate();
    return grant;
}

void LimitAccount::schedule_slot_poll(const Update& update) {
    const auto& concurrency = update.limit.concurrency;
    if (!concurrency || update.slots_taken < *concurrency) {
        full_since_.reset();
        no_slots_until_ = {};
        return;
    }
    if (!full_since_) full_since_ = read_at_;
    const auto longest = update.waits ? waiting_poll_interval : max_slot_poll_interval;
    no_slots_until_ =
        read_at_ + std::clamp<Time::duration>(read_at_ - *full_since_, slot_poll_interval, longest);
    if (held_ == 0 || exceeded_) return;
    // Its own slots must be verified in time. If it has all slots, no other process can free one.
    if (held_ == *concurrency || verified_until_ < no_slots_until_)
        no_slots_until_ = verified_until_;
}

void LimitAccount::fail(Time now) noexcept {
    invalidate();
    unused_tokens_ = 0;
    next_retry_ = now + std::min<Duration>(renewal_interval_, 1s);
}

void LimitAccount::invalidate() noexcept {
    stale_ = stale_ || limit_.concurrency || held_ > 0;
    verified_until_ = no_slots_until_ = no_tokens_until_ = next_token_ = {};
}

bool LimitAccount::needs_sync(Time now) const noexcept {
    if (now < next_retry_) return false;
    if (stale_ || unused_tokens_ > 0) return true;
    if (held_ > running_ && (is_closed_ || (!has_spare_slots_ && now >= spare_since_ + linger)))
        return true;
    if ((has_spare_slots_ || !stock_.is_empty()) && now >= read_at_ + stock_check_interval)
        return true;
    return held_ > 0 && now >= read_at_ + renewal_interval_;
}

// A poll joins in the second half of its interval, so that the polls of all keys end up together.
// A free slot of a full limit is about to be reused, and a synchronization would give it away.
bool LimitAccount::joins_sync(Time now) const noexcept {
    return is_full() && is_awaited_ && held_ <= running_ &&
           now >= read_at_ + (no_slots_until_ - read_at_) / 2;
}

bool LimitAccount::is_idle(Time now) const noexcept {
    return running_ == 0 && held_ == 0 && !stale_ && unused_tokens_ == 0 && stock_.is_empty() &&
           now >= std::max({no_slots_until_, no_tokens_until_, last_job_}) + 1s;
}

} // namespace rowq::detail::limits
