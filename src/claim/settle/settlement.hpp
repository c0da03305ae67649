// What the forms' settlements have in common.
#pragma once

#include "claim/claims.hpp"

#include <chrono>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace rowq::detail::claim {

// Forms whose settlement needs what holds the row: it is committed on the caller's thread.
class SettledAtOnce : public Claims {
public:
    void settle(Finished finished, bool) final { static_cast<void>(settled(std::move(finished))); }
    std::optional<Claimed> settle_and_claim(Finished finished, std::stop_token stop) override;

private:
    [[nodiscard]] bool settled(Finished finished);
    virtual void settle_now(Held& held, const Settlement& settlement) = 0; // throws Error
};

[[nodiscard]] std::string_view event_name(Outcome::Kind kind) noexcept;

// Warns once that a settlement is blocked. The arguments must outlive it.
class LockWaitWarning final : public db::LockWaitObserver {
public:
    // `action` names what is blocked, such as "ack".
    LockWaitWarning(const Reports& reports, const Id& id, std::string_view action) noexcept
        : reports_(reports), id_(id), action_(action) {}
    void blocked() override;

private:
    const Reports& reports_;
    const Id& id_;
    std::string_view action_;
    bool warned_ = false;
};

// The calls of one settlement, in their order; none for a retry by letting go. token: lease form only.
using SettlementCalls = db::SmallVector<db::Call, 2>;
[[nodiscard]] SettlementCalls settlement_calls(
    const Queue& queue, const Content& content, const Settlement& settlement,
    std::optional<Timestamp> token = std::nullopt);

// The same error, told with the settlement's event and row.
[[nodiscard]] Error settlement_error(
    const Queue& queue, const Error& error, Outcome::Kind kind, const Id& id);

[[nodiscard]] bool changed_nothing(const db::Results& results) noexcept;

// Asks for the row whose settlement changed nothing.
[[nodiscard]] std::vector<db::Call> look_at(const Queue& queue, const Id& id);

// What that look says: the row is gone or taken over by another token (lock_lost, lease_lost), or the database keeps it as it is: a refused
// settlement like any other. tokens: those that the lease form tried.
[[nodiscard]] Error unchanged_error(
    const Queue& queue, Outcome::Kind kind, const Id& id, db::Results looked,
    std::span<const Timestamp> tokens = {});

} // namespace rowq::detail::claim
