#include "features/workflow/call.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::workflow {

Call::Call(
    std::shared_ptr<Run> of, Branch in, StepName::Type type, std::string_view name,
    const Journal::Arguments& arguments)
    : run(std::move(of)),
      branch(std::move(in)),
      record{.name = {.type = type, .name = std::string(name)}} {
    // A replay does not call a step's function, so the calls inside it would not be counted.
    if (Run::in_step == run.get())
        store.reject("a step cannot contain another step or a wait: put them one after the other");
    run->branches.begin_call(branch);
    try {
        if (type != StepName::Type::jobs && type != StepName::Type::job_group)
            store.require_steps();
        // The uses of one name are told apart by their order, which parallel calls do not have.
        const bool has_own_answer = type == StepName::Type::step || record.name.deadline();
        has_name_ = has_own_answer && run->take_name(type, record.name.name);
        if (has_own_answer && !has_name_)
            run->recorder.kill_job(fmt::format(
                "two steps or waits run at once under one name, \"{}\": put the item into the name, "
                "or make the call once, before the branches",
                printable(name)));
        record = run->recorder.next(type, record.name.name, arguments, branch);
        if (record.state == Record::State::seen) open_failure();
    } catch (...) {
        end();
        throw;
    }
}

Call::~Call() { end(); }

void Call::end() noexcept {
    if (branch.progress) branch.progress->position = record.answer_position();
    if (has_name_) run->free_name(record.name.type, record.name.name);
    run->branches.end_call(branch);
}

void Call::succeed(std::string value) {
    record.state = Record::State::done;
    record.value = std::move(value);
    record.value = run->recorder.store(record);
}

void Call::fail(std::optional<std::string> value) {
    record.value = std::move(value);
    record.failed_attempts = 0; // a retry of the job gives the step all its attempts again
    open_failure();
}

// Lets the branches that were started together with this one make their first calls. A quick failure would
// otherwise take them for its compensation, which is safe but costs it its retry.
void Call::open_failure() {
    if (branch.id != Branch::main && !branch.follows_failures_up_to)
        runtime::pause(Branches::idle_time - age_.elapsed());
    run->recorder.open_failure(record, branch);
}

void Call::wait(std::vector<Wait> waits) const {
    std::chrono::microseconds look_again =
        std::chrono::seconds(1); // as often as the resolver polls
    for (const auto& one : waits) {
        if (one.until) look_again = std::min(look_again, *one.until - store.now());
    }
    if (branch.progress) branch.progress->has_waited = true;
    run->branches.wait(branch, std::move(waits), look_again);
}

void Call::sleep_until(Timestamp time) const {
    while (time > store.now())
        wait({{.owner = owner::of(owner::sleep, record.name.name), .until = time}});
}

void require_waiting(const Run& run) {
    if (run.context->has_batches)
        run.store.reject(
            "a batch handler cannot wait, also not between a step's attempts, because all its jobs would "
            "have to: handle such jobs one at a time");
    run.store.require_waiting();
}

} // namespace rowq::detail::workflow
