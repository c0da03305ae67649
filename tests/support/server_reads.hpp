// Counts what all sessions of a database read.
#pragma once

#include "support/databases.hpp"
#include "support/private_server.hpp"
#include "support/sqlite_steps.hpp"

#include <optional>
#include <string>

namespace rowq::test {

// A base of a fixture, which must precede the one that has the database: the server has to outlive that.
class ServerReads {
protected:
    // Call before the database is made. MySQL counts reads only for a session or for the whole server.
    void count_reads_of(Server server) {
        kind_ = server;
        if (of(server, false, false, true)) server_.emplace(server);
    }

    // Index entries and rows. SQLite counts only the steps of its programs, of which a row of rowq's statements takes
    // about twenty. PostgreSQL leaves out the entries that it rejects within an index, and its sessions report late.
    [[nodiscard]] long long reads(Session& session) const {
        if (kind_ == Server::sqlite) return SqliteSteps::count() / 20;
        if (kind_ == Server::postgres)
            return session.number(
                "SELECT (SELECT sum(seq_tup_read + coalesce(idx_tup_fetch, 0)) FROM pg_stat_user_tables) + "
                "(SELECT sum(idx_tup_read) FROM pg_stat_user_indexes)");
        long long sum = 0;
        for (
            const auto& row : session.rows(
                "SHOW GLOBAL STATUS WHERE variable_name LIKE 'Handler_read%' OR variable_name = 'Handler_icp_attempts'"))
            sum += std::stoll(row.at(1));
        return sum;
    }

private:
    Server kind_ = Server::sqlite;
    std::optional<PrivateServer> server_;
    SqliteSteps steps_;
};

} // namespace rowq::test
