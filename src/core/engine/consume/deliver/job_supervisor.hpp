// Interrupts and holds back individual jobs: on an operator's request, or after a timeout.
#pragma once

#include "core/engine/consume/deliver/job.hpp"
#include "core/engine/consume/deliver/reporter.hpp"
#include "core/engine/consume/deliver/subscription_config.hpp"
#include "core/foundation/runtime/timeline.hpp"
#include "core/storage/sql/states/state_changes.hpp"

#include <functional>
#include <memory>
#include <optional>

namespace rowq::detail::consume {

// Knows which jobs of one subscription an operator has asked to cancel. Thread safe.
class Cancels {
public:
    // How to end a job that a request names.
    struct Cancel {
        lifecycle::Event event;
        sql::CancelEffect effect;
        claim::Effects effects; // remove the requests
    };

    virtual ~Cancels() = default;

    [[nodiscard]] virtual bool can_read() const = 0; // false while requests cannot arrive
    // Whether a known request has the job's id.
    [[nodiscard]] virtual bool names(const Job& job) const = 0;
    // Whether what is known is too old for this job to start.
    [[nodiscard]] virtual bool is_stale_for(const Job& job) const = 0;
    virtual void refresh_for(const Job& job) = 0; // reads if so; throws Error
    // Returns nothing if no request that was stored before `since` is meant for the job. Throws Error
    // if the database fails, or if the subscription's description lacks the columns for the request.
    [[nodiscard]] virtual std::optional<Cancel> find(const Job& job, runtime::Time since) = 0;
};

// What one subscription shares with other processes about partition keys. Thread safe. No call waits for the database.
class KeyRules {
public:
    virtual ~KeyRules() = default;

    [[nodiscard]] virtual bool is_paused(const Content& job) const = 0;
    // Carries out the pause that a handler has asked for with the job's outcome.
    virtual void pause(const Content& job, Outcome outcome) = 0;
    // Has all processes look at a key again, or at all keys; see KeyWatch.
    virtual void announce_change(const std::optional<std::string>& key) = 0;
};

// Thread safe. Calls the observer, so do not hold the consumer's lock.
class JobSupervisor {
public:
    using Time = runtime::Time;

    // `started_jobs` returns the jobs that have been handed to a worker and have no outcome yet.
    JobSupervisor(
        const SubscriptionConfig& config, const claim::Queue& queue, const Reporter& reporter,
        std::function<JobList()> started_jobs)
        : config_(config),
          queue_(queue),
          reporter_(reporter),
          started_jobs_(std::move(started_jobs)) {}

    // Call before the first claim. Otherwise no job is ever cancelled.
    void watch(std::unique_ptr<Cancels> cancels) { cancels_ = std::move(cancels); }
    [[nodiscard]] bool watches() const { return cancels_ && cancels_->can_read(); }
    [[nodiscard]] bool is_named(const Job& job) const { return cancels_ && cancels_->names(job); }
    // Like is_named(), for a job that is about to start. Reads the requests if what is known is too
    // old for that, and throws Error if that fails.
    [[nodiscard]] bool is_named_now(const Job& job) const;
    [[nodiscard]] bool must_read(const Job& job) const { // whether is_named_now() would
        return watches() && cancels_->is_stale_for(job);
    }
    // Interrupts the started jobs that are named.
    void interrupt_cancelled() const;
    // Returns the decision that cancels a job under its claim; see Cancels::find().
    [[nodiscard]] std::optional<Decision> cancellation(const Job& job, Time since) const;
    void report_cancelled(const Job& job) const;
    // Returns the decision that ends a job which has not started by its deadline.
    [[nodiscard]] Decision expiry(const Job& job) const;

    // Call before the first claim. Otherwise no key is ever paused.
    void obey(std::shared_ptr<KeyRules> rules) { key_rules_ = std::move(rules); }
    [[nodiscard]] bool is_key_paused(const Job& job) const {
        return key_rules_ && job.content.partition_key && key_rules_->is_paused(job.content);
    }
    // Out of memory, these two do nothing. The next job then meets what this one has, or a sweep finds the key.
    void pause_for(const Job& job, Outcome outcome) const noexcept;
    void announce_change(const std::optional<std::string>& key) const noexcept;

    // Interrupts and reports the jobs that have timed out. Returns when to call again.
    [[nodiscard]] Time check_timeouts(Time now) const;

private:
    [[nodiscard]] Decision termination(
        const Job& job, lifecycle::Event event, sql::CancelEffect effect,
        claim::Effects effects) const;

    const SubscriptionConfig& config_;
    const claim::Queue& queue_;
    const Reporter& reporter_;
    std::function<JobList()> started_jobs_;
    std::unique_ptr<Cancels> cancels_;
    std::shared_ptr<KeyRules> key_rules_;
};

} // namespace rowq::detail::consume
