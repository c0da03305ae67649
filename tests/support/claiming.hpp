// Lets a test claim and settle jobs step by step, without a broker.
#pragma once

#include "core/engine/admission/admission.hpp"
#include "core/engine/claim/claims.hpp"
#include "core/engine/claim/open_queue.hpp"
#include "core/engine/claim/settle/group_commit_settler.hpp"
#include "support/databases.hpp"

#include <rowq/table.hpp>

#include <memory>
#include <string>

namespace rowq::test {

class Claiming {
public:
    // `pool_size` limits the connections. Each job in flight may hold one.
    Claiming(
        const TestDatabase& database, const rowq::Table<void>& table, std::string group = "q",
        std::size_t pool_size = 10, const detail::SubscriptionOptions& options = {});

    using HeldPtr = std::unique_ptr<detail::claim::ClaimedJob>;

    // Claims up to `n` jobs. A slow claim postpones the next scan from the head of the queue, so
    // this also waits out that delay.
    [[nodiscard]] detail::claim::ClaimResult claim(std::size_t n = 1);

    // Like claim(), but does not wait.
    [[nodiscard]] detail::claim::ClaimResult send(const detail::admission::Request& request) {
        return admission_.claim(request);
    }
    [[nodiscard]] detail::claim::Claims& strategy() { return *claims_; }

    // Claims one job. Returns null if there is none.
    [[nodiscard]] HeldPtr next();

    // Blocks until the outcome is committed, and throws if it fails. Calls wake() after a retry, as
    // a subscription does.
    void settle(HeldPtr held, Outcome::Type outcome = Outcome::Type::ack);
    // Settles the jobs as a batch, and returns for each whether that succeeded.
    std::vector<bool> settle_all(std::vector<detail::claim::FinishedJob> jobs);
    void release(HeldPtr held);

    [[nodiscard]] const detail::claim::Queue& queue() const noexcept { return queue_; }

    // Signals that a job has become available.
    void wake() { claims_->wake(); }

private:
    std::string group_;
    std::unique_ptr<detail::db::Database> database_;
    Clock clock_;
    detail::TableSpec table_;
    detail::SubscriptionOptions options_;
    detail::claim::Queue queue_;
    detail::claim::DisconnectMonitor monitor_;
    detail::claim::Settler settler_;
    detail::runtime::Runtime runtime_;
    std::unique_ptr<detail::claim::Claims> claims_;
    detail::admission::Admission admission_{queue_, *claims_};
};

[[nodiscard]] inline std::string id_of(const Claiming::HeldPtr& held) {
    return held ? rowq::to_string(held->content.id) : "none";
}

} // namespace rowq::test
