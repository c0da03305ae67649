// One step or wait of a Python task. Knows nothing of Python.
//
// While a step's function runs, its Step belongs to the job, so that the worker can abandon it when the process ends.
#pragma once

#include "worker.hpp"

namespace rowq::python {

// The job must outlive it. progress(), withdraw() and is_withdrawn() are thread safe.
// The other functions throw like those of Workflow.
class Call {
public:
    Call(Worker::Job& job, Branch branch) : job_(job) {
        branch.stop = withdrawn_.get_token();
        branch.progress = progress_;
        job.worker->with_delivery(
            job, [&](Delivery& delivery) { workflow_ = Workflow(delivery).in_branch(branch); });
        if (!workflow_)
            throw Error(ErrorCode::closed, "the job has ended, so it can have no more steps");
    }

    [[nodiscard]] const Workflow& workflow() const { return workflow_.value(); }
    [[nodiscard]] const CallProgress& progress() const { return *progress_; }
    // Ends a wait that the task no longer wants.
    void withdraw() { withdrawn_.request_stop(); }
    [[nodiscard]] bool is_withdrawn() const { return withdrawn_.stop_requested(); }

    // Returns the replayed value, if any.
    [[nodiscard]] std::optional<std::string> begin_step(
        const std::string& name, const StepOptions& options) {
        obey_stop();
        auto step = workflow().begin_step(name, options);
        if (step.replayed()) return step.replayed();
        keep(std::move(step));
        return std::nullopt;
    }
    [[nodiscard]] std::string finish_step(const std::string& value) {
        return running_step().finish(value);
    }
    [[nodiscard]] bool fail_step(const StepFailed& failure) {
        obey_stop();
        auto step = running_step();
        const bool is_retried = step.fail(failure);
        if (is_retried) keep(std::move(step));
        return is_retried;
    }
    void abandon_step() { static_cast<void>(take_step()); }

    // The data of its failure is an error code, so that a replay raises the same class.
    [[nodiscard]] std::vector<Id> push(
        const std::string& name, const std::string& arguments, const Push& jobs) const {
        obey_stop();
        const auto body = [&](Tx& tx) {
            std::vector<Id> ids;
            try {
                for (const auto& one : job_.worker->engine().push(jobs, tx)) ids.push_back(one.id);
            } catch (const Error& error) {
                if (error.cause() == ErrorCause::conflict) throw;
                throw StepFailed(
                    JobFailure(error.what()), "", std::string(to_string(error.code())));
            }
            return ids;
        };
        return workflow().step(name, body, {.arguments = arguments});
    }

private:
    // The broker stops only after the worker's grace period.
    void obey_stop() const {
        if (job_.worker->stopping()) workflow().halt();
    }
    void keep(Step step) {
        if (!job_.worker->with_delivery(
                job_, [&](Delivery&) { job_.steps.emplace(this, std::move(step)); }))
            throw Interrupted();
    }
    [[nodiscard]] std::optional<Step> take_step() {
        std::optional<Step> step;
        job_.worker->with_delivery(job_, [&](Delivery&) {
            if (auto found = job_.steps.extract(this)) step = std::move(found.mapped());
        });
        return step;
    }
    [[nodiscard]] Step running_step() {
        if (auto step = take_step()) return std::move(*step);
        throw Interrupted();
    }

    Worker::Job& job_;
    std::stop_source withdrawn_;
    std::shared_ptr<CallProgress> progress_ = std::make_shared<CallProgress>();
    std::optional<Workflow> workflow_;
};

} // namespace rowq::python
