// One step or wait of a Python task. Knows nothing of Python.
//
// While a step's function runs, its StepCall belongs to the job, so that the worker can abandon it when the process
// ends.
#pragma once

#include "worker.hpp"

#include <rowq/internal/step_call.hpp>

namespace rowq::python {

// The job must outlive it. Thread safe, and throws, like Workflow and StepCall.
class Call {
public:
    explicit Call(Worker::Job& job) : job_(job) {
        job.worker->with_delivery(job, [&](Delivery& delivery) { workflow_.emplace(delivery); });
        if (!workflow_)
            throw Error(ErrorCode::closed, "the job has ended, so it can have no more steps");
    }

    [[nodiscard]] const Workflow& workflow() const { return workflow_.value(); }

    // `members`: those of a parallel call.
    void begin(
        const std::string& name, const std::optional<std::vector<std::string>>& members,
        const StepOptions& options) {
        const auto begun = std::make_shared<StepCall>(
            members ? workflow().begin_parallel(name, *members, options)
                    : workflow().begin_step(name, options));
        if (!job_.worker->with_delivery(job_, [&](Delivery&) { job_.steps = begun; }))
            throw Interrupted();
        steps_ = begun;
    }
    [[nodiscard]] std::shared_ptr<StepCall> steps() const {
        if (auto open = steps_.lock()) return open;
        throw Interrupted();
    }
    // For a call that starts a step or fails one. The broker stops only after the worker's grace period.
    [[nodiscard]] std::shared_ptr<StepCall> steps_unless_stopping() const {
        if (job_.worker->stopping()) workflow().halt();
        return steps();
    }
    // Abandons the steps, unless they have ended.
    void drop_steps() {
        if (const auto last = steps_.lock())
            job_.worker->with_delivery(job_, [&](Delivery&) { job_.steps.reset(); });
    }

    // Another attempt would not mend a job that is refused.
    [[nodiscard]] std::vector<Id> push(
        const std::string& name, const StepOptions& options, const Push& jobs) const {
        if (job_.worker->stopping()) workflow().halt();
        const auto body = [&](Tx& tx) {
            std::vector<Id> ids;
            try {
                for (const auto& one : job_.worker->engine().push(jobs, tx)) ids.push_back(one.id);
            } catch (const Error& error) {
                if (error.code() != ErrorCode::invalid_config &&
                    error.code() != ErrorCode::not_found)
                    throw;
                throw StepFailed(std::string(to_string(error.code())), error.what());
            }
            return ids;
        };
        return workflow().step(name, body, options);
    }

private:
    Worker::Job& job_;
    std::optional<Workflow> workflow_;
    std::weak_ptr<StepCall> steps_;
};

} // namespace rowq::python
