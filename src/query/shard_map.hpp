// Which Citus node stores each bucket of a table, and which nodes answer.
#pragma once

#include "db/database.hpp"
#include "query/bind.hpp"
#include "table/buckets.hpp"

#include <map>
#include <mutex>

namespace rowq::detail::query {

// The value of Inputs::ids for a statement on these buckets.
[[nodiscard]] std::string bucket_list(std::span<const Bucket> buckets);

// Citus routes every statement itself, so a stale map costs time, but never correctness. Without Citus,
// all buckets are on one local node. Thread safe.
class ShardMap {
public:
    using Time = std::chrono::steady_clock::time_point;

    struct Node {
        std::string name;      // "host:port"; empty without Citus
        bool is_local = false; // it is the server of the broker's connections
        std::vector<Bucket> buckets = {};
        std::optional<Error> failure = {}; // set until it answers a probe again
        Time check_at = {};                // when it needs the next probe
    };

    // Does not connect. A node counts as down if it does not answer within `timeout`, and is
    // probed again after `backoff`.
    ShardMap(
        db::Database& database, TableSpec table,
        std::chrono::milliseconds timeout = std::chrono::seconds(5),
        std::chrono::milliseconds backoff = std::chrono::seconds(10));

    // Reads the placements again if they are older than 5 s. Throws database errors.
    [[nodiscard]] std::vector<Node> nodes();
    // Returns the node's failure, if it has one now.
    std::optional<Error> probe(const Node& node);
    // Probes the failed nodes whose backoff has ended.
    void probe_failed_nodes();
    [[nodiscard]] bool is_down(Bucket bucket);

    // The local node if it stores buckets, or else a random one that has answered within a second. If
    // none answers, any.
    [[nodiscard]] Node node_for_new_jobs();

    // Asks the nodes in turn. Empty if there is no such job. Throws the error of a node only if no
    // other node has the job.
    [[nodiscard]] std::optional<Bucket> bucket_of(const Id& job, const db::RunOptions& limits);

    // Returns work(limits), with the limits adapted to the bucket's node. If that node is down, throws
    // its failure at once, so that work for other nodes does not wait. A null map just calls `work`.
    template <class Work>
    static auto run(ShardMap* map, Bucket bucket, db::RunOptions limits, const Work& work) {
        if (map == nullptr) return work(limits);
        limits = map->admit(bucket, limits);
        try {
            return work(limits);
        } catch (const Error& error) {
            map->record_failure(bucket, error);
            throw;
        }
    }

    // Calls query::require_two_phase_commit() with two buckets of this bucket's node.
    void require_two_phase_commit(const RunCall& run, Bucket bucket);

private:
    [[nodiscard]] std::vector<Node> read_nodes() const;
    [[nodiscard]] db::RunOptions admit(Bucket bucket, db::RunOptions limits);
    [[nodiscard]] bool takes_probe(const Node& node);
    void record_failure(Bucket bucket, const Error& error);
    [[nodiscard]] Node& node_of(Bucket bucket); // needs the mutex

    db::Database& database_;
    const TableSpec table_;
    const std::chrono::milliseconds timeout_, backoff_;
    std::mutex mutex_; // guards what follows, and is never held during I/O
    std::vector<Node> nodes_{{"", false, {all_buckets.begin(), all_buckets.end()}}};
    Time read_again_at_{};
};

} // namespace rowq::detail::query
