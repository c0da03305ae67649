// The state behind a Delivery: the claimed job's data and the interface for settling it.
#pragma once

#include <rowq/detail/api.hpp>
#include <rowq/detail/tx_state.hpp>
#include <rowq/error.hpp>
#include <rowq/headers.hpp>
#include <rowq/outcome.hpp>
#include <rowq/value.hpp>

#include <atomic>
#include <cstdint>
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
    bool lease_expired = false;           // the claim took over an expired lease
    bool not_fetched = false;             // the custom fetch query returned no row
    std::optional<Timestamp> due_at = {}; // due_at, or else created_at
    std::string incarnation = {};         // tells the job from a later one with the same id
    std::string queue;
    std::string kind = {};
    std::optional<std::string> partition_key; // as text
    Headers headers;
    Value payload;
    // Row mode: the values of the bound columns, in description order.
    std::vector<Value> row;
    // With row_json, a hash of the columns that stay the same from one attempt to the next.
    std::optional<std::size_t> row_json_hash = {};
    Timestamp claimed_at = Timestamp::max(); // set only if the table has a started_at column
    std::optional<std::int64_t> priority = {};
    std::optional<std::string> unique_key = {};
};

class ROWQ_API DeliveryState {
public:
    explicit DeliveryState(Content&& c) : content(std::move(c)) {}
    virtual ~DeliveryState() = default;
    DeliveryState(const DeliveryState&) = delete;
    DeliveryState& operator=(const DeliveryState&) = delete;

    // Called once, on any thread, with null on success or with the settlement's error.
    using SettledCallback = std::function<void(const Error*)>;

    virtual void settle(Outcome outcome) = 0;
    virtual void settle_async(Outcome outcome, SettledCallback on_settled) = 0;
    virtual void fail(const std::exception& error) = 0; // settles as if the handler had thrown
    virtual void release_unsettled() noexcept = 0;      // releases an unsettled job

    [[nodiscard]] virtual std::stop_token stop_token() const = 0;
    // Like stop_token(), but a shutdown triggers it only when the grace period ends.
    [[nodiscard]] virtual std::stop_token abort_token() const { return stop_token(); }
    // Whether a handler that returns nothing has given up: it may have seen a request to stop, and
    // so have left its work unfinished.
    [[nodiscard]] virtual bool has_given_up() const { return false; }
    [[nodiscard]] virtual bool lost() const noexcept = 0;
    [[nodiscard]] virtual bool maybe_lost() const noexcept { return lost(); }
    [[nodiscard]] virtual bool cancelled() const noexcept { return false; }
    [[nodiscard]] virtual bool timed_out() const noexcept { return false; }
    virtual void set_progress(double /*fraction*/, std::string_view /*message*/) {}
    virtual void log(std::string_view /*text*/) {}
    [[nodiscard]] virtual std::size_t log_limit() const noexcept { return 0; }

    // Returns the transaction in which the job will be acked. Called at most once.
    [[nodiscard]] virtual std::shared_ptr<TxState> open_transaction() { return nullptr; }

    Content content;
    std::string error_message; // of Delivery::set_error()
    // The handler has taken the abort token, or has learnt of an abort in another way.
    std::atomic<bool> heeds_abort = false;
};

// Thrown when a payload or row cannot be converted to the handler's parameter type.
class ROWQ_API Undecodable : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

// Calls `decode` and rethrows any exception as Undecodable, which blames it on the job's data.
template <class Decode>
[[nodiscard]] auto decoded(Decode decode) {
    try {
        return decode();
    } catch (const std::exception& error) {
        throw Undecodable(error.what());
    } catch (...) {
        throw Undecodable("the codec threw something that is not a std::exception");
    }
}

} // namespace rowq::detail
