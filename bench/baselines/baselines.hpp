// Baseline loops: what each claim strategy can do without rowq. They call the client libraries
// directly, on a narrow table without a history, and handle no errors, retries or renewals.
//
// Each runs on the calling thread, and returns when the table is empty or it has to stop.
// An error of the database is a std::runtime_error.
#pragma once

#include "programs/program.hpp"

#include <atomic>
#include <string>

namespace rowq::bench {

inline constexpr int lease_batch = 500; // the jobs of one claim

inline std::atomic<bool> has_to_stop = false;

// Stands in for the handlers of so many jobs. Returns whether the loop is to go on.
inline bool handle_jobs(long count = 1) {
    count_jobs(count);
    return !has_to_stop;
}

// One round trip for each job, which has its ack and the next claim.
void postgres_row_lock(const std::string& url);
void mysql_row_lock(const std::string& url);

// One round trip for each claim, or two on MySQL, and one for the acks of its jobs.
void postgres_lease(const std::string& url);
void mysql_lease(const std::string& url);

// One round trip locks the key and claims the job. A second acks, commits and unlocks.
void postgres_advisory(const std::string& url);
void mysql_advisory(const std::string& url);

// Each transaction acks the previous batch, and leases the next.
void sqlite_batches(const std::string& url, int batch_size);

} // namespace rowq::bench
