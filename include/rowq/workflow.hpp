// A plain job returns nothing, waits for nothing, and starts over after a crash. This header adds
// results, job groups, events and durable steps. PushOptions has the options that go with them.
#pragma once

#include <rowq/any_table.hpp>
#include <rowq/codec.hpp>
#include <rowq/delivery.hpp>
#include <rowq/detail/api.hpp>
#include <rowq/push_options.hpp>
#include <rowq/tx.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

namespace rowq {

class Broker;
class ClientSession;

namespace detail::workflow {
class Run;
class Store;
} // namespace detail::workflow

/// The largest result, step value or event value, in bytes.
inline constexpr std::size_t max_value_bytes = 1U << 20U;

/// Whether and how a job has ended.
enum class ResultState : std::uint8_t {
    pending,   ///< it has not ended; it may be running, or between attempts
    done,      ///< it was acked
    dropped,   ///< its outcome was drop()
    dead,      ///< it has failed for good; a redrive makes it pending again
    cancelled, ///< an operator has cancelled it; a redrive makes it pending again
    deleted,   ///< its row has left the table without an outcome
    expired,   ///< it did not start by its deadline; a redrive makes it pending again
};

/// Returns the enumerator's name, such as "done".
[[nodiscard]] ROWQ_API std::string_view to_string(ResultState state) noexcept;

/// What has become of a job that was pushed with PushOptions::keep_result or into a group.
struct JobResult {
    Id id = {};                               ///< the job's id
    ResultState state = ResultState::pending; ///< at the time of the query
    std::optional<std::string> value = {}; ///< what a done job returned, if anything; may be binary
    /// Why it has failed or, if it is done, why its value was not kept; see Delivery::omit_result().
    /// Untrusted text.
    std::string error = {};
    std::optional<Timestamp> ended_at = {}; ///< empty while it is pending

    /// Decodes the value with DefaultCodec<T>. A view is valid as long as this object.
    /// @throws Error `not_found`, with the reason, if there is no value; or what the codec throws.
    template <class T = std::string>
    [[nodiscard]] T get() const {
        return DefaultCodec<T>{}.decode(required_value());
    }

private:
    [[nodiscard]] ROWQ_API const std::string& required_value() const;
};

/// A job group and the number of its members in each state.
struct GroupStatus {
    std::string name = {};    ///< unique within its job table
    bool closed = false;      ///< takes members only until it is complete
    bool cancelled = false;   ///< closed by Admin::cancel_group(); nobody may add to it
    std::int64_t pending = 0; ///< members that have not ended
    std::int64_t done = 0;    ///< members that were acked
    std::int64_t failed = 0;  ///< members that ended in any other way

    /// True if it is closed and all its members have ended.
    [[nodiscard]] bool complete() const noexcept { return closed && pending == 0; }
    /// True if it is complete, was not cancelled, and no member has failed.
    [[nodiscard]] bool succeeded() const noexcept {
        return complete() && !cancelled && failed == 0;
    }
};

/// Thrown by a Workflow to leave the handler of a job that has to wait. It is no std::exception.
/// Catching it is safe: the job waits, whatever outcome its delivery then gets.
struct ROWQ_API Suspended {};

/// The durable steps and waits of the job that a handler is running.
///
/// After a crash, a failure or a wait, the handler runs again from its start, and each finished step
/// returns its stored value at once. Steps are found by name, so a new release may add, remove or
/// reorder them. A name may repeat, as in a loop: each use is then a step of its own, and must
/// have succeeded before the next. Names of
/// steps, events and groups are 1 to 200 bytes of UTF-8 without zero bytes.
///
/// Every function can throw Error: `schema` without the control tables, `invalid_config` for a bad
/// name, a missing column or a call inside a step, and the errors of the database. Those that wait
/// throw Suspended, need a `due_at` column, and are not for batch handlers.
///
/// @par Lifetime
/// Use it until the delivery is settled. All objects for one delivery share their state.
/// @par Thread safety
/// Steps with different names may run on several threads at once.
class ROWQ_API Workflow {
public:
    /// Sends no statement. @throws Error `closed` if the delivery's broker is gone.
    explicit Workflow(const Delivery& delivery);

    /// Calls `function` and stores what it returns, unless the step has finished before.
    ///
    /// @param function Takes nothing or a `Tx&`, and returns void or a type with a DefaultCodec. A
    ///   crash can make it run again, but what it writes and pushes through the Tx commits with its
    ///   value, and so exactly once. If it throws, nothing is stored.
    /// @returns The stored value. If two workers finish the step, both get that of the first.
    /// @throws JobFailure with the outcome dead_letter() if the value exceeds max_value_bytes.
    template <class F>
    auto step(std::string_view name, F&& function) const {
        const auto call = [&]([[maybe_unused]] Tx& tx) {
            if constexpr (std::is_invocable_v<F&, Tx&>)
                return function(tx);
            else
                return function();
        };
        using Returned = std::invoke_result_t<decltype(call), Tx&>;
        if constexpr (std::is_void_v<Returned>) {
            run_step(name, [&](Tx& tx) { return call(tx), std::string(); });
        } else {
            using T = detail::OwningType<Returned>;
            return T(DefaultCodec<T>{}.decode(
                run_step(name, [&](Tx& tx) { return detail::encoded_bytes(call(tx)); })));
        }
    }

