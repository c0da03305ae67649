// Asks a MySQL or MariaDB server whether it accepts writes, and which cluster it belongs to.
#pragma once

#include "core/storage/db/connection.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/db/host_selector.hpp"

#include <memory>
#include <string_view>

namespace rowq::detail::db {

// Needs no privileges.
[[nodiscard]] std::unique_ptr<HostCheck> mysql_host_check(std::unique_ptr<Connection> connection);

// Finds out which kind of cluster a MySQL or MariaDB server belongs to.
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
