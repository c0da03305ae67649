// The kind of MySQL cluster that a connection URL leads to.
#pragma once

#include <cstdint>

namespace rowq::detail::db {

// Ordered from the fewest to the most restrictions on what is safe there.
enum class ClusterKind : std::uint8_t {
    none,                 // one server accepts writes, with or without replicas
    group_single_primary, // MySQL Group Replication with one primary
    galera,               // also Percona XtraDB Cluster
    group_multi_primary,  // MySQL Group Replication in which every member accepts writes
    tidb,
};

// What the connection URL says about the node that receives the writes of all processes.
enum class WriteRouting : std::uint8_t {
    any_node,
    one_node,             // single_writer=true
    one_of_several_hosts, // single_writer=true, but each process chooses among the URL's hosts
};

struct Cluster {
    ClusterKind kind = ClusterKind::none;
    WriteRouting routing = WriteRouting::any_node;

    // Whether every node accepts writes. Locks are then local to a node. Of two concurrent
    // transactions on different nodes, one fails only if both change the same row (certification).
    [[nodiscard]] bool is_multi_primary() const noexcept {
        return kind == ClusterKind::galera || kind == ClusterKind::group_multi_primary;
    }

    // Whether two sessions may be writing to different nodes.
    [[nodiscard]] bool several_writers() const noexcept {
        return is_multi_primary() && routing != WriteRouting::one_node;
    }

    friend bool operator==(const Cluster&, const Cluster&) = default;
};

} // namespace rowq::detail::db
