// Claims the heads (first jobs) of FIFO groups, for subscriptions that read all groups.
#pragma once

#include "claim/fifo/round_robin_cursor.hpp"
#include "claim/unclaimable_rows.hpp"
#include "db/database.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rowq::detail::claim {

// Reads the heads of `groups`, which `way` has found in the same transaction.
[[nodiscard]] std::vector<ClaimedRow> read_heads(
    const Queue& queue, db::Transaction& transaction, const RoundRobinCursor::Way& way,
    const std::vector<std::string>& groups, const Inputs& inputs);

// Ensures that an unclaimable head blocks only its own FIFO group. Not thread safe.
class UnclaimableHeads {
public:
    using Report = UnclaimableRows::Report;
    using Take = std::function<std::vector<ClaimedRow>(std::size_t n)>;

    // `limits` are the limits for claim statements. `report` is called once when a group becomes
    // blocked.
    UnclaimableHeads(const Queue& queue, db::Limits limits, Report report, RoundRobinCursor& round)
        : queue_(queue), limits_(limits), report_(std::move(report)), round_(round) {}

    // Claims up to `n` heads with one call to `take`. If a head was rejected recently, claims in
    // smaller steps to skip it, and sets `n` to the number of rows claimed (at least 1).
    [[nodiscard]] std::vector<ClaimedRow> pass(std::size_t& n, const Take& take);

private:
    using Time = std::chrono::steady_clock::time_point;
    using Known = std::map<std::string, Time>; // the retry time of each blocked group

    [[nodiscard]] std::vector<ClaimedRow> take_past(std::size_t n, const Take& take);
    [[nodiscard]] bool take_some(
        const std::string& group, std::size_t n, const Take& take, std::vector<ClaimedRow>& rows);
    [[nodiscard]] std::optional<std::string> next_group() const;
    void refuse(const std::string& group, const Error& why);

    const Queue& queue_;
    db::Limits limits_;
    Report report_;
    RoundRobinCursor& round_;
    Known known_;
};

} // namespace rowq::detail::claim
