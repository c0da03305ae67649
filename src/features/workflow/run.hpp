// What one delivery knows about its job's result, deadline, parents, steps and waits.
//
// Three rules make ordinary code safe to run again from its start. Each has its own class:
// - A replay gets what the earlier runs have stored, in their order, before it does anything new: Journal.
// - No step starts after a cancel, a timeout, a shutdown or a lost claim: Recorder.
// - One call is open at a time, and no job is suspended or settled meanwhile: CallGate.
// Every step and wait is a Call, which applies all three.
#pragma once

#include "core/engine/consume/deliver/job_policy.hpp"
#include "features/workflow/effects.hpp"
#include "features/workflow/recorder.hpp"
#include "features/workflow/resolver.hpp"

namespace rowq::detail::workflow {

// Lets a TestBroker replay the jobs of one subscription after each of their steps. Thread safe.
class TestReplays {
public:
    explicit TestReplays(std::shared_ptr<const std::atomic<bool>> is_enabled)
        : is_enabled_(std::move(is_enabled)) {}

    // Returns whether the job's run is to end, so that the next one replays it.
    [[nodiscard]] bool begin_for(const Id& job);
    // Whether the job has been replayed. Its journal is then read even if its row cannot be marked.
    [[nodiscard]] bool covers(const Id& job);

private:
    const std::shared_ptr<const std::atomic<bool>> is_enabled_;
    std::mutex mutex_;
    std::set<Id> jobs_;
};

// What the runs of one subscription share.
struct RunContext {
    std::shared_ptr<Store> store;
    std::shared_ptr<Resolver> resolver;
    std::string dead_letter;
    DeathHooks death_hooks;
    bool has_batches;
    bool keeps_done_jobs; // the table does, or a custom ack may
    // Makes room in the pool for a step's transaction, for as long as the result exists.
    std::function<std::shared_ptr<void>()> reserve_connection;
    std::shared_ptr<TestReplays> replays;
    std::shared_ptr<StepWriter> step_writer = std::make_shared<StepWriter>(store);
};

// Thread safe.
class Run final : public consume::Attachment {
public:
    Run(std::shared_ptr<const RunContext> shared, const Content& job, Marker found,
        const consume::JobPolicy& policy);

    void prepare() override;
    [[nodiscard]] bool is_overdue() const override;
    [[nodiscard]] std::exception_ptr halted_by() const noexcept override {
        return gate.halted_by();
    }
    void close(bool has_succeeded) noexcept override;
    [[nodiscard]] bool after_open_call(std::function<void()> action) override;
    void add_effects(const consume::Decision& decision, Effects& effects) noexcept override;
    void committed(const consume::Decision& decision) noexcept override;

    [[nodiscard]] bool keeps_result() const noexcept { return marker.keep_result.has_value(); }
    [[nodiscard]] bool requires_result() const noexcept {
        return keeps_result() && !marker.result_is_optional;
    }
    [[nodiscard]] const std::string& incarnation() const noexcept { return row_.incarnation; }
    void set_result(std::string value);
    void omit_result(std::string_view reason);
    [[nodiscard]] const std::vector<Wait>& parents() const noexcept { return parents_; }

    // An event's name can be used again once it has expired. A version after the event's ordinal tells them apart.
    void note_receipt(const std::string& event_owner, std::int64_t version);
    [[nodiscard]] bool has_received(const Promise& event);

    // The run whose Workflow::step() the calling thread is in, if any.
    static thread_local const Run* in_step;

    const std::shared_ptr<const RunContext> context;
    Store& store = *context->store;
    const Id id;
    const std::string key = rowq::to_string(id);
    const Marker marker;
    CallGate gate;
    Recorder recorder{store, *context->step_writer, gate, id};

private:
    void wait_for_parents();
    [[nodiscard]] std::optional<Timestamp> read_deadline();
    void add_waits(Effects& effects);

    StoredJob row_;
    const sql::DeathHook* const death_hook_; // may be null
    const int attempt_;
    const std::optional<Timestamp> due_at_;
    const std::optional<std::chrono::milliseconds>
        expires_; // the worker's setting; no death hook expires

    // Set by prepare(), before the handler runs.
    bool prepared_ = false;
    std::optional<Error> failure_;
    std::vector<Wait> parents_;
    std::optional<Timestamp> deadline_;

    std::mutex mutex_; // guards the next members, and is never held during a statement
    EventDetails result_;
    std::map<std::string, std::int64_t> receipts_;
};

} // namespace rowq::detail::workflow
