// Implements Broker::run_job(): an ordinary subscription whose claims see only one job. A lease or a
// pause is nothing that a statement could block on, so waiting means claiming again.
#include "core/engine/broker/broker_core.hpp"
#include "core/engine/broker/signal_guard.hpp"
#include "core/engine/claim/schema_tracker.hpp"
#include "core/storage/sql/claims/predicates.hpp"
#include "features/control/sql/cancel.hpp"
#include "operations/admin/explain/explain.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace rowq::detail::admin { namespace {

// Ends the claims as soon as the job has been taken, so that it gets one attempt.
class AttemptObserver final : public Observer {
public:
    explicit AttemptObserver(BrokerCore& core) : core_(core), next_(core.observer()) {}

    void on(const BrokerEvent& event) noexcept override {
        using enum BrokerEvent::Type;
        if (event.type == idle) found_nothing = true;
        if (event.type == settled) outcome = event.outcome;
        if ((event.type == started || event.type == failed) && !taken.exchange(true))
            core_.consumers().front()->set_suspended(true);
        next_->on(event);
    }

    std::atomic<bool> found_nothing = false, taken = false;
    std::optional<Outcome> outcome; // read it once the broker has stopped

private:
    BrokerCore& core_;
    std::shared_ptr<Observer> next_;
};

// False for the reasons that concern other workers, or the time at which they would get to the job.
bool prevents_claim(const Reason& reason) {
    constexpr std::array obstacles{
        "cancel_requested", "self_deadlock",    "stuck",           "running",
        "leased",           "deferred",         "paused",          "concurrency_limited",
        "rate_limited",     "table_locked",     "database_locked", "row_locked",
        "key_held",         "behind_fifo_head", "read_only",       "claim_rejected",
        "sleeping",         "key_paused"};
    return std::ranges::count(obstacles, reason.code) > 0 || reason.code.starts_with("waiting");
}

std::string not_run_text(const Reason& reason) {
    return "cannot run the job now. " + reason.message + (reason.fix.empty() ? "" : " ") +
           reason.fix;
}

// A job that is missing, finished or outside the queue is not worth waiting for.
void require_unfinished(const Explanation& found) {
    constexpr std::array ended{
        "done", "dead", "parent_failed", "cancelled", "expired", "excluded_by_status", "no_queue"};
    const Reason& reason = found.reasons.front();
    if (found.job ? std::ranges::count(ended, reason.code) > 0 : reason.code != "table_locked")
        throw Error(ErrorCode::not_found, not_run_text(reason));
}

bool needs_due_time(const Explanation& found, const TableSpec& table) {
    return found.job && sql::shares_lock_keys(table) &&
           std::ranges::none_of(found.reasons, prevents_claim) &&
           (found.job->state == JobState::scheduled || found.job->state == JobState::retrying);
}

void make_due(const claim::Queue& queue) {
    const sql::Catalog catalog = queue.schema->catalog();
    const auto statement = sql::make_due({queue.dialect, queue.table, catalog});
    query::run_in(queue.database, {})(
        query::bind(statement, {.now = queue.clock.now(), .id = queue.table.only_job().value()}));
}

class JobRun {
public:
    JobRun(Broker& broker, const TableSpec& table, Id id, WaitPolicy policy)
        : core_(Access::core(broker)),
          source_(broker, table),
          id_(std::move(id)),
          policy_(policy) {}

