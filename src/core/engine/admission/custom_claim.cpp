#include "core/engine/admission/custom_claim.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace rowq::detail::admission {

namespace {

// Bounds of the query's {limit}.
constexpr std::size_t min_chosen_ids = 32;
constexpr std::size_t max_chosen_ids = 1'000'000;

// How many more ids than it needs one claim statement is given, at most.
constexpr std::size_t max_surplus_ids = 1'000;

} // namespace

claim::ClaimResult CustomClaim::claim(const claim::ClaimRequest& request) {
    const std::lock_guard lock(mutex_);
    auto claimed = search(request);
    claimed.blocked = true; // the query may choose other jobs once one of ours has finished
    return claimed;
}

claim::ClaimResult CustomClaim::search(const claim::ClaimRequest& request) {
    std::set<Id> tried;
    std::size_t limit = 2 * (std::exchange(skipped_, 0) + request.limit);
    for (bool more = true; more && !request.stop.stop_requested(); limit *= 8) {
        limit = std::clamp(limit, min_chosen_ids, max_chosen_ids);
        auto found = run_query(limit, request);
        more = found.rows() >= limit && limit < max_chosen_ids;
        std::vector<Id> ids;
        for (std::size_t i = 0; i < found.rows(); ++i) {
            auto row = query::read_claimed(queue_.plan.custom.claim.value(), found, i);
            if (row.has_id && tried.insert(row.content.id).second)
                ids.push_back(std::move(row.content.id));
        }
        for (std::span<const Id> rest(ids); !rest.empty() && !request.stop.stop_requested();) {
            const auto page = rest.first(std::min(rest.size(), request.limit + max_surplus_ids));
            rest = rest.subspan(page.size());
            auto claimed = claim_among(page, request);
            claimed.full |= more || !rest.empty();
            if (!claimed.rows.empty()) return claimed;
        }
    }
    // claim::Claims also make crashed jobs pending again, and the query cannot see them before that.
    if (tried.empty() && queue_.table.writes_running()) return claim_among({}, request);
    return {};
}

// On a server, plans the query with the default settings: rowq's would rule out sorts and most joins.
db::Result CustomClaim::run_query(std::size_t limit, const claim::ClaimRequest& request) {
    auto* const pool = queue_.database.pool();
    const auto connection = pool != nullptr ? pool->acquire_spare(acquire_mutex_, request.stop)
                                            : db::PooledConnection();
    const auto& statement = queue_.plan.custom.claim.value();
    auto inputs = queue_.inputs(request.filter);
    inputs.limit = static_cast<std::int64_t>(limit);
    if (!connection) return query::fetch(queue_.database, statement, inputs);
    std::vector<db::Call> calls;
    for (const auto& reset : connection->planner_reset()) calls.push_back({&reset, {}});
    calls.push_back(query::bind(statement, inputs));
    const db::Frame frame{
        .begin = true, .commit = true, .limits = {.lock = std::chrono::seconds(1)}};
    return std::move(connection->run(calls, frame).back());
}

// The statements take the first available ids, but may return the jobs in another order.
claim::ClaimResult CustomClaim::claim_among(std::span<const Id> ids, claim::ClaimRequest request) {
    request.filter.chosen_ids = queue_.dialect.list_of(ids);
    auto claimed = strategy_.claim(request);
    std::map<Id, std::size_t> ranks;
    for (const auto& id : ids) ranks.emplace(id, ranks.size());
    const auto rank_of = [&](const auto& job) { return ranks[job->content.id]; };
    std::ranges::stable_sort(claimed.rows, {}, rank_of);
    skipped_ += claimed.rows.empty() ? ids.size() : rank_of(claimed.rows.front());
    return claimed;
}

} // namespace rowq::detail::admission
