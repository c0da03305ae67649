// Ends waits: makes a parked job due, lets it die with its parent, or revives it with that parent.
//
// A job is parked in the transaction that writes its waits, and woken in the one that ends them.
// Whoever parks a job or resolves a promise commits first and then looks at the other side, so one of
// the two sees both. A sweep over all parked jobs finds what a crash or another program has left.
#pragma once

#include "runtime/service.hpp"
#include "workflow/store.hpp"

namespace rowq::detail::workflow {

struct Verdict {
    enum class Kind : std::uint8_t { waits, ready, doomed };
    Kind kind = Kind::ready;
    std::string reason = {}; // why it is doomed
};

// Decides without I/O about a job with these waits. `outcomes` is the result of Store::outcomes().
[[nodiscard]] Verdict judge(std::span<const Wait> waits, const Promises& outcomes, Timestamp now);

// Where a wait may have ended.
struct Hints {
    std::set<std::string> scopes = {}; // promises that have changed
    std::set<std::string> jobs = {};   // jobs that were parked

    [[nodiscard]] bool empty() const noexcept { return scopes.empty() && jobs.empty(); }
};

// Follows hints on the calling thread, for a process that may have no workers. Call it after the
// commit. If it fails, the sweep does its work.
void resolve_now(Store& store, Hints hints) noexcept;

// The services of a job table that has workers in this broker. Thread safe.
class Resolver {
public:
    struct Callbacks {
        std::function<bool()> has_control_tables;
        std::function<void(const std::string&)> warn;
    };

    Resolver(const runtime::Runtime& runtime, std::shared_ptr<Store> store, Callbacks callbacks);

    // Before the services start: jobs in this table keep their steps, because a redrive resumes them.
    void add_dead_letter_table(const std::string& name) { unregistered_tables_.insert(name); }
    [[nodiscard]] std::array<runtime::Service*, 2> services() { return {&resolving_, &pruning_}; }

    // `timeout`: that of a wait that has just begun.
    void hint(Hints hints, std::optional<Timestamp> timeout = {});
    // Does all work that is due, on the calling thread.
    void catch_up();

private:
    using Time = runtime::Time;

    [[nodiscard]] bool is_usable(Time now);
    void register_dead_letter_tables();
    // Returns false if `work` has failed.
    bool attempt(std::string_view action, const std::function<void()>& work);
    void warn_once(std::string_view action, const Error& error);
    [[nodiscard]] Time resolve_due(Time now);
    void follow(Hints hints);
    bool check_timeouts();
    void sweep(Time deadline);
    [[nodiscard]] std::int64_t sweep_page(std::int64_t from);
    [[nodiscard]] Time prune(Time now);

    const std::shared_ptr<Store> store_;
    const Callbacks callbacks_;

    std::mutex pass_mutex_; // held during a pass; guards the next members
    std::set<std::string> unregistered_tables_;
    Time next_sweep_ = {};
    Time next_search_ = {};
    std::int64_t cursor_ = 0; // the ticket at which the sweep goes on; 0: at the newest
    std::size_t changes_ = 0;
    std::set<std::string> locked_; // jobs that the last pass had to skip

    std::mutex mutex_; // guards the next members
    Hints hints_;
    Time next_pass_ = {};
    Timestamp next_timeout_ = Timestamp::max();
    std::set<std::string_view> failing_; // actions

    runtime::Service resolving_, pruning_;
};

} // namespace rowq::detail::workflow
