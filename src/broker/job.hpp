// A delivery from claim to settlement, shared by the handler that works on it and the broker that may have to take it away.
#pragma once

#include "broker/pending_outcomes.hpp"
#include "claim/claims.hpp"
#include "db/fork.hpp"

#include <rowq/detail/delivery_state.hpp>
#include <rowq/error.hpp>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace rowq::detail::broker {

class Service;

// Around the call of a handler, on its thread.
class CallsHandler {
public:
    explicit CallsHandler(const Service& service) noexcept
        : before_(std::exchange(of_this_thread, &service)) {}
    ~CallsHandler();
    CallsHandler(const CallsHandler&) = delete;
    CallsHandler& operator=(const CallsHandler&) = delete;

    static inline thread_local const Service* of_this_thread = nullptr;

private:
    const Service* before_;
    db::OwningProcess process_;
};

// Users keep deliveries for as long as they like, past the service, too.
class Job final : public claim::Settling,
                  public DeliveryState,
                  public std::enable_shared_from_this<Job> {
public:
    Job(Service& service, std::unique_ptr<claim::Held> held);
    ~Job() override;
    Job(const Job&) = delete;
    Job& operator=(const Job&) = delete;

    // The row and the right to settle it, to the first who asks; null for all others.
    [[nodiscard]] std::unique_ptr<claim::Held> take();
    [[nodiscard]] bool ended(Timestamp now); // see claim::Held

    [[nodiscard]] const std::shared_ptr<claim::Signal>& signal() const noexcept { return signal_; }
    [[nodiscard]] const Id& id() const noexcept { return content.id; }
    [[nodiscard]] int attempt() const noexcept { return content.attempt; }
    [[nodiscard]] const std::string& group() const noexcept { return content.group; }
    [[nodiscard]] const std::optional<std::string>& partition_key() const noexcept {
        return content.partition_key;
    }

    void let_go() noexcept; // of the lost row's connection

    // What the handler's end of it does.
    void settle(Outcome outcome) override;
    void settle_async(Outcome outcome, Verdict verdict) override;
    void fail(const std::exception& error) override;
    void give_up() noexcept override;
    [[nodiscard]] std::stop_token stop_token() const override { return signal_->stop_token(); }
    [[nodiscard]] bool lost() const noexcept override { return signal_->lost; }
    // Throws `closed` once the row was taken away.
    [[nodiscard]] std::shared_ptr<TxState> open_transaction() override;

    // Once its handler is done with it: the row may wait long for its commit.
    void forget_payload() noexcept;

    [[nodiscard]] bool writes() const noexcept { return transaction_ != nullptr; }
    // The handler uses the session past this library, so nobody else may.
    [[nodiscard]] bool keeps_session() const;

    // Around the call of the handler, on its thread.
    void begin_call() noexcept {
        ran = true;
        caller_ = std::this_thread::get_id();
    }
    void end_call() noexcept { caller_ = std::thread::id{}; }
    [[nodiscard]] bool called_here() const noexcept {
        return caller_.load() == std::this_thread::get_id();
    }

    // The handler throws while it owns the delivery, which is dropped on the way: the row stays for the failure policy to decide about.
    [[nodiscard]] bool drop_by_throw() noexcept;
    [[nodiscard]] bool dropped_by_throw() const noexcept { return dropped_by_throw_; }

    // The settlement's verdict comes once; wait_until_settled() returns with it, and throws if the settlement was refused.
    void settled(const std::exception_ptr& refused) noexcept override;
    void wait_until(std::chrono::steady_clock::time_point deadline) const;
    void wait_until_settled() const;

    // What a delivery that asks for it gets when the service is gone.
    [[nodiscard]] Error closed() const;

    const std::weak_ptr<Service> service;     // it stays while somebody has it locked
    std::vector<std::shared_ptr<Job>> others; // of the batch that it leads
    bool timed_out = false;          // its handler's statement, with which the row's lock ended
    bool set_aside = false;          // no handler has seen it, so it returns with its attempt
    bool skipped = false;            // undecodable: released unchanged
    bool ran = false;                // a handler was called with it
    bool attempt_was_raised = false; // above the attempt in its row
    bool started = false;            // from then on it counts as in work
    bool handed_over = false;        // to be settled while its worker goes on
    bool hurries = false; // nothing else is to do: its worker settles it itself, which is sooner

    std::uint64_t place = 0; // in the order in which the service has claimed

    const std::size_t fingerprint = fingerprint_of(content);

    // For a worker and nothing else.
    std::chrono::steady_clock::time_point waits_since = std::chrono::steady_clock::now();
    std::optional<std::chrono::nanoseconds> worked; // the handler

    // Written before the settlement begins. Empty: the row goes back unstarted.
    std::optional<Outcome> outcome;
    std::optional<Error> mistake; // of the handler: its outcome was replaced

private:
    // Null if the service is destroyed or belongs to the parent process.
    [[nodiscard]] std::shared_ptr<Service> live_service() const noexcept;

    db::OwningProcess process_;
    std::string table_;
    std::atomic<std::thread::id> caller_{};
    bool dropped_by_throw_ = false; // the caller's
    mutable std::mutex mutex_;
    mutable std::condition_variable told_;
    bool settled_ = false;         // under mutex_
    std::optional<Error> refusal_; // written before settled_
    Verdict tell_;                 // set before the settlement begins
    std::unique_ptr<claim::Held> held_;
    std::shared_ptr<db::OpenTransaction> transaction_;
    std::shared_ptr<claim::Signal> signal_;
};

// What a failure policy sees of a delivery that its handler has dropped: everything but the payload and headers.
class DroppedDelivery final : public DeliveryState {
public:
    explicit DroppedDelivery(const Job& job);
    void settle(Outcome) override {}
    void settle_async(Outcome, Verdict) override {}
    void fail(const std::exception&) override {}
    void give_up() noexcept override {}
    [[nodiscard]] std::stop_token stop_token() const override;
    [[nodiscard]] bool lost() const noexcept override;

private:
    const Job& job_;
};

} // namespace rowq::detail::broker
