#include "core/storage/db/connection_budget.hpp"

#include <algorithm>
#include <numeric>

namespace rowq::detail::db {

namespace {

constexpr std::size_t engine_connections = 2;
// These include the blocked ones: both lanes of the settler and a few services, or renewals in a few tables.
constexpr std::size_t max_engine_connections = 8, max_renewal_connections = 4;
constexpr std::size_t max_application_connections = 16;
// For transactions that no subscription has announced, such as a push that waits for a unique key.
constexpr std::size_t unreserved_held_connections = 2;

} // namespace

ConnectionBudget::ConnectionBudget(std::size_t size) : fixed_size_(size) {
    timed_.reserve(max_engine_connections + max_renewal_connections);
}

void ConnectionBudget::reserve(std::size_t connections) noexcept {
    auto& raised = fixed_size_ == automatic ? reserved_ : fixed_size_;
    raised = std::max(raised, connections);
}

bool ConnectionBudget::admits(Use use, Time now, std::size_t others) const noexcept {
    if (fixed_size_ != automatic) {
        const std::size_t shared = fixed_size_ - (has_renewals_ && fixed_size_ > 2 ? 1 : 0);
        if (in_use() >= fixed_size_) return false;
        if (use == Use::held && count(use) + 1 >= shared) return false;
        return use == Use::renewal || in_use() - count(Use::renewal) < shared;
    }
    switch (use) {
    case Use::application: return count(use) < max_application_connections;
    case Use::held: return count(use) < reserved_ + unreserved_held_connections;
    case Use::renewal: return count(use) < max_renewal_connections && unblocked(use, now) == 0;
    case Use::engine: break;
    }
    return count(use) < max_engine_connections &&
           unblocked(use, now) + unblocked(Use::renewal, now) + others < engine_connections;
}

std::size_t ConnectionBudget::unblocked(Use use, Time now) const noexcept {
    return static_cast<std::size_t>(std::ranges::count_if(timed_, [&](const Timed& one) {
        return one.permit.use == use && now < one.since + blocked_after;
    }));
}

ConnectionBudget::Permit ConnectionBudget::take(Use use, Time now) noexcept {
    const Permit permit{use, ++last_number_};
    ++counts_[static_cast<std::size_t>(use)];
    if (fixed_size_ == automatic && (use == Use::engine || use == Use::renewal))
        timed_.push_back({permit, now});
    return permit;
}

void ConnectionBudget::restart(const Permit& permit, Time start) noexcept {
    for (auto& one : timed_) {
        if (one.permit.number == permit.number) one.since = start;
    }
}

void ConnectionBudget::give_back(const Permit& permit) noexcept {
    --counts_[static_cast<std::size_t>(permit.use)];
    std::erase_if(timed_, [&](const Timed& one) { return one.permit.number == permit.number; });
}

std::size_t ConnectionBudget::size() const noexcept {
    if (fixed_size_ != automatic) return fixed_size_;
    return max_engine_connections + max_renewal_connections + max_application_connections +
           unreserved_held_connections + reserved_;
}

std::size_t ConnectionBudget::in_use() const noexcept {
    return std::accumulate(counts_.begin(), counts_.end(), std::size_t{0});
}

} // namespace rowq::detail::db
