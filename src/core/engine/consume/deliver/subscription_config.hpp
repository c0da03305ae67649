// A subscription as the application has declared it.
#pragma once

#include "core/engine/admission/gate.hpp"
#include "core/engine/consume/deliver/job.hpp"
#include "core/engine/consume/deliver/job_policy.hpp"
#include "core/engine/consume/deliver/worker_limit.hpp"
#include "core/engine/transition/transitions.hpp"
#include "core/model/table/description.hpp"

#include <rowq/detail/handler.hpp>
#include <rowq/subscription.hpp>

#include <memory>
#include <string>

namespace rowq::detail::consume {

struct SubscriptionConfig {
    TableSpec table;
    std::string queue;
    bool row_mode = false;
    Handler handler;
    std::shared_ptr<SubscriptionOptions> options; // rowq::Subscription sets them until start()
    JobPolicies policies = {};                    // set by start()
    std::optional<Id> only_job = {};              // see Broker::run_job()
    std::shared_ptr<WorkerLimit> worker_limit = std::make_shared<WorkerLimit>();

    // What the features add to the subscription; see broker::Feature. Each may be empty.
    admission::MakeGate make_gate = {};
    Attach attach = {};
    RecallAttempts recall_attempts = {};
    // Whether a job that looks new may have run before, and have stored something.
    std::function<bool(const Content&)> may_hide_earlier_run = {};
    // A query that returns no row if the job has stored nothing. Empty if there is none to send.
    std::function<std::optional<claim::Effect>(const Id&)> earlier_run_query = {};
    transition::TransitionEffects effects = {};
    std::shared_ptr<claim::RecordWriter> recorder = {};
    // Sets Job::record in the jobs of a claim.
    std::function<void(const claim::Queue&, const JobList&)> begin_records = {};

    // Call before a run. An earlier attempt may have crashed, and so have left no mark of its steps in
    // the job's row. Throws Error.
    void recall_earlier_attempts(Job& job, int attempt) const {
        if (job.renewed_attempts() || !recall_attempts) return;
        if (attempt > 1 || job.lease_expired() ||
            (may_hide_earlier_run && may_hide_earlier_run(job.content)))
            recall_attempts(job, attempt);
    }

    // How messages refer to the subscription.
    [[nodiscard]] const std::string& name() const noexcept {
        return queue.empty() ? table.name() : queue;
    }
    [[nodiscard]] bool reads_one_fifo_group() const noexcept {
        return table.fifo() && !table.all_fifo_groups();
    }
    [[nodiscard]] std::size_t max_running() const noexcept {
        if (handler.call_batch) return options->workers;
        return options->max_in_flight.value_or(options->workers);
    }
};

} // namespace rowq::detail::consume
