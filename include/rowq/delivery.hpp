// A claimed row on its way through a handler.
#pragma once

#include <rowq/codec.hpp>
#include <rowq/detail/delivery_state.hpp>
#include <rowq/outcome.hpp>
#include <rowq/value.hpp>

#include <exception>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>

namespace rowq {

/// A claimed row. A handler that takes `const Delivery&` reads it; one that takes `Delivery` by value owns it: it may keep it, move it to
/// any thread and settle it later. Move-only. Members may be called from one thread at a time; stop_token() from any. An owned
/// delivery may outlive the handler: Broker::stop() waits for it as long as the grace period, then releases its row. One that outlives the
/// broker, too, can be read and dropped, but not settled.
class Delivery {
public:
    /// @internal
    explicit Delivery(std::shared_ptr<detail::DeliveryState> state) noexcept
        : state_(std::move(state)) {}

    Delivery(Delivery&&) noexcept = default;
    Delivery& operator=(Delivery&& other) noexcept {
        if (this != &other) {
            drop_unsettled();
            state_ = std::move(other.state_);
        }
        return *this;
    }

    /// An unsettled delivery returns its row at once: due again, in its old place.
    ~Delivery() { drop_unsettled(); }

    [[nodiscard]] const Id& id() const noexcept { return state_->content.id; }

    /// 1 at first, and one more for each attempt spent before this one. 0 where the table has no `attempt` column.
    [[nodiscard]] int attempt() const noexcept { return state_->content.attempt; }

    /// The group, or empty where the table is one queue.
    [[nodiscard]] const std::string& queue() const noexcept { return state_->content.queue; }

    /// The partition key as text; empty where the row has none.
    [[nodiscard]] const std::optional<std::string>& partition_key() const noexcept {
        return state_->content.partition_key;
    }

    /// The headers as JSON text; "{}" where there are none.
    [[nodiscard]] const std::string& headers() const noexcept { return state_->content.headers; }

    /// The headers as a T, by its DefaultCodec: with <rowq/json.hpp> a nlohmann::json or a structure of your own. Headers that are no T throw; where a
    /// handler of single rows lets that pass, the row follows the subscription's decode policy.
    template <class T>
    [[nodiscard]] T headers() const {
        return detail::decoded([&]() -> T { return DefaultCodec<T>{}.decode(headers()); });
    }

    /// Stops when the row's lease or lock is lost, and when the broker stops. A handler that works long should look at it.
    [[nodiscard]] std::stop_token stop_token() const { return state_->stop_token(); }

    /// True once the lease or lock is known to be lost: someone else may have the row, and settle() will fail.
    [[nodiscard]] bool lost() const noexcept { return state_->lost(); }

    /// Settles a delivery taken by value; returns when the database has committed. The delivery is spent afterwards, whether this
    /// returns or throws; after an error the row comes back by itself.
    /// @throws Error lease_lost, lock_lost: nothing was changed. database, connect: refused or failed; outcome_unknown() may be set.
    /// declaration: dead_letter() without a destination; the row was retried. closed: the broker is gone, and has released the row.
    void settle(Outcome outcome) {
        const auto state = std::move(state_);
        state->settle(outcome);
    }

    /// Begins to settle a delivery taken by value; the delivery is spent. In the lease form this waits for no commit, at most for a renewal of leases that is
    /// under way; the other forms settle before they return.
    /// @param verdict is told once, by whichever thread: null when the database has committed, else what settle() would throw. Other settlements wait
    /// for it: it must be quick, not throw, and settle nothing itself. Observers are told in any case.
    void settle_async(Outcome outcome, std::function<void(const Error*)> on_settled = {}) {
        const auto state = std::move(state_);
        state->settle_async(outcome, std::move(on_settled));
    }

    /// Settles a delivery taken by value as if its handler had thrown `error`: by Subscription::on_failure, and observers are told. Returns as
    /// settle_async() does.
    void fail(const std::exception& error) {
        const auto state = std::move(state_);
        state->fail(error);
    }

    /// False once settled or moved from; then only destruction and assignment are allowed.
    [[nodiscard]] explicit operator bool() const noexcept { return state_ != nullptr; }

    /// @internal
    [[nodiscard]] detail::DeliveryState& state() const noexcept { return *state_; }

private:
    void drop_unsettled() noexcept {
        if (state_) state_->give_up();
        state_.reset();
    }

    std::shared_ptr<detail::DeliveryState> state_;
};

} // namespace rowq
