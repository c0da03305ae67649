// Retention, key upkeep, sweeps and statistics are safe in any number of processes, but one is enough.
// A lease in the control tables says which.
//
// Processes of one table may serve different queues, keep jobs for different times or have different
// privileges, and then cannot do each other's work. So there is a lease for each *profile*, which is a
// hash of those things.
//
// A process that reads no live lease for its profile inserts one. If several do, the lowest id wins, and
// the others expire. No process writes another's row, so a frozen one blocks nobody. A process leaves out
// the maintenance only while it has recently read that another holds the lease. If leases cannot be read
// or written, every process therefore maintains.
#pragma once

#include "features/control/shared_state.hpp"

namespace rowq::detail::control {

// Thread safe, but calls of write() must not overlap.
class MaintenanceLease {
public:
    using Time = runtime::Time;

    // `poll` passes the result on to the services. `settings` is any text that differs between processes
    // with different work.
    MaintenanceLease(
        std::shared_ptr<notify::TablePoll> poll, std::string worker_id, std::string settings)
        : poll_(std::move(poll)),
          own_prefix_(std::move(worker_id)),
          settings_(std::move(settings)) {}

    // Call with each reading of the directives.
    void observe(std::vector<MaintenanceLeaseRow> live, Time read_at);
    // Call once a second. Takes a vacant lease, or renews its own when that is due. Unless the process
    // `takes_part`, it gives the lease up and maintains regardless of others. Throws Error.
    void write(const SharedState& tables, bool takes_part, Time now);

private:
    // Tells the poll, and returns the id of the winning lease, which is empty if there is none. Needs the mutex.
    std::string elect();

    const std::shared_ptr<notify::TablePoll> poll_;
    const std::string own_prefix_; // of the ids of this process's leases
    const std::string settings_;
    // Each lease gets a new id, so that it cannot collide with its copy in a dump that is being restored.
    std::uint64_t inserted_ = 0;
    bool has_rows_ = false;
    Time next_write_;

    std::mutex mutex_;    // guards what follows
    std::string profile_; // empty while the process takes no part; only write() changes it
    std::vector<MaintenanceLeaseRow> live_;
    Time read_at_;
};

} // namespace rowq::detail::control
