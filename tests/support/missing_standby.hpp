// A fixture whose server can make every commit wait for a synchronous standby that does not exist.
#pragma once

#include "support/private_server.hpp"
#include "support/required.hpp"
#include "support/workers.hpp"

#include <optional>

namespace rowq::test {

// A base class, so that the server outlives the fixture's database.
struct ServerOfStandbyTest {
    std::optional<PrivateServer> own_server;
};

class StandbyTest : protected ServerOfStandbyTest, public FaultTest {
protected:
    void SetUp() override {
        ROWQ_SKIP_IF(missing(GetParam().server));
        ::setenv("ROWQ_BINLOG", "on", 1);
        if (!sqlite()) own_server.emplace(GetParam().server, needs_pgbouncer());
        FaultTest::SetUp();
        if (postgres())
            session().run(
                "ALTER DATABASE " + session().one("SELECT current_database()") +
                " SET synchronous_commit = on");
        if (GetParam().server == Server::mysql)
            session().run(
                "INSTALL PLUGIN rpl_semi_sync_" + primary() + " SONAME 'semisync_" + primary() +
                ".so'");
    }

    [[nodiscard]] virtual bool needs_pgbouncer() const { return false; }

    // From now on, commits wait. Those of session() do not.
    void lose_standby() {
        session().run(of("SET synchronous_commit = local", "", "SET sql_log_bin = 0"));
        if (postgres()) return set_standby_names("gone");
        session().run("SET GLOBAL " + semi_sync() + "timeout = 3600000");
        session().run("SET GLOBAL " + semi_sync() + "enabled = ON");
    }

    // Lets the waiting commits finish.
    void stop_waiting_for_standby() {
        if (postgres()) return set_standby_names("");
        session().run("SET GLOBAL " + semi_sync() + "enabled = OFF");
    }

    // The server's own count of the sessions in the test's database, without session().
    [[nodiscard]] long long sessions() {
        return session().number(of(
            "SELECT count(*) - 1 FROM pg_stat_activity WHERE datname = current_database() "
            "AND backend_type = 'client backend'",
            "", "SELECT count(*) - 1 FROM information_schema.processlist WHERE db = DATABASE()"));
    }

private:
    // The server's word for a primary. Only MySQL 8.0.26 and later execute the comment.
    [[nodiscard]] std::string primary() {
        return session().one("SELECT COALESCE(/*!80026 'source', */ 'master')");
    }

    [[nodiscard]] std::string semi_sync() { return "rpl_semi_sync_" + primary() + "_"; }

    void set_standby_names(const std::string& names) {
        session().run("ALTER SYSTEM SET synchronous_standby_names = '" + names + "'");
        session().run("SELECT pg_reload_conf()");
        EXPECT_TRUE(
            eventually([&] { return session().one("SHOW synchronous_standby_names") == names; }));
    }
};

} // namespace rowq::test
