// The first rows of groups, where one subscription claims from all of them.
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

// Those of the groups that a way has found, in its transaction.
[[nodiscard]] std::vector<ClaimedRow> read_heads(
    const Queue& queue, db::Transaction& transaction, const RoundRobinCursor::Way& way,
    const std::vector<std::string>& groups, const Inputs& inputs);

// A head that the database lets nobody claim keeps its group waiting, but no other. Not thread safe: one claim at a time.
class UnclaimableHeads {
public:
    using Report = UnclaimableRows::Report;
    using Take = std::function<std::vector<ClaimedRow>(std::size_t n)>;

    // limits: of a claim. report: hears of each such group once, until its head could be had.
    UnclaimableHeads(const Queue& queue, db::Limits limits, Report report, RoundRobinCursor& round)
        : queue_(queue), limits_(limits), report_(std::move(report)), round_(round) {}

    // Takes up to n heads together. Where one was refused not long ago, in several steps past it: n is then what they brought.
    [[nodiscard]] std::vector<ClaimedRow> pass(std::size_t& n, const Take& take);

private:
    using Time = std::chrono::steady_clock::time_point;
    using Known = std::map<std::string, Time>; // groups, and when each is tried again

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
