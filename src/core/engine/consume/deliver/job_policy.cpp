#include "core/engine/consume/deliver/job_policy.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/model/lifecycle/encoding.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::consume {

namespace {

using namespace std::chrono_literals;

bool jobs_can_die(const TableSpec& table, const SubscriptionOptions& options) noexcept {
    return table.has_dead_state() || !options.dead_letter.empty();
}

// The 25 attempts are those of River and Sidekiq. Their delays add up to 8.5 days, and to half of
// that with the most jitter, which still outlasts a long weekend. Delays that are kept in memory
// end with each restart, so they stay short and lead to no limit.
JobPolicy default_policy(const TableSpec& table, const SubscriptionOptions& options) {
    if (jobs_can_die(table, options) && table.has(Role::attempt) && table.has(Role::due_at))
        return {
            .max_attempts = default_max_attempts, .has_default_limit = true, .backoff = {1s, 24h}};
    return {.backoff = {1s, 5min}};
}

// `owner` starts the message of an error.
JobPolicy overridden(JobPolicy policy, const JobOptions& options, const std::string& owner) {
    const auto require = [&](bool condition, const char* rule) {
        if (!condition) throw Error(ErrorCode::invalid_config, owner + rule);
    };
    if (options.max_attempts) {
        require(options.max_attempts >= 1, "max_attempts must be at least 1");
        policy.has_default_limit = false;
        policy.max_attempts = options.max_attempts;
        if (options.max_attempts == unlimited_attempts) policy.max_attempts.reset();
    }
    if (options.backoff) {
        const auto [first, max] = *options.backoff;
        require(
            first >= 0ms && first <= max,
            "the initial backoff must be between 0 ms and the maximum backoff");
        // retry_after() clamps the bounds, which could otherwise overflow as microseconds.
        policy.backoff = {retry_after(first).delay(), retry_after(max).delay()};
    }
    if (options.timeout) {
        constexpr std::chrono::hours year{24 * 365};
        require(
            *options.timeout >= 1ms && *options.timeout <= year,
            "the timeout must be between 1 ms and 1 year");
        require(
            options.stuck_after >= 0ms && options.stuck_after <= year,
            "the timeout's stuck_after must be between 0 ms and 1 year");
        policy.timeout = options.timeout;
        policy.stuck_after = options.stuck_after;
    }
    if (options.expires) {
        require(
            *options.expires >= 1ms && *options.expires <= lifecycle::Marker::max_duration,
            "expires must be between 1 ms and 100 years");
        policy.expires = options.expires;
    }
    if (options.on_failure) policy.on_failure = options.on_failure;
    return policy;
}

// `defaults` supplies what the type cannot declare, and a bound of the backoff that it leaves out.
JobOptions declared_by(const JobType* type, const JobOptions& defaults) {
    JobOptions options;
    if (type == nullptr) return options;
    options.max_attempts = type->max_attempts;
    options.timeout = type->timeout;
    if (defaults.timeout) options.stuck_after = defaults.stuck_after;
    if (!type->backoff && !type->max_backoff) return options;
    auto [first, max] = defaults.backoff.value_or(std::pair(1'000ms, 24h));
    first = type->backoff.value_or(std::min(first, type->max_backoff.value_or(first)));
    options.backoff = {first, type->max_backoff.value_or(std::max(first, max))};
    return options;
}

} // namespace

JobPolicies::JobPolicies(
    const TableSpec& table, const SubscriptionOptions& options, const Handler& handler,
    const MiddlewareList& middleware) {
    // The more specific option wins. A subscription with one handler speaks about that handler's type,
    // and overrides it. One with several kinds only sets their defaults. A Kind overrides both.
    const auto inherited = [&](const JobType* type, const std::string& owner) {
        const auto declared = declared_by(type, options);
        auto policy = default_policy(table, options);
        policy = handler.kinds.size() > 1
                     ? overridden(overridden(policy, options, ""), declared, owner)
                     : overridden(overridden(policy, declared, owner), options, "");
        policy.middleware = middleware;
        return policy;
    };
    auto common = inherited(handler.type, "");
    common.call = handler.call;
    common.takes_delivery = handler.takes_delivery;
    fallback_ = common;
    if (handler.call || handler.call_batch) {
        KindOptions all;
        if (handler.type != nullptr)
            all.names.emplace_back(handler.type->kind);
        else if (handler.takes_no_kind && table.has(Role::kind))
            all.names.emplace_back();
        all.is_fallback = all.names.empty();
        add(all, common);
    } else if (handler.kinds.empty()) {
        throw Error(ErrorCode::invalid_config, "the subscription has no handler: add a kind");
    }
    for (const auto& kind : handler.kinds) {
        const auto owner = kind.is_fallback ? "" : fmt::format("kind \"{}\": ", kind.names.front());
        if (std::ranges::count(kind.middleware, nullptr) > 0)
            throw Error(ErrorCode::invalid_config, owner + "middleware cannot be null");
        auto policy = overridden(inherited(kind.type, owner), kind, owner);
        std::ranges::copy(kind.middleware, std::back_inserter(policy.middleware));
        policy.call = kind.call;
        policy.takes_delivery = kind.takes_delivery;
        add(kind, policy);
    }
}

void JobPolicies::add(const KindOptions& kind, const JobPolicy& policy) {
    for (const auto& name : kind.names) {
        if (!is_text_id(name))
            throw Error(ErrorCode::invalid_config, "a kind must be UTF-8 text without zero bytes");
        if (!by_kind_.emplace(name, policy).second)
            throw Error(
                ErrorCode::invalid_config,
                fmt::format("the kind \"{}\" is named twice: remove one handler or alias", name));
    }
    if (kind.is_fallback && std::exchange(has_fallback_, true))
        throw Error(ErrorCode::invalid_config, "two handlers take all other kinds: remove one");
    if (kind.is_fallback) fallback_ = policy;
    if (policy.expires) has_deadlines_ = true;
    if (policy.timeout)
        shortest_timeout_ = std::min(*policy.timeout, shortest_timeout_.value_or(*policy.timeout));
}

const JobPolicy& JobPolicies::of(const Content& job) const {
    if (by_kind_.empty()) return fallback_;
    const auto found = by_kind_.find(job.kind);
    return found == by_kind_.end() ? fallback_ : found->second;
}

std::vector<std::string> JobPolicies::claimed_kinds() const {
    std::vector<std::string> names;
    if (has_fallback_) return names;
    for (const auto& [name, policy] : by_kind_) names.push_back(name);
    std::ranges::sort(names);
    return names;
}

// Names only the kinds that differ from the fallback, because the claim's SQL lists them.
AttemptLimits JobPolicies::attempt_limits() const {
    const int common = fallback_.max_attempts.value_or(AttemptLimits::unlimited);
    AttemptLimits limits{.common = common};
    for (const auto& [kind, policy] : by_kind_) {
        const int limit = policy.max_attempts.value_or(AttemptLimits::unlimited);
        if (limit != common) limits.by_kind.emplace(kind, limit);
    }
    if (!has_fallback_ && limits.by_kind.size() == by_kind_.size()) limits.common.reset();
    return limits;
}

std::optional<Outcome> decode_error_outcome(
    const TableSpec& table, const SubscriptionOptions& options, Outcome delayed) noexcept {
    if (options.on_decode_error) return *options.on_decode_error;
    if (jobs_can_die(table, options)) return dead_letter();
    if (table.has(Role::due_at)) return delayed;
    return std::nullopt;
}

} // namespace rowq::detail::consume
