// What stands behind a Delivery: the claimed row and the way to settle it.
#pragma once

#include <rowq/detail/tx_state.hpp>
#include <rowq/error.hpp>
#include <rowq/outcome.hpp>
#include <rowq/value.hpp>

#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <vector>

namespace rowq::detail {

struct Content {
    Id id;
    int attempt = 0;
    bool lease_expired = false;  // the claim took over an expired lease
    bool attempt_spared = false; // the claim counted no attempt, so the job must not run
    std::string queue;
    std::optional<std::string> partition_key; // as text
    std::string headers = "{}";
    Value payload;
    std::vector<Value>
        row; // row mode: the values of the bound columns, in the order of the description
};

class DeliveryState {
public:
    explicit DeliveryState(Content&& c) : content(std::move(c)) {}
    virtual ~DeliveryState() = default;
    DeliveryState(const DeliveryState&) = delete;
    DeliveryState& operator=(const DeliveryState&) = delete;

    // Told once, by whichever thread: null, or why the settlement was refused.
    using SettledCallback = std::function<void(const Error*)>;

    virtual void settle(Outcome outcome) = 0;
    virtual void settle_async(Outcome outcome, SettledCallback on_settled) = 0;
    virtual void fail(const std::exception& error) = 0; // settled as after a handler that threw
    virtual void give_up() noexcept = 0;                // dropped unsettled: the row returns

    [[nodiscard]] virtual std::stop_token stop_token() const = 0;
    [[nodiscard]] virtual bool lost() const noexcept = 0;

    // In which its row is acked; asked for once.
    [[nodiscard]] virtual std::shared_ptr<TxState> open_transaction() { return nullptr; }

    Content content;
};

// The payload or row cannot be turned into what the handler takes.
class Undecodable : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

// What a codec cannot read, or anything else that it throws, is the row's fault.
template <class Decode>
[[nodiscard]] auto decoded(Decode decode) {
    try {
        return decode();
    } catch (const std::exception& error) {
        throw Undecodable(error.what());
    } catch (...) {
        throw Undecodable("the codec threw something that is no std::exception");
    }
}

// The handler could not begin, through no fault of the row's: the row goes back unspent, and the subscription pauses.
class NotBegun : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

} // namespace rowq::detail
