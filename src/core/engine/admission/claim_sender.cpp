#include "core/engine/admission/claim_sender.hpp"

#include "core/engine/claim/custom_statements.hpp"
#include "core/engine/claim/schema_tracker.hpp"
#include "core/engine/claim/topology_guard.hpp"
#include "core/foundation/base/value_conversions.hpp"

#include <utility>

namespace rowq::detail::admission {

using claim::ClaimRequest, claim::ClaimResult;

namespace {

// Other names would make the statement fail.
std::vector<Id> listable(std::vector<std::string> names) {
    std::vector<Id> ids;
    for (auto& name : names) {
        if (is_text_id(name)) ids.emplace_back(std::move(name));
    }
    return ids;
}

} // namespace

ClaimResult ClaimSender::claim(ClaimRequest request, const Names& excluded, const Choose& choose) {
    queue_.topology->before_claim();
    queue_.schema->poll_missing_indexes(queue_);
    auto claimed =
        claim::retry_on_schema_change(queue_, [&] { return send(request, excluded, choose); });
    load_jobs(claimed);
    return claimed;
}

ClaimResult ClaimSender::send(ClaimRequest request, const Names& excluded, const Choose& choose) {
    const bool is_watched = strategy_.key_watch().catch_up() && queue_.table.ordered_by_key();
    if (choose) return choose(request);
    if (is_watched) {
        exclude(excluded, request.filter);
        return watched_groups_.claim(std::move(request));
    }
    auto keys = strategy_.excluded_keys().names();
    if (queue_.table.all_fifo_groups() && !queue_.table.ordered_by_key())
        exclude(excluded, request.filter);
    else
        keys.insert(keys.end(), excluded.begin(), excluded.end());
    exclude_keys(request.filter, std::move(keys));
    return queue_.plan.custom.claim ? custom_claim_.claim(request) : strategy_.claim(request);
}

bool ClaimSender::can_share_round_trip() const {
    return !queue_.plan.custom.claim && queue_.topology->is_current() && !selects_keys();
}

bool ClaimSender::selects_keys() const {
    return strategy_.excluded_keys().size() > 0 || strategy_.key_watch().is_on();
}

std::optional<ClaimResult> ClaimSender::settle_and_claim(
    claim::FinishedJob finished, ClaimRequest request, const Names& excluded) {
    queue_.schema->poll_missing_indexes(queue_);
    exclude(excluded, request.filter);
    std::optional<ClaimResult> claimed;
    try {
        claimed = strategy_.settle_and_claim(std::move(finished), request);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::schema) throw;
        return claim(std::move(request), excluded);
    }
    if (claimed) load_jobs(*claimed);
    return claimed;
}

// For a subscription to all FIFO groups.
void ClaimSender::exclude(const Names& groups, claim::Filter& filter) {
    filter.excluded_fifo_groups = listable({groups.begin(), groups.end()});
}

void ClaimSender::exclude_keys(claim::Filter& filter, std::vector<std::string> keys) const {
    auto names = listable(std::move(keys));
    if (queue_.table.ordered_by_key())
        filter.excluded_fifo_groups = std::move(names);
    else if (!names.empty() && queue_.table.keyed())
        filter.excluded_keys = queue_.dialect.list_of(names);
}

void ClaimSender::load_jobs(ClaimResult& claimed) try {
    queue_.topology->after_claim();
    if (queue_.plan.custom.fetch && !claimed.rows.empty())
        claim::run_custom_fetch(queue_, claimed.rows, report_);
} catch (...) {
    release(claimed);
    throw;
}

void ClaimSender::release(ClaimResult& claimed) {
    for (auto& job : claimed.rows) strategy_.release(*job, true);
}

} // namespace rowq::detail::admission
