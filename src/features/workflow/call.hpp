// One use of a step or a wait by a handler, from its start until the handler gets the answer.
#pragma once

#include "features/workflow/run.hpp"
#include "foundation/runtime/deadline.hpp"

namespace rowq::detail::workflow {

// While it exists, its job is neither suspended nor settled. Use it on one thread at a time.
class Call {
public:
    // Finds the call's record. Throws what has halted the run.
    Call(
        std::shared_ptr<Run> of, Branch in, StepName::Type type, std::string_view name,
        const Journal::Arguments& arguments = {});
    ~Call();
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

    // Whether `record` is the answer. Otherwise call begin(), and at the end succeed() or fail().
    [[nodiscard]] bool is_replay() const noexcept { return record.state != Record::State::retry; }
    void begin() { run->recorder.before_new_work(record, branch); }
    // Afterwards `record` has the stored value, which may be another worker's.
    void succeed(std::string value);
    void fail(std::optional<std::string> value);

    // Suspends the job, or returns if the caller is to look for its answer again; see Branches::wait().
    void wait(std::vector<Wait> waits) const;
    void sleep_until(Timestamp time) const;

    const std::shared_ptr<Run> run;
    Store& store = run->store;
    const Branch branch;
    Record record;

private:
    void open_failure();
    void end() noexcept;

    const runtime::Stopwatch age_;
    bool has_name_ = false;
};

// Throws `invalid_config` if the run's job cannot wait.
void require_waiting(const Run& run);

// Calls `work`, and halts the run if the database fails in it. A handler would otherwise take such an error for
// a failure of its step, and compensate for work that has been done.
template <class Work>
auto halting_on_errors(Run& run, const Work& work) try {
    return work();
} catch (const Error& error) {
    if (error.code() != ErrorCode::invalid_config && error.code() != ErrorCode::not_found)
        run.branches.halt(std::current_exception());
    throw;
}

} // namespace rowq::detail::workflow
