// Baseline loops that consume the test table directly through the client libraries, to show what is
// possible without rowq. They send the statements that rowq sends for a table with every column
// role except processed_at. Each loop returns when `watch` ends the run or the table is empty.
// Database errors are thrown as std::runtime_error.
#pragma once

#include "harness/stopwatch.hpp"

#include <cstddef>
#include <string>

namespace rowq::bench {

// Sends begin, claim, ack and commit in four round trips, or pipelined in one.
template <int trips>
void postgres_row_lock(const std::string& url, std::size_t workers, Stopwatch& watch);

// Claim and ack jobs singly or in batches of 500. The batched loop ignores `workers` and uses one
// connection.
void postgres_lease_batch_1(const std::string& url, std::size_t workers, Stopwatch& watch);
void postgres_lease_batch_500(const std::string& url, std::size_t workers, Stopwatch& watch);

// Locks the key and claims the job in one round trip, then acks, commits and unlocks in a second.
void postgres_advisory(const std::string& url, std::size_t workers, Stopwatch& watch);

// The equivalent loops for MariaDB and MySQL, where a lease claim needs one more round trip.
template <int trips>
void mysql_row_lock(const std::string& url, std::size_t workers, Stopwatch& watch);
void mysql_lease_batch_1(const std::string& url, std::size_t workers, Stopwatch& watch);
void mysql_lease_batch_500(const std::string& url, std::size_t workers, Stopwatch& watch);
void mysql_advisory(const std::string& url, std::size_t workers, Stopwatch& watch);

// SQLite loops, which ignore `workers` and use one thread. Each transaction acks the previous batch
// and leases the next. `url` is a rowq connection URL; only synchronous=off is supported as an
// option.
void sqlite_batch_1(const std::string& url, std::size_t workers, Stopwatch& watch);
void sqlite_batch_8(const std::string& url, std::size_t workers, Stopwatch& watch);

} // namespace rowq::bench
