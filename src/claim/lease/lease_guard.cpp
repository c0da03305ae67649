#include "claim/lease/lease_guard.hpp"

#include <array>
#include <utility>
#include <vector>

namespace rowq::detail::claim {

// An error is not reported here: the renewals report an outage, and the jobs their expiry.
std::set<Id> LeaseGuard::hold(const std::set<Id>& ids, const db::Limits& limits) {
    const auto& plan = std::get<sql::LeasePlan>(queue_.plan.claim).guard;
    try {
        if (plan && !ids.empty() && !queue_.database.server().shares_sessions) {
            change_locks(*plan, ids, limits);
            std::set<Id> held;
            for (const auto& entry : locks_) held.insert(entry.first);
            return held;
        }
    } catch (const Error&) { // NOLINT(bugprone-empty-catch): continues below
    }
    session_.reset();
    locks_.clear();
    return {};
}

// Commits the previous transaction and begins the next in one round trip, so that the session is
// never idle without a time limit.
void LeaseGuard::change_locks(
    const sql::LeasePlan::Guard& plan, const std::set<Id>& ids, const db::Limits& limits) {
    if (!session_) session_ = queue_.database.connect_unpooled();
    std::vector<Id> wanted;
    std::vector<db::Call> calls;
    for (const auto& id : ids) {
        if (locks_.contains(id)) continue;
        wanted.push_back(id);
        calls.push_back(query::bind(plan.lock, {.id = id}));
    }
    for (const auto& [id, lock] : locks_) {
        if (!ids.contains(id)) calls.push_back(query::bind(plan.unlock, {.lock = lock}));
    }
    std::erase_if(locks_, [&](const auto& entry) { return !ids.contains(entry.first); });

    const std::array idle{query::bind(plan.limit_idle_time, {})};
    auto [changed, limited] = session_->run_both(
        {calls, {.begin = !session_->in_transaction(), .commit = true, .limits = limits}},
        {idle, {.begin = true, .limits = limits}});
    if (changed.error) throw Error(*changed.error);
    if (limited.error) throw Error(*limited.error);
    for (std::size_t i = 0; i < wanted.size(); ++i) {
        if (changed.results[i].rows() == 0) continue;
        auto lock = read_claimed(plan.lock, changed.results[i], 0).lock;
        if (lock) locks_.emplace(wanted[i], std::move(*lock));
    }
}

} // namespace rowq::detail::claim
