// Finds out which kind of cluster a MySQL or MariaDB server belongs to.
#pragma once

#include "db/cluster.hpp"
#include "db/connection.hpp"

#include <string_view>

namespace rowq::detail::db {

class MysqlConnection;

// Sends at most one statement, which needs no privileges. `version` is the server's version string,
// and `name` identifies the database in errors. Throws `connect`.
[[nodiscard]] ClusterKind detect_cluster(
    Runner& session, std::string_view version, std::string_view name);

// On a multi-primary cluster, makes each transaction wait until its node has applied all earlier
// commits of the others. A lagging node would miss a lease or take a finished job for a waiting one.
// Throws `connect`.
void enable_causal_reads(MysqlConnection& connection, ClusterKind cluster);

} // namespace rowq::detail::db
