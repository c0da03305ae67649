// Decides, without I/O, what a run of a handler replays from the earlier runs of its job.
//
// A handler runs again from its start, and must take the same path each time. So a replay sees whatever
// the handler has seen. That is simple for a value, but a failure has two meanings. If the handler catches
// a declined charge and releases the stock, the charge must never run again. If the handler lets the same
// exception escape, the job's retry is there to run the charge again.
//
// rowq cannot see a `catch`, but it sees what follows. A failure is *open*, and only in memory, until:
// - its own branch starts another step or wait, or one does that has joined it or was started after the failure.
//   The handler has acted on the failure, which is stored as `handled` before that call does anything.
// - a parallel branch starts one, or the job suspends. The failure is stored as `seen`, and stays open.
// - the run fails or snoozes. The settlement stores the failure as `retry`.
//
// A crash may lose an open failure, but then no step has depended on it. In doubt a failure counts as
// handled: a job that dies can be redriven from its step, but a second charge cannot be taken back.
#pragma once

#include "features/workflow/record.hpp"

#include <map>
#include <set>

namespace rowq::detail::workflow {

// Not thread safe.
class Journal {
public:
    // Ignores the records of other incarnations.
    Journal(std::string incarnation, std::vector<Record> stored);

    struct Arguments {
        std::string hash = {}; // empty if they are unknown
        bool are_inferred = false;
    };
    struct Use {
        Record record;        // if its state is `retry`, the caller has to do the work
        bool differs = false; // the record was stored for other arguments
    };
    // Returns the record for the next use of a name.
    [[nodiscard]] Use next(
        StepName::Type type, const std::string& name, const Arguments& arguments,
        const Branch& branch);

    // These two are for records that are no use of their own, such as a deadline.
    [[nodiscard]] std::optional<Record> find(const StepName& name) const;
    void add(const Record& stored);

    // Returns the answers of steps and waits that this run has yet to replay, by rising position.
    // It omits the sleeps that have not ended at the position `now`.
    [[nodiscard]] std::vector<StoredAnswer> unused_answers(std::int64_t now) const;

    // Returns the last step or wait that earlier runs have finished, unless this run has got to it.
    [[nodiscard]] std::optional<Record> unreached_latest() const {
        return latest_ ? find(*latest_) : std::nullopt;
    }

    // Returns the last step by which an earlier run has reacted to an exception from outside the steps, unless this
    // branch or the main one has got to that step or to a later one. A branch that went on after the compensation
    // may do so again, but that does not show which path the main branch takes.
    [[nodiscard]] std::optional<StepName> skipped_compensation(const Branch& branch) const;

    // Returns a position after those of all records, even if `serial` comes from a clock that is behind.
    [[nodiscard]] std::int64_t next_position(std::int64_t serial);

    // Call before the handler learns of a failure that is new or `seen`.
    void open_failure(Record failure, const Branch& branch);
    // Returns what must be stored before this branch starts a step or a wait that is no replay.
    [[nodiscard]] std::vector<Record> before_new_work(const Branch& branch);

    struct Changes {
        std::vector<Record> stored = {}, removed = {};
    };
    // Returns what must commit with the settlement of the run.
    [[nodiscard]] Changes settle(lifecycle::Event event);

private:
    struct Uses {
        std::map<std::size_t, Record> unused = {};                       // by occurrence
        std::set<std::pair<std::string, std::size_t>> by_arguments = {}; // indexes `unused`
        std::size_t next = 0;                   // no lower occurrence is free
        std::set<std::size_t> taken_early = {}; // the higher ones that are not
        bool first_differed =
            false; // its inferred arguments did, which counts once the name repeats
    };
    struct OpenFailure {
        Record record;
        std::uint64_t branch;
        std::size_t earlier_branches;           // how many branches had made a call by then
        std::shared_ptr<CallProgress> progress; // may be null
    };

    [[nodiscard]] bool acts_on(const Branch& branch, const OpenFailure& failure) const;

    std::string incarnation_;
    std::map<std::pair<StepName::Type, std::string>, Uses> uses_;
    std::int64_t last_position_ = 0;
    std::optional<StepName> latest_;
    std::optional<Record> compensation_; // only its name and position
    std::set<std::uint64_t> branches_past_compensation_;
    bool has_had_failure_ = false; // since the main branch's last call outside a `catch`
    std::map<std::uint64_t, std::size_t> branches_; // numbered in the order of their first calls
    std::set<std::uint64_t> branches_with_failures_;
    std::vector<OpenFailure> open_;
};

} // namespace rowq::detail::workflow
