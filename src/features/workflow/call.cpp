#include "features/workflow/call.hpp"

namespace rowq::detail::workflow {

OpenGate::OpenGate(Run& run, const CallName& call) : gate_(run.gate) {
    if (run.context->has_batches)
        run.store.reject(
            "a batch handler can have neither steps nor waits, because the wait or the retry of "
            "one job would end the run of all: handle such jobs one at a time");
    if (call.is_wait()) run.store.require_waiting();
    // Without steps, these two waits need nothing from an earlier run.
    if (call.type != CallName::Type::jobs && call.type != CallName::Type::job_group) {
        run.store.require_steps();
        // Retention deletes the steps of a job that has left its table.
        if (!run.context->dead_letter.empty() &&
            !run.store.described().moves_dead_letters_to_queue())
            run.store.reject(
                "a job with steps cannot move to the dead-letter table " +
                run.context->dead_letter +
                ", because it would lose its steps there: mark dead jobs in place, or describe a "
                "queue column and name a dead-letter queue");
    }
    run.store.require_right_to_mark();
    gate_.enter(call);
}

Call::Call(std::shared_ptr<Run> of, const CallName& name, const Names& members)
    : run(std::move(of)), gate(*run, name), entry(run->recorder.find(name, members)) {
    if (!entry.has_ended()) run->recorder.check_stop();
}

void Call::end(Record::State state, std::optional<std::string> value) {
    auto ended = record;
    ended.state = state;
    ended.value = std::move(value);
    record = run->recorder.store(std::move(ended));
}

void Call::suspend(std::vector<Wait> waits) {
    if (record.stored_as == 0 || record.state == Record::State::reopened)
        end(Record::State::open, std::nullopt);
    run->gate.suspend(std::move(waits));
    run->gate.throw_if_halted();
    throw Interrupted(); // the handler has ended meanwhile
}

} // namespace rowq::detail::workflow
