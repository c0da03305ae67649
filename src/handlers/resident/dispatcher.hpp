// Only the process that holds a job's claim can store its steps. So a handler in another process sends its calls
// there, whether it is a resident process or a script with `rowq step`.
#pragma once

#include "handlers/resident/message.hpp"

#include <rowq/internal/step_call.hpp>
#include <rowq/publisher.hpp>
#include <rowq/workflow.hpp>

#include <functional>
#include <mutex>
#include <set>

namespace rowq::handlers::resident {

// The table to which a handler's pushes, events and signals go. Thread safe.
class JobTable {
public:
    // The broker must outlive all calls.
    JobTable(Broker& broker, const AnyTable& table)
        : description(table), workflows(broker, table), broker_(broker) {}

    // Throws if the table has no payload column.
    [[nodiscard]] Publisher<std::string> publisher();

    const AnyTable description;
    const WorkflowClient workflows;

private:
    Broker& broker_;
    std::mutex mutex_; // guards what follows
    std::optional<Publisher<std::string>> publisher_;
};

// Reads the members "outcome", "delay" and "pause". Throws Error `invalid_config`.
[[nodiscard]] Outcome read_outcome(const Members& message);

// Carries out the calls that one connection makes for one job. Destroying it abandons a step that is open.
// Not thread safe.
class Dispatcher {
public:
    // The engine knows by itself of every reason to stop a job, except the timeout of a handler's process.
    Dispatcher(const Delivery& job, JobTable& table, std::function<bool()> has_timed_out)
        : workflow_(job), table_(table), has_timed_out_(std::move(has_timed_out)) {}

    // Returns the reply. Throws what Workflow and Publisher throw, and ProtocolError if the call is unknown or
    // refers to a step that is not being attempted.
    [[nodiscard]] Json call(const Json& message);

    [[nodiscard]] bool has_open_step() const noexcept { return steps_.has_value(); }
    // Whether it has halted the run as a shutdown would, which overrides any outcome but a JobTimeout.
    [[nodiscard]] bool has_interrupted() const noexcept { return has_interrupted_; }

private:
    [[nodiscard]] Json carry_out(std::string_view type, const Members& call);
    [[nodiscard]] Json begin_steps(const Members& call);
    [[nodiscard]] Json continue_step(std::string_view type, const Members& call);
    [[nodiscard]] Json next_steps();
    [[nodiscard]] Json wait(std::string_view type, const Members& call);
    [[nodiscard]] Json push(const Members& call);
    void halt(const Members& call);
    void obey_timeout();
    void interrupt();

    const Workflow workflow_;
    JobTable& table_;
    const std::function<bool()> has_timed_out_;
    bool has_interrupted_ = false;

    // The open call.
    std::optional<StepCall> steps_;
    std::set<std::size_t> attempted_; // the steps whose functions are running
    std::size_t unstarted_ = 0;       // at most so many are left
    std::size_t concurrency_ = 1;
    bool is_parallel_ = false;
    enum class Transaction : std::uint8_t { none, begun, committing } transaction_ = {};
};

} // namespace rowq::handlers::resident
