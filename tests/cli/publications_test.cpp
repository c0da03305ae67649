// rowq creates no table that a PostgreSQL publication would include, unless the user has agreed.
#include "cli/program_fixture.hpp"

#include <rowq/broker.hpp>
#include <rowq/standard_table.hpp>

namespace rowq::test { namespace {

class Publications : public CliTest {
protected:
    [[nodiscard]] long long tables() {
        return session().number("SELECT count(*) FROM pg_stat_user_tables");
    }
    void expect_refused(const std::string& command, const std::string& table) {
        const auto before = tables();
        const auto ended = run(command);
        EXPECT_EQ(ended.status, 1) << command;
        for (const auto& text :
             {"replica would include the new table " + table + ",",
              std::string("--allow-replication")})
            EXPECT_NE(ended.err.find(text), std::string::npos) << command << "\n" << ended.err;
        EXPECT_EQ(tables(), before) << command;
    }
    void expect_accepted(const std::string& command) const {
        const auto ended = run(command);
        EXPECT_EQ(ended.status, 0) << command << "\n" << ended.err;
    }
};
ROWQ_CASES(Publications, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(Publications, of_all_tables_stop_only_what_would_create_a_table) {
    session().run("CREATE SCHEMA app; CREATE PUBLICATION replica FOR ALL TABLES");
    for (const std::string arguments :
         {"init", "migrate", "init --table app.jobs --print", "migrate --table app.jobs --print"})
        expect_accepted("rowq " + arguments);
    expect_refused("rowq init --table mail", "public.mail");
    expect_refused("rowq init --table app.jobs", "app.jobs");
    expect_refused("rowq migrate --table app.jobs", "app.rowq_migrations");
    session().run("DROP TABLE rowq_history");
    expect_refused("rowq init", "public.rowq_history");
    expect_refused("rowq migrate", "public.rowq_history");
    expect_accepted("rowq migrate --allow-replication && rowq migrate --table not_created_yet");
    expect_accepted("rowq init --table app.jobs --allow-replication && rowq init --table app.jobs");
}

TEST_P(Publications, of_a_schema_or_of_listed_tables_leave_the_others_alone) {
    if (session().number("SHOW server_version_num") < 150'000)
        GTEST_SKIP() << "publications of schemas need PostgreSQL 15";
    session().run("CREATE SCHEMA app; CREATE PUBLICATION replica FOR TABLES IN SCHEMA app");
    session().run("CREATE PUBLICATION listed FOR TABLE rowq_jobs");
    expect_refused("rowq init --table app.jobs", "app.jobs");
    expect_refused("rowq init --on-connect 'SET search_path = app'", "app.rowq_jobs");
    expect_accepted("rowq init --table mail");
}

TEST_P(Publications, are_a_typed_error_in_the_library) {
    session().run("CREATE PUBLICATION replica FOR ALL TABLES");
    Broker broker(run("printf %s \"$ROWQ_DB\"").out);
    try {
        create_standard_table(broker, {.name = "mail"});
        ADD_FAILURE() << "the table was created";
    } catch (const Error& error) {
        EXPECT_EQ(error.code(), ErrorCode::invalid_config);
        EXPECT_EQ(error.cause(), ErrorCause::replication);
    }
    create_standard_table(broker, {.name = "mail", .allow_replication = true});
    create_standard_table(broker, {.name = "mail"});
}

// PostgreSQL refuses to update or delete the rows of a published table without a replica identity.
TEST_P(Publications, let_workers_change_every_table) {
    session().run("CREATE PUBLICATION replica FOR ALL TABLES");
    for (const auto& table : session().column("SELECT relname FROM pg_stat_user_tables"))
        EXPECT_NO_THROW(session().run("DELETE FROM " + table + " WHERE false")) << table;
    expect_accepted("rowq push --unique-key k x && " + work("--drain --exec true"));
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 0);
}

}} // namespace rowq::test
