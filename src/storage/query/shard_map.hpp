// Citus spreads a table over nodes that fail separately, and can lock rows in only one shard per
// statement. This is the one interface to that. An ordinary table has the single shard 0, for which
// run(), shard_of() and require_two_phase_commit() add nothing. So callers pass a job's Shard along,
// and need not ask which kind of table they have.
#pragma once

#include "foundation/runtime/timeline.hpp"
#include "model/table/shards.hpp"
#include "storage/db/database.hpp"
#include "storage/query/bind.hpp"

#include <map>
#include <mutex>

namespace rowq::detail::query {

// The value of Inputs::ids for a statement on these shards.
[[nodiscard]] std::string shard_list(std::span<const Shard> shards);

// Citus routes every statement itself, so a stale map costs time, but never correctness. Without Citus,
// all shards are on one local node. Thread safe.
class ShardMap {
public:
    using Time = runtime::Time;

    struct Node {
        std::string name;      // "host:port"; empty without Citus
        bool is_local = false; // it is the server of the broker's connections
        std::vector<Shard> shards = {};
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
    [[nodiscard]] bool is_down(Shard shard);
    // Whether no node is known to be down.
    [[nodiscard]] bool all_answer();
    // Whether some jobs can be out of reach while others are not.
    [[nodiscard]] bool can_fail_in_part() const noexcept { return is_sharded_; }

    // The local node if it stores shards, or else a random one that has answered within a second. If
    // none answers, any.
    [[nodiscard]] Node node_for_new_jobs();

    // Asks the nodes in turn. Empty if there is no such job. Throws the error of a node only if no
    // other node has the job.
    [[nodiscard]] std::optional<Shard> shard_of(const Id& job, const db::RunOptions& limits);

    // Returns work(limits), with the limits adapted to the shard's node. If that node is down, throws
    // its failure at once, so that work for other nodes does not wait.
    template <class Work>
    auto run(Shard shard, db::RunOptions limits, const Work& work) {
        if (!is_sharded_) return work(limits);
        limits = admit(shard, limits);
        try {
            return work(limits);
        } catch (const Error& error) {
            record_failure(shard, error);
            throw;
        }
    }

    // Makes a transaction on Citus atomic across the coordinator's ordinary tables and the job table.
    // Citus ignores ordinary tables when it decides whether a commit needs two phases. A transaction that
    // writes to them and to one shard commits on the data node first, so a crash can lose the rest. This
    // prevents that with an empty write to two shards.
    //
    // The write locks `shard` and the next shard of its node against other writes to several
    // shards. Call this before locking a job's row, because bulk changes take their locks in that order.
    void require_two_phase_commit(const RunCall& run, Shard shard);

private:
    [[nodiscard]] std::vector<Node> read_nodes() const;
    [[nodiscard]] db::RunOptions admit(Shard shard, db::RunOptions limits);
    [[nodiscard]] bool takes_probe(const Node& node);
    void record_failure(Shard shard, const Error& error);
    [[nodiscard]] Node& node_of(Shard shard); // needs the mutex

    db::Database& database_;
    const TableSpec table_;
    const bool is_sharded_ = table_.sharded();
    const std::chrono::milliseconds timeout_, backoff_;
    std::mutex mutex_; // guards what follows, and is never held during I/O
    std::vector<Node> nodes_{{"", false, {all_shards.begin(), all_shards.end()}}};
    Time read_again_at_{};
};

} // namespace rowq::detail::query
