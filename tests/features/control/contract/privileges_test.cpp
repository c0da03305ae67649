// Missing privileges are detected at startup, before any handler runs.
#include "support/matrix.hpp"

#include <rowq/control.hpp>
#include <rowq/standard_table.hpp>

#include <sys/fsuid.h>
#include <unistd.h>

#include <filesystem>
#include <thread>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class Rights : public QueueTest {
protected:
    // Returns the error message of start(), or "" on success. Expects that no handler ran.
    [[nodiscard]] std::string refused(
        const std::string& url, const Roles& roles, const std::string& dead) {
        Broker broker(url, options());
        open(broker, roles, dead);
        const auto error = start_error(broker);
        EXPECT_EQ(recorder->count(BrokerEvent::Type::started), 0U);
        return error ? error->what() : "";
    }
    [[nodiscard]] std::string error_with_default_key(const std::string& url) {
        Broker broker(url, options());
        const auto table = rowq::table("jobs").id("id").payload("payload").lock_key("{id}");
        broker.subscribe(table, [](const std::string&) {});
        const auto error = start_error(broker);
        return error ? error->what() : "";
    }
    // Subscribes a handler that uses retry, retry_after, dead_letter and ack.
    void open(Broker& broker, const Roles& roles, const std::string& dead) {
        const auto handler = [](const std::string&, const Delivery& delivery) {
            const std::string id = to_string(delivery.id());
            if (id == "1" && delivery.attempt() == 1) return retry();
            if (id == "2" && delivery.attempt() == 1) return retry_after(1ms);
            return id == "3" ? dead_letter() : ack();
        };
        auto subscription = roles.queue ? broker.subscribe(jobs(roles), "q", handler)
                                        : broker.subscribe(jobs(roles), handler);
        subscription.poll_interval(often).max_attempts(9).dead_letter(dead);
    }
};

class PrivilegesOnPostgres : public Rights {
protected:
    void SetUp() override {
        Rights::SetUp();
        if (IsSkipped()) return;
        role_ = session().one("SELECT current_database()") + "_worker";
        session().run("CREATE ROLE " + role_);
        url_ = database().url();
        url_ += url_.find('?') == std::string::npos ? '?' : '&';
        url_ += "options=-c%20role%3D" + role_;
    }
    void TearDown() override {
        if (!role_.empty()) session().run("DROP OWNED BY " + role_ + "; DROP ROLE " + role_);
    }

    // Runs the GRANT statements from the startup error and expects the subscription to work.
    void expect_grants_suffice(const Roles& roles, const std::string& dead) {
        insert_range(session(), 1, 4);
        const std::string error = refused(url_, roles, dead);
        const auto first = error.find("GRANT ");
        ASSERT_NE(first, std::string::npos) << error;
        session().run(error.substr(first, error.rfind(" (table") - first));
        Broker broker(url_, options());
        open(broker, roles, dead);
        broker.start();
        EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 3)) << recorder->troubles();
        EXPECT_TRUE(eventually_settled(Outcome::Type::dead_letter)) << recorder->troubles();
        broker.stop();
        EXPECT_EQ(recorder->count(BrokerEvent::Type::error), 0U) << recorder->troubles();
    }

    std::string role_;
    std::string url_;
};

ROWQ_CASES(PrivilegesOnPostgres, cases_of(Server::postgres));

TEST_P(PrivilegesOnPostgres, suggested_grants_are_sufficient) { expect_grants_suffice({}, "dead"); }

TEST_P(PrivilegesOnPostgres, grants_cover_dead_letter_table_and_processed_at) {
    create_table(database(), "dead");
    expect_grants_suffice({.queue = false, .processed_at = true}, "dead");
}

