// Claims the due jobs that a subscription may start.
#pragma once

#include "core/engine/admission/gate.hpp"

#include <atomic>
#include <mutex>
#include <optional>

namespace rowq::detail::admission {

// Every claim passes through here. It leaves out what is paused, and goes through the Gate if there is one.
//
// Thread safe. Only claim() and settle_and_claim() use the database, so the rest may be called under the
// consumers' mutex.
class Admission {
public:
    using Time = runtime::Time;

    // `queue` and `strategy` must outlive this object. `report` gets the errors of single jobs.
    Admission(
        const claim::Queue& queue, claim::Claims& strategy, claim::ErrorCallback report = {},
        const MakeGate& make_gate = {})
        : sender_(queue, strategy, std::move(report)),
          gate_(make_gate ? make_gate(sender_) : nullptr) {}

    [[nodiscard]] Gate* gate() const noexcept { return gate_.get(); } // may be null

    // Throws Error, and then holds nothing.
    [[nodiscard]] Admitted claim(const Request& request);
    // Whether claim() would only pass the request on to the strategy. The claim may then share a round trip.
    [[nodiscard]] bool can_share_round_trip() const {
        return sender_.can_share_round_trip() && !is_gated();
    }

    // See Claims::settle_and_claim(). Claims nothing unless can_share_round_trip().
    [[nodiscard]] std::optional<Admitted> settle_and_claim(
        claim::FinishedJob finished, const Request& request);

    // The consumer must follow these from now on. They may change with each claim and each set_*().
    [[nodiscard]] Restrictions restrictions(Time now) const;

    // Call when a job may have been added or returned to the queue.
    void wake();

    // `groups` are the paused FIFO groups of a subscription to all of them. Returns whether anything has changed.
    bool set_pauses(bool paused, const Names& groups);
    // The claims leave out the key until then. `Time{}` ends its pause.
    void set_key_collation(sql::Collation of_keys) {
        sender_.strategy().excluded_keys().set_collation(of_keys);
    }
    void set_key_pause(const std::string& key, Time until);
    [[nodiscard]] bool is_key_paused(const std::string& key) const;
    [[nodiscard]] bool selects_keys() const { return sender_.selects_keys(); }
    // When a claim must follow, because a key that was left out may have jobs.
    [[nodiscard]] Time next_key_to_return() const {
        return paused() ? runtime::never : sender_.strategy().excluded_keys().next_end();
    }
    // Call when rowq has changed or removed a job of the key. Empty: of any key.
    void look_at_key(const std::optional<std::string>& key);

    void set_suspended(bool suspended); // the program's own pause
    [[nodiscard]] bool paused() const;

private:
    [[nodiscard]] bool is_gated() const { return gate_ && gate_->is_active(); }
    [[nodiscard]] Names paused_groups() const;
    void end_exclusions();
    [[nodiscard]] Admitted admit(claim::ClaimResult claimed, const Names& paused) const;

    ClaimSender sender_;
    const std::unique_ptr<Gate> gate_;

    mutable std::mutex mutex_; // guards all that follows
    bool paused_ = false;
    bool suspended_ = false;
    Names paused_groups_;
    std::uint32_t version_ = 0; // see Restrictions
};

} // namespace rowq::detail::admission
