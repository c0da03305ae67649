// Reads the heads of groups, and claims past those that are refused.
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

// Before the next try of a head that was refused; where none comes for long, its group is gone.
constexpr std::chrono::seconds until_retry{10}, forgotten{60};

// Past such heads. The first leases have begun when the last are had, and workers wait for them.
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

// A group in which a lease has ended looks like one in work until it is cleared, and few have one: then all are read again, one by one.
std::vector<ClaimedRow> read_heads(
    const Queue& queue, db::Transaction& transaction, const RoundRobinCursor::Way& way,
    const std::vector<std::string>& groups, const Inputs& inputs) {
    const auto& statement = queue.statements.due_heads;
    if (statement.empty()) return read_each_head(queue, transaction, groups, inputs);
    auto wanted = inputs;
    wanted.now = queue.inputs().now; // not before that of the look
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
        round_.came_to(place); // whose turn it was has not had it
    }
    auto rows = take_past(n, take);
    n = std::max<std::size_t>(rows.size(), 1);
    return rows;
}

// What has been had is not lost for an error behind it.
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
                    if (!passed.insert(*group).second) break; // once around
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

// False: refused, and remembered if it was for this group's sake.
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

// Whose head the next claim takes, unless another comes before it.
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
            "the first row of group \"{}\" cannot be claimed, and the group waits: {}", group,
            why.text()),
        why.details())));
}

} // namespace rowq::detail::claim
