// Finds the jobs that come before a job: in claim order, in its FIFO group or with the same key.
#pragma once

#include "admin/explain/facts.hpp"
#include "query/bind.hpp"

#include <optional>
#include <string>
#include <vector>

namespace rowq::detail::admin {

// Reads a bounded number of rows, however long the queue is. The constructor's arguments must
// outlive it, and `facts` must have a job.
class QueuePosition {
public:
    QueuePosition(const Target& target, const JobFacts& facts);

    // False if the table is large and has no claim index, so that scan() would sort it.
    [[nodiscard]] bool can_scan() const;

    struct Scan {
        Count ahead; // the due jobs before this one; in a FIFO group, all unfinished ones
        // The jobs for which a FIFO group may be waiting: the one in flight, one with a dead status,
        // and the first in line. Heartbeats lag, so the one in flight may have finished.
        std::vector<Id> heads;
    };
    [[nodiscard]] Scan scan() const;

    // The job's FIFO group and its order, as the table or else its workers declare them.
    [[nodiscard]] std::string group() const;
    [[nodiscard]] FifoOrder order() const noexcept { return table_.fifo_order(); }

    // Whether the workers are fair, so that scan() counts only jobs with the same partition key.
    [[nodiscard]] bool within_key() const noexcept { return table_.reads_by_key(); }

    // Other running jobs, according to the heartbeats.
    struct Peers {
        std::optional<Id> with_lock_key;
        std::optional<Id> with_partition_key;
    };
    [[nodiscard]] Peers running_peers() const;

private:
    [[nodiscard]] sql::TableSql table_sql() const;
    [[nodiscard]] query::Inputs inputs() const;
    [[nodiscard]] std::optional<Id> select_id(const sql::Statement& statement) const;
    [[nodiscard]] std::optional<Id> job_in_flight() const;

    const Target& target_;
    const JobFacts& facts_;
    const JobInfo& job_;
    Table table_; // with the workers' FIFO order, or limited to the job's key
};

} // namespace rowq::detail::admin
