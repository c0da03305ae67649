#include "core/engine/consume/deliver/delivery_history.hpp"

#include "core/engine/consume/deliver/job_policy.hpp"
#include "core/storage/db/pool.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <limits>

namespace rowq::detail::consume {

namespace {

// Whether the same settlement would probably fail again, as with a trigger or a foreign key.
bool is_caused_by_job(const Error& failure, const Decision& decision) {
    const auto code = failure.code();
    if (failure.connection_lost() || failure.retryable() || code == ErrorCode::batch_rolled_back)
        return false;
    const bool lost = code == ErrorCode::lease_lost || code == ErrorCode::lock_lost;
    return !lost || decision.reason == Decision::Reason::timed_out;
}

// Another process may finish the job, so a rejection is not remembered for ever.
constexpr std::chrono::minutes rejection_retention{15};
constexpr std::size_t max_rejections = 10'000;

} // namespace

bool keeps_place(const Decision& decision, const TableSpec& table) noexcept {
    if (!decision.outcome || decision.outcome == retry()) return true;
    return has_delay(*decision.outcome) && !table.has(Role::due_at);
}

bool is_stuck(const Job& job, const Error& failure) {
    return !job.ran() && is_caused_by_job(failure, job.decision());
}

void DeliveryHistory::record(const Job& job, const Error* failure) {
    const auto& outcome = job.decision().outcome;
    const bool custom_sql =
        outcome && queue_.plan.custom.settlements[static_cast<std::size_t>(outcome->type())];
    if (counts_in_memory_ && failure == nullptr) update_attempt_count(job);
    if (outcome && (failure != nullptr || has_rejections_)) track_rejection(job, failure);
    if (outcome == ack() && failure == nullptr && !custom_sql && !active_) return;

    std::unique_lock lock(mutex_);
    const auto now = queue_.timeline.now();
    const bool first_delay =
        record_locked(job, failure, custom_sql, now) && backoff_.record_return(job.id(), now);
    if (outcome && outcome->delay().count() > 0 && failure == nullptr && !custom_sql &&
        !queue_.table.has(Role::due_at))
        backoff_.delay(job.id(), now + outcome->delay());
    if (!backoff_.empty()) active_ = true;
    lock.unlock();
    if (!first_delay) return;
    reporter_.warn(
        fmt::format(
            "job {} keeps being redelivered, so it is now delayed each time; "
            "check its handler, its dead letter and any custom SQL",
            rowq::to_string(job.id())),
        &job);
}

// A rejection stays with its job while that is postponed or dead, until a later run is settled.
void DeliveryHistory::track_rejection(const Job& job, const Error* failure) {
    const std::lock_guard lock(mutex_);
    const auto now = queue_.timeline.now();
    if (failure == nullptr) {
        if (job.ran()) rejections_.erase(job.id());
        if (job.decision().outcome == ack()) last_rejection_.error.clear();
        if (now - last_rejection_.at > rejection_retention) rejections_.clear();
    } else if (is_caused_by_job(*failure, {}) && failure->code() != ErrorCode::closed) {
        if (rejections_.size() == max_rejections) rejections_.erase(rejections_.begin());
        rejections_[job.id()] = last_rejection_ = {failure->what(), now, job.fingerprint()};
    }
    has_rejections_ = !rejections_.empty() || !last_rejection_.error.empty();
}

std::map<Id, std::string> DeliveryHistory::rejections(std::size_t limit) const {
    const std::lock_guard lock(mutex_);
    const auto since = queue_.timeline.now() - rejection_retention;
    std::multimap<Time, const Id*> latest;
    for (const auto& [id, rejection] : rejections_) {
        if (rejection.at > since) latest.emplace(rejection.at, &id);
        if (latest.size() > limit) latest.erase(latest.begin());
    }
    std::map<Id, std::string> errors;
    for (const auto& [time, id] : latest) errors[*id] = rejections_.at(*id).error;
    return errors;
}

std::string DeliveryHistory::settlement_error() const {
    const std::lock_guard lock(mutex_);
    const auto age = queue_.timeline.now() - last_rejection_.at;
    return age < std::chrono::minutes(1) + queue_.lease ? last_rejection_.error : "";
}

// Updates the job's history. Returns whether the job may be due again without any backoff.
bool DeliveryHistory::record_locked(
    const Job& job, const Error* failure, bool custom_sql, Time now) {
    using Type = Outcome::Type;
    const Decision& decision = job.decision();
    const bool lost_deadlock = failure != nullptr && failure->cause() == ErrorCause::conflict &&
                               decision.outcome && !job.has_transaction();
    if (lost_deadlock || decision.reason == Decision::Reason::failover ||
        (failure != nullptr && is_failover(job, *failure))) {
        last_pending_ = now;
        has_pending_ = true;
        // The handler's writes and the attachment's effects are gone, so such a job has to run again.
        pending_outcomes_[job.id()] = {
            job.fingerprint(), job.attempt(),
            job.has_transaction() || job.attachment() != nullptr ? std::nullopt : decision.outcome,
            decision.failure};
        count_attempt(job, true, now); // the first `free_conflicts` reruns cost no attempt
        return decision.outcome.has_value();
    }
    if (!decision.outcome) {
        const bool dropped = decision.reason == Decision::Reason::dropped;
        const bool conflict = decision.reason == Decision::Reason::conflict;
        if (dropped || conflict) count_attempt(job, conflict, now);
        return dropped;
    }
    if (failure != nullptr) {
        // Batches shrink until the job at fault runs alone, and only that run counts.
        if (failure->code() == ErrorCode::batch_rolled_back &&
            (job.has_transaction() || job.follows()))
            return true;
        const bool counted_by_claim =
            failure->code() == ErrorCode::lease_lost && !job.attempt_was_raised();
        if (!counted_by_claim)
            count_attempt(
                job, job.has_transaction() && failure->cause() == ErrorCause::conflict, now);
        if (is_caused_by_job(*failure, decision)) backoff_.record_rejection(job.id(), now);
        if (is_stuck(job, *failure)) backoff_.quarantine(job.id(), now);
        return true;
    }
    const Type kind = decision.outcome->type();
    if (kind == Type::snooze || (decision.reason == Decision::Reason::postponed && job.ran()))
        return decision.outcome->delay() < RedeliveryBackoff::first_delay;
    if (kind == Type::retry || kind == Type::retry_after) {
        if (custom_sql || job.attempt_was_raised()) count_attempt(job, false, now);
        // Custom SQL may change the job's data, so the count must not depend on its fingerprint.
        if (custom_sql)
            backoff_.set_min_attempt(
                job.id(), backoff_.min_attempt(job.id(), job.fingerprint()), now);
        return custom_sql || decision.outcome->delay() < RedeliveryBackoff::first_delay;
    }
    if (custom_sql && kind != Type::dead_letter)
        backoff_.record_due_time(job.id(), job.content.due_at, now);
    // Custom SQL may leave the job due, and another subscription may move a dead letter back.
    const bool may_return = kind == Type::dead_letter || custom_sql;
    if (may_return)
        backoff_.set_min_attempt(job.id(), 0, now);
    else
        backoff_.forget(job.id());
    return may_return;
}

// Counts a run towards max_attempts although the job's row may not show it.
void DeliveryHistory::count_attempt(const Job& job, bool conflict, Time now) {
    if (!job.ran() || !has_max_attempts_) return;
    if (conflict && !backoff_.record_conflict(job.id(), now)) return;
    backoff_.set_min_attempt(
        job.id(), std::min(job.attempt(), std::numeric_limits<int>::max() - 1) + 1, now,
        job.fingerprint());
}

void DeliveryHistory::assign_attempt(Job& job) const {
    if (!counts_in_memory_) return;
    std::unique_lock lock(mutex_);
    const auto& counts = recent_attempts_.contains(job.id()) ? recent_attempts_ : older_attempts_;
    const int used = counts.contains(job.id()) ? counts.at(job.id()) : 0;
    lock.unlock();
    job.override_attempt(used + 1);
}

// Forgets a dead job too, so that it starts afresh after a redrive. Counts do not expire, because
// a retry may wait for hours behind a backlog. Another process may finish a job, so a count is
// dropped after at least `max_jobs` other jobs have failed.
void DeliveryHistory::update_attempt_count(const Job& job) {
    if (job.decision().reason == Decision::Reason::postponed && job.ran()) return; // for a step
    const auto& outcome = job.decision().outcome;
    if (!outcome || outcome->type() == Outcome::Type::snooze) return;
    constexpr std::size_t max_jobs = 250'000;
    const std::lock_guard lock(mutex_);
    if (!is_retry(*outcome)) {
        recent_attempts_.erase(job.id());
        older_attempts_.erase(job.id());
    } else if (job.ran()) {
        if (recent_attempts_.size() >= max_jobs)
            older_attempts_ = std::exchange(recent_attempts_, {});
        recent_attempts_[job.id()] = job.attempt();
    }
}

void DeliveryHistory::skip(const Job& job, std::chrono::milliseconds duration) {
    const std::lock_guard lock(mutex_);
    backoff_.skip(job.id(), queue_.timeline.now() + duration);
    active_ = true;
}

void DeliveryHistory::delay(const Job& job, std::chrono::milliseconds duration) {
    const std::lock_guard lock(mutex_);
    backoff_.delay(job.id(), queue_.timeline.now() + duration);
    active_ = true;
}

bool DeliveryHistory::delay_once(const Job& job, std::chrono::microseconds duration) {
    const std::lock_guard lock(mutex_);
    const auto now = queue_.timeline.now();
    active_ = true;
    return backoff_.delay_once(job.id(), job.attempt(), now + duration, now);
}

std::vector<Id> DeliveryHistory::skipped() const {
    if (!active_) return {};
    const std::lock_guard lock(mutex_);
    return backoff_.exclusions().skipped;
}

bool DeliveryHistory::is_failover(const Job& job, const Error& error) const {
    const auto* pool = queue_.database.pool();
    return error.cause() == ErrorCause::read_only && pool != nullptr &&
           queue_.timeline.from_real(pool->last_read_only()) >= job.claimed_at();
}

std::optional<PendingOutcome> DeliveryHistory::take_pending_outcome(const Job& job) {
    if (!has_pending_) return std::nullopt;
    // Stored outcomes expire after this long: by then, other brokers have presumably taken the
    // jobs.
    std::chrono::milliseconds retention = std::chrono::seconds(30);
    if (queue_.table.strategy() == ClaimStrategy::lease) retention += queue_.lease;
    const auto* pool = queue_.database.pool();
    const Time read_only =
        pool != nullptr ? queue_.timeline.from_real(pool->last_read_only()) : Time{};
    const std::lock_guard lock(mutex_);
    if (std::max(last_pending_, read_only) + retention < queue_.timeline.now())
        pending_outcomes_.clear();
    const auto pending = pending_outcomes_.extract(job.id());
    has_pending_ = !pending_outcomes_.empty();
    if (!pending || pending.mapped().fingerprint != job.fingerprint()) return std::nullopt;
    // If the application assigns ids, a first attempt may be a new job with the same id and data.
    const bool may_be_new = !queue_.table.find(Role::id)->generated && job.attempt() <= 1;
    if (may_be_new || job.attempt() < pending.mapped().attempt) return std::nullopt;
    return pending.mapped();
}

DeliveryHistory::History DeliveryHistory::take_history(const Job& job) {
    if (!active_ && !has_rejections_) return {};
    const std::lock_guard lock(mutex_);
    if (backoff_.excludes(job.id())) return {.excluded = true};
    const auto found = rejections_.find(job.id());
    const bool was_rejected =
        found != rejections_.end() && found->second.fingerprint == job.fingerprint();
    return {
        .settlement_was_rejected = backoff_.take_rejection(job.id()),
        .min_attempt = backoff_.min_attempt(job.id(), job.fingerprint()),
        .rejection = was_rejected ? found->second.error : ""};
}

bool DeliveryHistory::update_exclusions(Time now, admission::Exclusions& exclusions) {
    if (!active_) return false;
    const std::lock_guard lock(mutex_);
    const bool some_expire = backoff_.next_expiry() <= now;
    if (backoff_.advance(now)) {
        const auto [all, skipped] = backoff_.exclusions();
        query::ExcludedIds lists{queue_.dialect.list_of(all), queue_.dialect.list_of(skipped), all};
        excluded_ = all.empty() ? nullptr : std::make_shared<query::ExcludedIds>(std::move(lists));
    }
    exclusions = excluded_;
    active_ = !backoff_.empty();
    return some_expire;
}

claim::Filter DeliveryHistory::filter() const {
    const std::lock_guard lock(mutex_);
    return {.excluded_jobs = excluded_};
}

DeliveryHistory::Time DeliveryHistory::next_expiry() const {
    if (!active_) return Time::max();
    const std::lock_guard lock(mutex_);
    return backoff_.next_expiry();
}

bool DeliveryHistory::has_delayed() const {
    const std::lock_guard lock(mutex_);
    return backoff_.has_delayed();
}

} // namespace rowq::detail::consume
