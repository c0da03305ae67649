// One use of a step or a wait by a handler, from its start until the handler gets the answer.
#pragma once

#include "features/workflow/run.hpp"

namespace rowq::detail::workflow {

// Keeps the run's gate open for one call. While it exists, the job is neither suspended nor settled.
class OpenGate {
public:
    OpenGate(Run& run, const CallName& call); // throws like CallGate::enter()
    ~OpenGate() { gate_.leave(); }
    OpenGate(const OpenGate&) = delete;
    OpenGate& operator=(const OpenGate&) = delete;

private:
    CallGate& gate_;
};

// Takes a call's entry from the journal, and at its end gives back what has become of it.
class Call {
public:
    // Throws what has halted the run, and like Journal::find().
    Call(std::shared_ptr<Run> of, const CallName& name, const Names& members = {});
    ~Call() { run->recorder.update(std::move(entry)); }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

    // Stores the record. Afterwards it has the stored value, which may be another worker's.
    void end(Record::State state, std::optional<std::string> value);
    // Stores the record if it is new, so that it holds its place, and throws Suspended.
    [[noreturn]] void suspend(std::vector<Wait> waits);

    const std::shared_ptr<Run> run;
    Store& store = run->store;
    const OpenGate gate;
    Entry entry;
    Record& record = entry.record;
};

// Calls `work`, and halts the run if a rule is broken or the database fails in it. A handler would otherwise take
// that for a failure of its step, and compensate for work that has been done.
template <class Work>
auto halting_on_errors(Run& run, const Work& work) try {
    return work();
} catch (const Error& error) {
    if (error.code() != ErrorCode::invalid_config && error.code() != ErrorCode::not_found)
        run.gate.halt(std::current_exception());
    throw;
} catch (const JobFailure&) {
    run.gate.halt(std::current_exception());
    throw;
}

} // namespace rowq::detail::workflow
