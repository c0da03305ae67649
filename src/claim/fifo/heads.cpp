// Reads the heads of FIFO groups and skips those that cannot be claimed.
#include "claim/fifo/heads.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <set>
#include <span>
#include <utility>

namespace rowq::detail::claim {

namespace {

// A rejected head is retried after `until_retry`. If that retry is overdue by `forgotten`, the
// group is assumed to be gone.
constexpr std::chrono::seconds until_retry{10}, forgotten{60};

// Time limits for a claim that skips rejected heads. The shorter one applies once it has a job,
// because that job's lease is running and workers are waiting.
constexpr std::chrono::milliseconds max_search{1'000}, max_gathering{100};

std::vector<ClaimedRow> read_each_head(
    const Queue& queue, db::Transaction& transaction, const std::vector<std::string>& groups,
    Inputs inputs) {
    const auto& statements = queue.statements;
    const auto& head = statements.claim.empty() ? statements.candidates : statements.claim;
    std::vector<db::Call> calls;
    for (const auto& group : groups) {
        inputs.group = group;
        for (const auto& statement : statements.before_claim)
            calls.push_back(statement.call(inputs));
        calls.push_back(head.call(inputs));
    }
    auto results = transaction.run(calls);
    std::vector<ClaimedRow> rows;
    const std::size_t each = calls.size() / groups.size();
    for (std::size_t i = 0; i < groups.size(); ++i) {
        auto& found = results[(i + 1) * each - 1];
        if (found.rows() > 0) rows.push_back(read_claimed(head.statement(), found, 0));
    }
    return rows;
}

} // namespace

// Tries one statement for all groups. It misses any group with an expired lease, which looks busy
// until the lease is cleared. In that rare case, all heads are read again one by one.
std::vector<ClaimedRow> read_heads(
    const Queue& queue, db::Transaction& transaction, const RoundRobinCursor::Way& way,
    const std::vector<std::string>& groups, const Inputs& inputs) {
    const auto& statement = queue.statements.due_heads;
    if (statement.empty()) return read_each_head(queue, transaction, groups, inputs);
    auto wanted = inputs;
    wanted.now = queue.inputs().now; // must not be earlier than the time used to find the groups
    wanted.group = way.looked_behind() ? Value{*way.looked_behind()} : Value{Null{}};
    wanted.ids = queue.dialect.list_of(std::vector<Id>(groups.begin(), groups.end()));
    const std::array calls{statement.call(wanted)};
    auto found = std::move(transaction.run(calls).front());
    if (found.rows() < groups.size()) return read_each_head(queue, transaction, groups, inputs);
    std::vector<ClaimedRow> rows;
    rows.reserve(found.rows());
    for (std::size_t i = 0; i < found.rows(); ++i)
        rows.push_back(read_claimed(statement.statement(), found, i));
    return rows;
}

std::vector<ClaimedRow> UnclaimableHeads::pass(std::size_t& n, const Take& take) {
    const auto now = Time::clock::now();
    std::erase_if(known_, [&](const auto& known) { return known.second + forgotten < now; });
    if (known_.empty()) {
        const auto place = round_.place();
        try {
            return take(n);
        } catch (const Error& error) {
            if (!is_rejected_update(queue_, error)) throw;
        }
        round_.came_to(place); // rewind, so that no group loses its turn
    }
    auto rows = take_past(n, take);
    n = std::max<std::size_t>(rows.size(), 1);
    return rows;
}

// Claims heads in growing steps and skips blocked groups. After an error, returns the jobs claimed
// so far, if there are any.
std::vector<ClaimedRow> UnclaimableHeads::take_past(std::size_t n, const Take& take) {
    std::vector<ClaimedRow> rows;
    std::set<std::string> passed;
    std::size_t step = 1;
    const auto begun = Time::clock::now();
    const auto has_time = [&] {
        return Time::clock::now() - begun < (rows.empty() ? max_search : max_gathering);
    };
    try {
        while (rows.size() < n && has_time()) {
            const auto group = next_group();
            if (!group) break;
            const auto known = known_.find(*group);
            if (known != known_.end()) {
                step = 1;
                if (Time::clock::now() < known->second) {
                    if (!passed.insert(*group).second) break; // all groups have been visited
                    round_.came_to(group);
                    continue;
                }
            }
            const auto before = rows.size();
            if (!take_some(*group, std::min(step, n - before), take, rows)) {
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
bool UnclaimableHeads::take_some(
    const std::string& group, std::size_t n, const Take& take, std::vector<ClaimedRow>& rows) {
    const auto place = round_.place();
    try {
        auto heads = take(n);
        std::move(heads.begin(), heads.end(), std::back_inserter(rows));
        if (n == 1) known_.erase(group);
        return true;
    } catch (const Error& error) {
        if (!is_rejected_update(queue_, error)) throw;
        if (n == 1) refuse(group, error);
    }
    round_.came_to(place);
    return false;
}

// Returns the group that the next claim would pick, barring concurrent changes.
std::optional<std::string> UnclaimableHeads::next_group() const {
    RoundRobinCursor::Way way(round_, [&](const db::Call& call) {
        return std::move(queue_.database.write(std::span(&call, 1), limits_).front());
    });
    auto groups = way.next(1);
    return groups.empty() ? std::nullopt : std::optional(std::move(groups.front()));
}

void UnclaimableHeads::refuse(const std::string& group, const Error& why) {
    const bool told = known_.contains(group);
    known_[group] = Time::clock::now() + until_retry;
    if (told || !report_) return;
    report_(queue_.located(Error(
        why.code(),
        fmt::format(
            "the first row of group \"{}\" cannot be claimed, so the group is blocked: {}", group,
            why.text()),
        why.details())));
}

} // namespace rowq::detail::claim