    std::optional<Outcome> run() {
        const broker::SignalGuard guard(core_.stop_requested());
        auto found = explain(source_, id_);
        for (; !found.job; found = explain(source_, id_)) {
            check(found);
            if (is_stopped_within(std::chrono::milliseconds(250))) return std::nullopt;
        }
        require_unfinished(found);
        core_.keep_only(subscription_for(*found.job), observer_);
        core_.start();
        try {
            wait_for_attempt(*core_.consumers().front());
        } catch (const Error&) {
            core_.stop();
            if (!observer_->taken) throw;
        }
        core_.stop();
        return observer_->outcome;
    }

private:
    [[nodiscard]] consume::SubscriptionConfig subscription_for(const JobInfo& job) const {
        Content content;
        content.kind = job.kind;
        for (auto config : core_.subscriptions()) {
            auto& options = *config.options;
            if (options.inbox || (config.queue != job.queue && !config.table.all_fifo_groups()) ||
                !consume::JobPolicies(config.table, options, config.handler, {})
                     .has_handler_for(content))
                continue;
            config.only_job = job.id;
            options.max_in_flight = 1;
            options.batch_wait = {};
            options.keep_done = options.keep_dead = std::nullopt;
            options.poll_interval = std::min(options.poll_interval, claim_interval);
            options.drain = false;
            return config;
        }
        throw Error(
            ErrorCode::invalid_config,
            fmt::format(
                "no subscription has a handler for the job, whose queue is \"{}\" and whose kind is \"{}\"",
                job.queue, job.kind));
    }

    void wait_for_attempt(consume::Consumer& consumer) {
        const auto holds_job = [&] { return consumer.status().health.in_flight > 0; };
        bool was_made_due = false;
        runtime::Deadline next_check;
        while (!is_stopped_within(std::chrono::milliseconds(20))) {
            if (observer_->taken && !holds_job()) return;
            if (observer_->taken || !next_check.has_passed()) continue;
            const auto found = explain(source_, id_);
            next_check = runtime::Deadline::after(std::chrono::milliseconds(500));
            // If this run has failed the job meanwhile, its backoff must stand.
            if (!observer_->taken && needs_due_time(found, consumer.queue().table)) {
                make_due(consumer.queue());
                if (!std::exchange(was_made_due, true)) continue;
            }
            // The holder that was found may be this subscription.
            const bool answered = consumer.wait_for_claims(next_check);
            const bool is_locked_out = found.reasons.front().code == "table_locked" ||
                                       found.reasons.front().code == "database_locked";
            if ((answered || is_locked_out) && !holds_job() && !observer_->taken) check(found);
        }
    }

    // Throws unless the run should go on waiting. Reports what it waits for.
    void check(const Explanation& found) {
        require_unfinished(found);
        const auto known = std::ranges::find_if(found.reasons, prevents_claim);
        if (known == found.reasons.end() && !observer_->found_nothing) return;
        const Reason reason =
            known != found.reasons.end()
                ? *known
                : Reason{
                      "unclaimable",
                      "It is locked, is not next in its FIFO group, or does not meet the subscription's filter."};
        if (policy_ == WaitPolicy::nowait)
            throw Error(
                ErrorCode::database, not_run_text(reason),
                {.cause = ErrorCause::lock_not_available});
        if (std::exchange(has_reported_, true)) return;
        const auto text =
            fmt::format("waiting for job {}. {}", rowq::to_string(id_), reason.message);
        observer_->on({.type = BrokerEvent::Type::warning, .job_id = &id_, .text = text});
    }

    [[nodiscard]] bool is_stopped_within(std::chrono::milliseconds time) const {
        const auto& stop = core_.stop_requested();
        return stop.wait(stop.descriptor(), runtime::Deadline::after(time).time());
    }

    static constexpr std::chrono::milliseconds claim_interval{100};

    BrokerCore& core_;
    Source source_;
    Id id_;
    WaitPolicy policy_;
    std::shared_ptr<AttemptObserver> observer_ = std::make_shared<AttemptObserver>(core_);
    bool has_reported_ = false;
};

}} // namespace rowq::detail::admin

namespace rowq {

std::optional<Outcome> Broker::run_job(const Id& id, WaitPolicy policy) {
    core_->process().check("broker");
    const auto all = core_->subscriptions();
    const auto other_table = [&](const auto& one) {
        return one.table.name() != all[0].table.name();
    };
    if (all.empty() || std::ranges::any_of(all, other_table))
        throw Error(
            ErrorCode::invalid_config,
            "an id names a job only within its table: subscribe to exactly one table");
    try {
        return detail::admin::JobRun(*this, all[0].table, id, policy).run();
    } catch (const Error& error) {
        throw error.at(all[0].table.name(), "", id);
    }
}

} // namespace rowq
