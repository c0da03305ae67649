// Settlement code shared by all claim strategies.
#pragma once

#include "core/engine/claim/claims.hpp"

#include <chrono>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace rowq::detail::claim {

[[nodiscard]] std::string_view event_name(Outcome::Type kind) noexcept;

// Warns once that a settlement is blocked. The arguments must outlive it.
class LockWaitWarning final : public db::LockWaitObserver {
public:
    // `action` names what is blocked, such as "ack".
    LockWaitWarning(const ClaimCallbacks& callbacks, const Id& id, std::string_view action) noexcept
        : callbacks_(callbacks), id_(id), action_(action) {}
    void blocked() override;

private:
    const ClaimCallbacks& callbacks_;
    const Id& id_;
    std::string_view action_;
    bool warned_ = false;
};

// The statements of one settlement, in order. Empty for a retry that only has to release a lock.
// `token` applies to the lease strategy only.
using SettlementCalls = SmallVector<db::Call, 2>;
[[nodiscard]] SettlementCalls settlement_calls(
    const Queue& queue, const Content& content, const Settlement& settlement,
    std::optional<Timestamp> token = std::nullopt);

// The statements that release an unstarted job and refund its attempt.
[[nodiscard]] inline SettlementCalls release_calls(
    const Queue& queue, const Content& content, std::optional<Timestamp> token = std::nullopt) {
    return settlement_calls(
        queue, content, {.kind = Outcome::Type::retry, .unstarted = true}, token);
}

// Adds the outcome's name and the job's id to `error`.
[[nodiscard]] Error settlement_error(
    const Queue& queue, const Error& error, Outcome::Type kind, const Id& id);

// Whether the job is acked and its handler has writes that must commit with that ack.
[[nodiscard]] bool acks_writes(const FinishedJob& job);

// The error for a job whose batch of `size` jobs failed to commit because of `cause`.
[[nodiscard]] Error batch_error(const Error& cause, std::size_t size);
// The reason why a batch's writes cannot commit after shutdown has taken some of its jobs away.
[[nodiscard]] Error incomplete_batch_error();

[[nodiscard]] bool changed_nothing(const db::Results& results) noexcept;

// Builds the query that inspects a row after its settlement changed nothing.
[[nodiscard]] std::vector<db::Call> find_row_calls(const Queue& queue, const Content& job);

// Explains why a settlement changed nothing, given the result of find_row_calls(). The code is
// `lock_lost` or `lease_lost` if the row is gone or has another token, and `database` if the
// database ignored the change. `tokens` are the lease tokens that were tried.
[[nodiscard]] Error unchanged_error(
    const Queue& queue, Outcome::Type kind, const Id& id, db::Results found_rows,
    std::span<const Timestamp> tokens = {});

} // namespace rowq::detail::claim