TEST_P(PrivilegesOnPostgres, error_lists_only_missing_privileges_and_columns) {
    add({.id = 1});
    session().run(
        "GRANT SELECT ON jobs TO " + role_ +
        "; GRANT UPDATE (queue, attempt, locked_until) ON jobs TO " + role_);
    const std::string error = refused(url_, {}, "dead");
    EXPECT_NE(
        error.find("GRANT DELETE, UPDATE (retry_after) ON \"jobs\" TO " + role_), std::string::npos)
        << error;
}

TEST_P(PrivilegesOnPostgres, missing_schema_usage_is_reported) {
    session().run("CREATE SCHEMA closed");
    Broker broker(url_, options());
    broker.subscribe(describe(strategy(), {}, "closed.jobs"), "q", [](const std::string&) {});
    const auto error = start_error(broker);
    ASSERT_TRUE(error);
    EXPECT_NE(error->text().find("GRANT USAGE ON SCHEMA \"closed\""), std::string::npos)
        << error->what();
}

using PrivilegesForAdvisoryLocks = PrivilegesOnPostgres;
ROWQ_CASES(PrivilegesForAdvisoryLocks, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::advisory;
           }));

TEST_P(PrivilegesForAdvisoryLocks, default_lock_key_needs_the_registration) {
    session().run("GRANT ALL ON jobs TO " + role_);
    EXPECT_EQ(error_with_default_key(url_), "");
    Broker owner = broker();
    migrate(owner, {.table = "jobs"});
    EXPECT_NE(error_with_default_key(url_).find("GRANT SELECT"), std::string::npos);
}

TEST_P(PrivilegesOnPostgres, a_worker_that_is_denied_the_control_tables_does_not_start) {
    add({.id = 1});
    Broker owner = broker();
    migrate(owner, {.table = "jobs"});
    session().run("GRANT ALL ON jobs TO " + role_ + "; GRANT SELECT ON rowq_tables TO " + role_);
    const auto error = refused(url_, {}, "dead");
    for (const char* part : {"GRANT", "use_control_tables(false)"})
        EXPECT_NE(error.find(part), std::string::npos) << error;
    Broker worker(url_, options().use_control_tables(false));
    open(worker, {}, "dead");
    worker.start();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
}

// A restore grants the privileges last.
TEST_P(PrivilegesOnPostgres, a_wait_for_a_restore_lasts_until_the_control_tables_are_granted) {
    add({.id = 1});
    Broker owner = broker();
    migrate(owner, {.table = "jobs"});
    session().run(
        "GRANT ALL ON jobs, rowq_tables TO " + role_ + "; ALTER TABLE rowq_pauses RENAME TO later");
    Broker worker(url_, options());
    open(worker, {}, "dead");
    worker.start();
    session().run("ALTER TABLE later RENAME TO rowq_pauses");
    ASSERT_TRUE(
        eventually([&] { return recorder->has_said(BrokerEvent::Type::warning, "may not read"); }));
    EXPECT_TRUE(worker.health().subscriptions.at(0).paused);
    session().run("GRANT ALL ON ALL TABLES IN SCHEMA public TO " + role_);
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
}

using PrivilegesOnMysql = Rights;

ROWQ_CASES(PrivilegesOnMysql, cases_where([](const Case& c) {
               return c.server == Server::mysql || c.server == Server::mariadb;
           }));

