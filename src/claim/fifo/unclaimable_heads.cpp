#include "claim/fifo/unclaimable_heads.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

namespace rowq::detail::claim {

namespace {

// If the database rejects the claim of a FIFO group's first job, it is retried after
// `blocked_group_delay`. If that is overdue by `forget_after`, the group is assumed to be gone.
constexpr std::chrono::seconds blocked_group_delay{10}, forget_after{60};

// Time limits for a claim that skips rejected heads. The shorter one applies once it has a job,
// because that job's lease is running and workers are waiting.
constexpr std::chrono::milliseconds max_search{1'000}, max_gathering{100};

} // namespace

std::vector<ClaimedRow> UnclaimableHeads::claim(
    const Scope& scope, std::size_t& n, const TryClaim& try_claim) {
    const auto now = Time::clock::now();
    std::erase_if(known_, [&](const auto& known) { return known.second + forget_after < now; });
    if (known_.empty()) {
        const auto position = group_cursor_.position();
        try {
            return try_claim(n);
        } catch (const Error& error) {
            if (!is_rejected_update(queue_, error)) throw;
        }
        group_cursor_.move_to(position); // rewind, so that no group loses its turn
    }
    auto rows = claim_skipping_blocked(scope, n, try_claim);
    n = std::max<std::size_t>(rows.size(), 1);
    return rows;
}

// Claims heads in growing steps and skips blocked groups. After an error, returns the jobs claimed
// so far, if there are any.
std::vector<ClaimedRow> UnclaimableHeads::claim_skipping_blocked(
    const Scope& scope, std::size_t n, const TryClaim& try_claim) {
    std::vector<ClaimedRow> rows;
    std::set<std::string> skipped;
    std::size_t step = 1;
    const auto started = Time::clock::now();
    const auto has_time = [&] {
        return Time::clock::now() - started < (rows.empty() ? max_search : max_gathering);
    };
    try {
        while (rows.size() < n && has_time()) {
            const auto group = next_group(scope);
            if (!group) break;
            const auto known = known_.find(*group);
            if (known != known_.end()) {
                step = 1;
                if (Time::clock::now() < known->second) {
                    if (!skipped.insert(*group).second) break; // all groups have been visited
                    group_cursor_.move_to(group);
                    continue;
                }
            }
            const auto before = rows.size();
            if (!claim_some(*group, std::min(step, n - before), try_claim, rows)) {
                step = 1;
                continue;
            }
            if (rows.size() == before) break;
            step *= 2;
        }
    } catch (...) {
        if (rows.empty()) throw;
    }
    return rows;
}

// Returns false if the database rejects the claim. If `n` is 1, `group` must be the cause and is
// recorded as blocked.
bool UnclaimableHeads::claim_some(
    const std::string& group, std::size_t n, const TryClaim& try_claim,
    std::vector<ClaimedRow>& rows) {
    const auto position = group_cursor_.position();
    try {
        auto heads = try_claim(n);
        std::move(heads.begin(), heads.end(), std::back_inserter(rows));
        if (n == 1) known_.erase(group);
        return true;
    } catch (const Error& error) {
        if (!is_rejected_update(queue_, error)) throw;
        if (n == 1) mark_blocked(group, error);
    }
    group_cursor_.move_to(position);
    return false;
}

// Returns the group that the next claim would pick, barring concurrent changes.
std::optional<std::string> UnclaimableHeads::next_group(const Scope& scope) const {
    RoundRobinCursor::Pass pass(
        group_cursor_, scope, [&](auto calls) { return queue_.database.write(calls, limits_); });
    auto groups = pass.next(1);
    return groups.empty() ? std::nullopt : std::optional(std::move(groups.front()));
}

void UnclaimableHeads::mark_blocked(const std::string& group, const Error& cause) {
    const bool reported = known_.contains(group);
    known_[group] = Time::clock::now() + blocked_group_delay;
    if (reported || !report_) return;
    report_(queue_.located(Error(
        cause.code(),
        fmt::format(
            "the first row of FIFO group \"{}\" cannot be claimed, so the group is blocked: {}",
            group, cause.text()),
        cause.details())));
}

} // namespace rowq::detail::claim
