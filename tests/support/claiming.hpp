// The claims of one subscription without its broker: each made, kept and settled when the test says so.
#pragma once

#include "claim/claims.hpp"
#include "claim/lease/lease_renewer.hpp"
#include "claim/preflight/startup_checks.hpp"
#include "claim/settle/settler.hpp"
#include "support/databases.hpp"

#include <rowq/table.hpp>

#include <memory>
#include <string>

namespace rowq::test {

class Claiming {
public:
    // pool_size: connections at most; a row in work may keep one.
    Claiming(
        const TestDatabase& database, const rowq::Table<void>& table, std::string group = "q",
        std::size_t pool_size = 10);

    using HeldPtr = std::unique_ptr<detail::claim::Held>;

    // Returns once the next claim may look at the head again, which a slow one puts off.
    [[nodiscard]] detail::claim::Claimed claim(std::size_t n = 1);

    // The next row; null if there is none.
    [[nodiscard]] HeldPtr next();

    // Returns when it is committed; throws what refused it. The claims are told of a row that returns, as a subscription does.
    void settle(HeldPtr held, Outcome::Kind outcome = Outcome::Kind::ack);
    void release(HeldPtr held);

    // A row has entered.
    void wake() { claims_->wake(""); }

private:
    std::string group_;
    std::unique_ptr<detail::db::Database> database_;
    Clock clock_;
    detail::Table table_;
    detail::SubscriptionOptions options_;
    detail::claim::Queue queue_;
    detail::claim::DisconnectMonitor monitor_;
    detail::claim::Settler settler_;
    detail::claim::LeaseRenewer renewer_;
    std::unique_ptr<detail::claim::Claims> claims_;
};

[[nodiscard]] inline std::string id_of(const Claiming::HeldPtr& held) {
    return held ? rowq::to_string(held->content.id) : "none";
}

} // namespace rowq::test
