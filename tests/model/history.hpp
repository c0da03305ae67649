// What happened in one run of the model-based test, and the guarantees that it must satisfy.
#pragma once

#include "model/scenario.hpp"

#include <rowq/push_options.hpp>
#include <rowq/workflow.hpp>

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace rowq::test::model {

// A call took effect at some time in its interval.
struct Interval {
    Time begin = never;
    Time end = never;

    [[nodiscard]] bool happened() const { return begin != never; }
};

// One push. Its number is its index, and the beginning of its payload.
struct Job {
    std::size_t number = 0;
    std::string queue = {};
    std::string key = {}; // the partition key
    int priority = 0;
    bool delayed = false;
    std::set<std::int64_t> parents = {}; // their ids; the members, for the callback of a job group
    bool dies_with_parents = false;
    std::int64_t awaited = 0; // the id of a job that its handler awaits
    std::optional<std::chrono::milliseconds> expires = {};
    std::string unique_key = {};
    OnConflict policy = OnConflict::keep;

    Interval pushed = {};
    PushOutcome result = PushOutcome::inserted;
    std::int64_t id = 0;     // of the existing job, if this push was a duplicate
    Interval cancelled = {}; // or deleted
    bool cancel_was_pending = false;
    Time retried = never;    // when an operator first tried to make it due
    Time redriven = never;   // likewise
    Time found_dead = never; // at the end, just before it was deleted
    int ledger_rows = 0;
    std::optional<ResultState> stored_result = {}; // at the end

    [[nodiscard]] bool exists() const { return result != PushOutcome::duplicate; }
    [[nodiscard]] bool may_end_unstarted() const { return dies_with_parents || expires; }
};

// One delivery to a handler.
struct Run {
    std::size_t job = 0;
    std::int64_t id = 0;
    int worker = 0;
    int call = 0; // the jobs of a batch share it
    int attempt = 0;
    Interval time = {};
    std::string outcome = {}; // what the handler returned
    std::string fate = {};    // the event that ended the delivery, if any
    std::string settled_as = {};
    Time settled_at = never;

    // A stale worker cannot settle, so such a run had a valid claim from its start to its end.
    [[nodiscard]] bool committed() const { return fate == "settled"; }
    [[nodiscard]] bool finished() const { return settled_as == "ack" || settled_as == "drop"; }
};

struct History {
    Time began = now(); // before the first worker started
    std::deque<Job> jobs = {};
    std::vector<Run> runs = {};
    std::vector<Interval> pauses = {}; // from when all workers knew of one, until its end was sent
    Time key_paused_until = 0;         // of `paused_key`
    Time first_fault = never;
    Time first_disconnect = never;
    std::map<int, std::size_t> paused_subscriptions = {}; // by worker
    std::vector<std::string> errors = {};                 // that workers reported before any fault

    // Adds one line of the workers' log.
    void record(const std::string& line);
};

// Returns a sentence for each violation of docs/guarantees.md. All jobs must have ended.
[[nodiscard]] std::vector<std::string> violations(const Scenario& scenario, const History& history);

} // namespace rowq::test::model
