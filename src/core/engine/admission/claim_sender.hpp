// Sends the claims of one subscription, with what every strategy needs around them.
#pragma once

#include "core/engine/admission/custom_claim.hpp"
#include "core/engine/claim/claims.hpp"
#include "core/engine/claim/fifo/watched_groups.hpp"

#include <functional>
#include <optional>
#include <set>
#include <string>

namespace rowq::detail::admission {

using Names = std::set<std::string, std::less<>>; // of FIFO groups or partition keys

// Checks that the server is still fit for the strategy, follows changes of the table's schema, and runs the
// user's custom claim and fetch. Thread safe.
class ClaimSender {
public:
    // Takes the place of Claims::claim(), and is called again after a change of the schema. It names the keys
    // to claim from, so it must itself leave out the strategy's excluded keys.
    using Choose = std::function<claim::ClaimResult(const claim::ClaimRequest&)>;

    // `queue` and `strategy` must outlive this object. `report` gets the errors of single jobs.
    ClaimSender(const claim::Queue& queue, claim::Claims& strategy, claim::ErrorCallback report)
        : queue_(queue), strategy_(strategy), report_(std::move(report)) {}

    [[nodiscard]] const claim::Queue& queue() const noexcept { return queue_; }
    [[nodiscard]] claim::Claims& strategy() const noexcept { return strategy_; }

    // Leaves out the FIFO groups or partition keys in `excluded`, and the strategy's excluded keys. Throws Error,
    // and then holds nothing.
    [[nodiscard]] claim::ClaimResult claim(
        claim::ClaimRequest request, const Names& excluded, const Choose& choose = {});

    // See Claims::settle_and_claim(). Call it only if can_share_round_trip().
    [[nodiscard]] std::optional<claim::ClaimResult> settle_and_claim(
        claim::FinishedJob finished, claim::ClaimRequest request, const Names& excluded);
    [[nodiscard]] bool can_share_round_trip() const;
    // Whether claims pass over some keys, so that a due job is no reason for one.
    [[nodiscard]] bool selects_keys() const;

    void release(claim::ClaimResult& claimed);

private:
    [[nodiscard]] claim::ClaimResult send(
        claim::ClaimRequest request, const Names& excluded, const Choose& choose);
    static void exclude(const Names& groups, claim::Filter& filter);
    void exclude_keys(claim::Filter& filter, std::vector<std::string> keys) const;
    void load_jobs(claim::ClaimResult& claimed);

    const claim::Queue& queue_;
    claim::Claims& strategy_;
    const claim::ErrorCallback report_;
    CustomClaim custom_claim_{queue_, strategy_};
    claim::WatchedGroups watched_groups_{queue_, strategy_};
};

} // namespace rowq::detail::admission