TEST_P(PrivilegesOnMysql, error_lists_all_missing_privileges) {
    add({.id = 1});
    const std::string name = session().one("SELECT DATABASE()");
    const std::string user = name.substr(name.size() - std::min<std::size_t>(name.size(), 30));
    session().run(
        "CREATE USER " + user + "@'%' IDENTIFIED BY 'p'; GRANT SELECT ON " + name + ".* TO " +
        user + "@'%'");
    const std::string url = database().url();
    const auto scheme = url.find("://") + 3;
    const std::string as_user = url.substr(0, scheme) + user + ":p" + url.substr(url.find('@'));
    const std::string error = refused(as_user, {}, "dead");
    EXPECT_NE(error.find("UPDATE"), std::string::npos) << error;
    EXPECT_NE(error.find("DELETE"), std::string::npos) << error;
    session().run("GRANT UPDATE, DELETE ON " + name + ".jobs TO " + user + "@'%'");
    {
        Broker broker(as_user, options());
        open(broker, {}, "dead");
        EXPECT_FALSE(start_error(broker));
        EXPECT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    }
    EXPECT_EQ(error_with_default_key(as_user), "");
    session().run(
        "REVOKE SELECT ON " + name + ".* FROM " + user + "@'%'; GRANT SELECT ON " + name +
        ".jobs TO " + user + "@'%'");
    EXPECT_NE(error_with_default_key(as_user).find("GRANT SELECT"), std::string::npos);
    session().run("DROP USER " + user + "@'%'");
}

TEST_P(PrivilegesOnMysql, the_standard_table_requires_control_tables_that_may_be_hidden) {
    Broker owner = broker();
    const auto standard =
        create_standard_table(owner, {.claim = strategy(), .lock_key = advisory() ? "k{id}" : ""});
    const std::string name = session().one("SELECT DATABASE()");
    const std::string user = name.substr(name.size() - std::min<std::size_t>(name.size(), 30));
    const auto grant = [&](const std::string& table) {
        session().run("GRANT ALL ON " + name + "." + table + " TO " + user + "@'%'");
    };
    session().run("CREATE USER " + user + "@'%' IDENTIFIED BY 'p'");
    grant("jobs");
    grant("rowq_jobs");
    const std::string url = database().url();
    const std::string as_user =
        url.substr(0, url.find("://") + 3) + user + ":p" + url.substr(url.find('@'));
    const auto is_refused = [&](const Table<void>& table, bool uses_control_tables = true) {
        Broker worker(as_user, options().use_control_tables(uses_control_tables));
        worker.subscribe(table, "q", [](const std::string&) {});
        const auto error = start_error(worker);
        return error && error->text().find("ignore pauses") != std::string::npos;
    };
    EXPECT_TRUE(is_refused(standard));
    EXPECT_FALSE(is_refused(standard, false));
    EXPECT_FALSE(is_refused(jobs())) << "nothing shows that there are control tables";
    grant("rowq_workers");
    EXPECT_TRUE(is_refused(jobs()));
    session().run("DROP USER " + user + "@'%'");
}

using PrivilegesOnSqlite = Rights;

ROWQ_CASES(PrivilegesOnSqlite, cases_of(Server::sqlite));

TEST_P(PrivilegesOnSqlite, read_only_url_is_rejected) {
    add({.id = 1});
    const std::string error = refused(database().url() + "?mode=ro", {}, "dead");
    EXPECT_NE(error.find("mode=ro"), std::string::npos) << error;
}

// Leases need no lock file.
using PrivilegesForLockFiles = PrivilegesOnSqlite;
ROWQ_CASES(PrivilegesForLockFiles, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy != ClaimStrategy::lease;
           }));

// Root bypasses file permissions, so the broker starts as the user `nobody`. SQLite's own files
// already exist, so only creating the lock file fails.
TEST_P(PrivilegesForLockFiles, read_only_directory_is_rejected) {
    add({.id = 1});
    namespace fs = std::filesystem;
    const fs::path file = database().url().substr(std::string("sqlite:").size());
    for (const auto& entry : fs::directory_iterator(file.parent_path()))
        fs::permissions(entry, fs::perms(0666));
    fs::permissions(file.parent_path(), fs::perms(0555));
    std::string error;
    std::jthread([&] {
        if (::geteuid() == 0) ::setfsuid(65'534);
        error = refused(database().url(), {}, "dead");
    }).join();
    fs::permissions(file.parent_path(), fs::perms(0755));
    EXPECT_NE(error.find("Permission denied"), std::string::npos) << error;
}

}} // namespace rowq::test
