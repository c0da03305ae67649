// Decides, without I/O, what a run of a handler replays from the earlier runs of its job.
//
// A job's steps and waits are one sequence, and a run moves through it from the start. Each call must be the next
// entry, or come after the last one. Only the last entry can be unfinished. So new work is done only at the end of
// the journal, by a run that has seen everything before it.
#pragma once

#include "features/workflow/record.hpp"

#include <deque>
#include <map>
#include <set>

namespace rowq::detail::workflow {

struct Entry {
    Record record = {};
    std::map<std::string, Record> members = {}; // of a parallel call, by name

    [[nodiscard]] bool has_ended() const;
};

// Not thread safe.
class Journal {
public:
    // Ignores the records that are no entries, or belong to another incarnation.
    Journal(std::string incarnation, std::vector<Record> stored);

    // Returns the entry for a call: the next one, or a new one that is open and not stored. `members` are those of a
    // parallel call. Throws JobFailure if the call departs from the journal, or repeats the name of a step.
    [[nodiscard]] Entry find(const CallName& call, const std::vector<std::string>& members) const;
    // Call it with what has become of that entry. Moves past it if it has ended.
    void update(Entry entry);

    // These two implement Workflow::added() and Workflow::removed().
    [[nodiscard]] bool added(const std::string& name, const std::string& key) const;
    bool removed(const std::string& name, const std::string& key);

    // Throws JobFailure unless the run has moved past all entries.
    void check_complete() const;
    [[nodiscard]] bool is_empty() const noexcept { return end_ == 0; }
    // Returns the failures of the last entry as `reopened`, if the run has moved past it and no further.
    [[nodiscard]] std::vector<Record> reopened_failures() const;

private:
    [[nodiscard]] Entry new_entry(
        const CallName& call, const std::vector<std::string>& members) const;
    void move_past(Entry entry);

    std::string incarnation_;
    std::deque<Entry> ahead_;
    std::size_t end_ = 0;                   // the position of a new entry
    Entry latest_;                          // the one that the run has last moved past
    std::set<std::string> removed_members_; // of the next entry, unless its call still has them
    std::map<CallName, std::size_t> uses_;
};

} // namespace rowq::detail::workflow
