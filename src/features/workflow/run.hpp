// What one delivery knows about its job's result, deadline, parents, steps and waits.
#pragma once

#include "engine/consume/job.hpp"
#include "features/workflow/effects.hpp"
#include "features/workflow/resolver.hpp"

namespace rowq::detail::workflow {

// What the runs of one subscription share.
struct RunContext {
    std::shared_ptr<Store> store;
    std::shared_ptr<Resolver> resolver;
    std::string dead_letter;
    bool has_batches;
    bool has_receiver;
    // Makes room in the pool for a step's transaction, for as long as the result exists.
    std::function<std::shared_ptr<void>()> reserve_connection;
};

// Implements rowq::Workflow, whose comments apply. Thread safe.
class Run final : public consume::Attachment {
public:
    Run(std::shared_ptr<const RunContext> context, const Content& job, Marker marker);

    // The job of this table whose step the calling thread is running, if any.
    [[nodiscard]] static std::optional<Id> in_step(std::string_view table);

    void prepare() override;
    [[nodiscard]] bool waits() const noexcept override { return suspended_; }
    [[nodiscard]] bool is_overdue() const override;
    void start() override;
    void add_effects(
        const consume::Decision& decision, bool has_run, Effects& effects) noexcept override;
    void committed(const consume::Decision& decision) noexcept override;

    [[nodiscard]] bool keeps_result() const noexcept { return marker_.keep_result.has_value(); }
    [[nodiscard]] bool requires_result() const noexcept {
        return keeps_result() && !marker_.result_is_optional;
    }
    void set_result(std::string value);
    void omit_result(std::string_view reason);
    [[nodiscard]] std::vector<JobResult> parents();

    [[nodiscard]] std::optional<std::string> find_step(std::string_view name);
    std::string store_step(std::string_view name, std::string value);
    std::string run_step(std::string_view name, const std::function<std::string(Tx&)>& body);
    void sleep(std::string_view name, std::chrono::milliseconds duration);
    std::optional<std::string> wait_for_event(
        std::string_view name, std::optional<std::chrono::milliseconds> timeout);
    std::vector<JobResult> await(const std::vector<Id>& jobs);
    GroupStatus await_group(const std::string& name);

private:
    using StepValue = std::optional<std::string>;

    void wait_for_parents();
    [[nodiscard]] bool has_started_before();
    [[nodiscard]] claim::Effect start_record() const;
    void begin_call() const;
    void begin_wait() const;
    [[nodiscard]] StepName next_step(StepName::Type type, std::string_view name);
    void load_steps();
    [[nodiscard]] std::optional<StepValue> stored(const StepName& step);
    void pass(const StepName& step);
    [[nodiscard]] Promise promise_for(const StepName& step, StepValue value) const;
    StepValue store_once(const StepName& step, StepValue value);
    [[nodiscard]] StepValue first_value(const Promise& own) const;
    [[nodiscard]] Timestamp deadline(const StepName& step, std::chrono::milliseconds duration);
    [[nodiscard]] std::string execute(
        const StepName& step, const std::function<std::string(Tx&)>& body);
    [[noreturn]] void reject_ended() const;
    void reject_jobs_ordered_behind(const Names& scopes) const;
    void await_scopes(const Names& scopes);
    void begin_waiting(std::vector<Wait> waits);
    [[noreturn]] void suspend(std::vector<Wait> waits);

    static thread_local const Run* running_step_;

    const std::shared_ptr<const RunContext> context_;
    Store& store_ = *context_->store;
    const Id id_;
    const std::string key_ = rowq::to_string(id_);
    const std::string queue_;
    const Marker marker_;

    // Set by prepare(), before the handler runs.
    bool prepared_ = false;
    std::optional<Error> failure_;
    std::vector<Wait> parents_;
    bool is_first_start_ = false; // of a job with a deadline

    std::mutex steps_mutex_;                 // guards the next members
    std::optional<std::string> incarnation_; // set once the steps are loaded
    std::map<std::string, StepValue> steps_; // by StepName::text()
    std::map<std::pair<StepName::Type, std::string>, std::size_t> occurrences_;
    std::set<std::string> begun_; // the steps that are running or have failed

    std::mutex mutex_; // guards the next members, and is never held during a statement
    EventDetails result_;
    std::vector<Wait> waits_;
    std::atomic<bool> suspended_ = false;
    std::atomic<bool> has_steps_ = false;
};

} // namespace rowq::detail::workflow
