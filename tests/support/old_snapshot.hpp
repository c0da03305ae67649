// PostgreSQL: a snapshot that keeps finished jobs in the claim index, and a count of what claims read.
#pragma once

#include "support/job_table.hpp"

#include <memory>

namespace rowq::test {

// Needs PostgreSQL 15, and an empty table of create_table().
class OldSnapshot {
public:
    // The finished jobs had the ids from 1 to `finished`.
    OldSnapshot(TestDatabase& database, long long finished)
        : session_(database.session()), holder_(database.connect()) {
        session_.run(
            "CREATE SEQUENCE entries MINVALUE 0; CREATE FUNCTION count_entries(bigint) RETURNS boolean "
            "LANGUAGE plpgsql AS $$BEGIN PERFORM pg_stat_force_next_flush(), setval('entries', "
            "pg_stat_get_xact_tuples_returned('jobs_claim'::regclass)); RETURN true; END$$");
        insert_range(session_, 1, finished);
        holder_->run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1");
        session_.run("DELETE FROM jobs");
    }

    // As the `where` of a table, lets entries() see the statements that find a job.
    static constexpr const char* counting = "count_entries(id)";

    // The index entries that the last such statement read, plus those of the statements that its
    // session ran shortly before without finding a job.
    [[nodiscard]] long long entries() { return session_.number("SELECT last_value FROM entries"); }

private:
    Session& session_;
    std::unique_ptr<Session> holder_;
};

} // namespace rowq::test