    /// The first half of step(), for work that is not one function call. Returns the step's value, or
    /// nothing if the caller has to do the work and then call store_step().
    [[nodiscard]] std::optional<std::string> find_step(std::string_view name) const;
    /// The second half of step(). Returns the stored value, which may be another worker's.
    std::string store_step(std::string_view name, std::string_view value) const;

    /// Waits until `duration`, at most 100 years, has passed since the job first got here.
    void sleep(std::string_view name, std::chrono::milliseconds duration) const;

    /// Waits for an event, which may have been sent already; see WorkflowClient::send_event().
    /// @param timeout Counted from when the job first got here. Default: none.
    /// @returns The event's value, or nothing after the timeout. Later runs get the same answer.
    std::optional<std::string> wait_for_event(
        std::string_view name, std::optional<std::chrono::milliseconds> timeout = {}) const;

    /// Waits until up to 1,000 jobs of this table have ended, in whatever way, and returns their
    /// results in the same order. Push them in a step with a Tx, so that each is pushed once.
    /// @throws Error `not_found` if no result is kept for one of them.
    std::vector<JobResult> await(const std::vector<Id>& jobs) const;
    /// Waits until a job group is complete. @throws Error `not_found` if there is no such group.
    GroupStatus await_group(std::string_view name) const;

    /// Returns the results of the jobs in this job's PushOptions::after, in that order, and then
    /// those of the members of its PushOptions::after_group, in the order of their pushes.
    [[nodiscard]] std::vector<JobResult> parents() const;

    /// True once a call has thrown Suspended. Every later step or wait throws it again.
    [[nodiscard]] bool suspended() const noexcept;

private:
    std::string run_step(std::string_view name, const std::function<std::string(Tx&)>& body) const;

    std::shared_ptr<detail::workflow::Run> run_;
};

/// Reads results, sends events, and opens and closes the job groups of one table.
///
/// Every function can throw Error: `schema` without the control tables, `invalid_config` for a bad
/// name, and the errors of the database. What takes a Tx or a session commits with it.
///
/// @par Lifetime
/// The broker need not be started. After it is destroyed, calls throw `closed`.
/// @par Thread safety
/// Safe to use from any thread.
class ROWQ_API WorkflowClient {
public:
    /// Creates a client without connecting. Describe the table as its workers do.
    WorkflowClient(Broker& broker, const AnyTable& table);

    /// Returns a job's result, which is still pending if the job has not ended within `timeout`.
    /// @param timeout Default: do not wait. The wait polls, at first often and then every 200 ms.
    /// @param stop Ends the wait early.
    /// @throws Error `not_found` if the job's result is not kept, or has expired.
    [[nodiscard]] JobResult result(
        const Id& job, std::chrono::milliseconds timeout = {}, std::stop_token stop = {}) const {
        return std::move(results({job}, timeout, std::move(stop)).front());
    }
    /// Like result(), for any number of jobs. Waits for all, and keeps their order.
    [[nodiscard]] std::vector<JobResult> results(
        const std::vector<Id>& jobs, std::chrono::milliseconds timeout = {},
        std::stop_token stop = {}) const;

    /// Stores an event, and wakes all jobs that wait for it. A name is sent once, so put into it what
    /// it concerns: "approved:order-17".
    /// @param value At most max_value_bytes.
    /// @param keep How long it stays for jobs that have yet to wait for it.
    /// @returns False if it had been sent before. The first value stays.
    bool send_event(
        std::string_view name, std::string_view value = {},
        std::chrono::milliseconds keep = default_keep_event) const;
    /// Sends an event in a handler's or a step's transaction.
    bool send_event(
        Tx& tx, std::string_view name, std::string_view value = {},
        std::chrono::milliseconds keep = default_keep_event) const;
    /// Sends an event in the transaction of your own database client.
    bool send_event(
        ClientSession& session, std::string_view name, std::string_view value = {},
        std::chrono::milliseconds keep = default_keep_event) const;

    /// Creates an empty group, unless it exists. Pushing a member does that too.
    void open_group(std::string_view name) const;
    /// Creates a group in a handler's or a step's transaction.
    void open_group(Tx& tx, std::string_view name) const;
    /// Creates a group in the transaction of your own database client.
    void open_group(ClientSession& session, std::string_view name) const;
    /// Lets a group complete once its members have ended. Waits for open transactions that have
    /// pushed members. @throws Error `not_found` if there is no such group.
    void close_group(std::string_view name) const;
    /// Closes a group in a handler's or a step's transaction.
    void close_group(Tx& tx, std::string_view name) const;
    /// Closes a group in the transaction of your own database client.
    void close_group(ClientSession& session, std::string_view name) const;
    /// Returns a group's counts, after waiting up to `timeout` for it to be complete.
    /// @throws Error `not_found` if there is no such group, or it has expired.
    [[nodiscard]] GroupStatus group(
        std::string_view name, std::chrono::milliseconds timeout = {},
        std::stop_token stop = {}) const;
    /// Returns the results of all members, in the order of their pushes. Throws like group().
    [[nodiscard]] std::vector<JobResult> group_results(std::string_view name) const;

    /// The default of send_event()'s `keep`.
    static constexpr std::chrono::hours default_keep_event{7 * 24};

private:
    std::shared_ptr<detail::workflow::Store> store_;
};

} // namespace rowq
