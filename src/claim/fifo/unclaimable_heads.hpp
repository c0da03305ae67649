// Handles FIFO groups whose head (first job) is rejected by a constraint or a trigger.
#pragma once

#include "claim/fifo/round_robin_cursor.hpp"
#include "claim/skipped_rows.hpp"
#include "db/database.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rowq::detail::claim {

// Ensures that an unclaimable head blocks only its own FIFO group. Not thread safe.
class UnclaimableHeads {
public:
    using TryClaim = std::function<std::vector<ClaimedRow>(std::size_t n)>;

    // `limits` are the limits for claim statements. `report` is called once when a group becomes
    // blocked.
    UnclaimableHeads(
        const Queue& queue, db::Limits limits, ErrorCallback report, RoundRobinCursor& group_cursor)
        : queue_(queue), limits_(limits), report_(std::move(report)), group_cursor_(group_cursor) {}

    // Claims up to `n` heads with one call to `try_claim`. If a head was rejected recently, claims
    // in smaller steps to skip it, and sets `n` to the number of rows claimed (at least 1).
    [[nodiscard]] std::vector<ClaimedRow> claim(
        const Scope& scope, std::size_t& n, const TryClaim& try_claim);

private:
    using Time = std::chrono::steady_clock::time_point;
    using Known = std::map<std::string, Time>; // the retry time of each blocked group

    [[nodiscard]] std::vector<ClaimedRow> claim_skipping_blocked(
        const Scope& scope, std::size_t n, const TryClaim& try_claim);
    [[nodiscard]] bool claim_some(
        const std::string& group, std::size_t n, const TryClaim& try_claim,
        std::vector<ClaimedRow>& rows);
    [[nodiscard]] std::optional<std::string> next_group(const Scope& scope) const;
    void mark_blocked(const std::string& group, const Error& cause);

    const Queue& queue_;
    db::Limits limits_;
    ErrorCallback report_;
    RoundRobinCursor& group_cursor_;
    Known known_;
};

} // namespace rowq::detail::claim
