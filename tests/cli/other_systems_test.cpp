// rowq beside the settings, URLs and habits of the systems that it meets.
#include "cli/program_fixture.hpp"
#include "support/private_server.hpp"

#include <nlohmann/json.hpp>

namespace rowq::test { namespace {

class OtherSystems : public CliTest {
protected:
    std::string succeeds(const std::string& command) const {
        const auto ended = run(command);
        EXPECT_EQ(ended.status, 0) << command << '\n' << ended.err;
        return ended.out;
    }
    [[nodiscard]] std::string url() const { return succeeds("printf %s \"$ROWQ_DB\""); }

    // Pushes three jobs, runs them and reads their history. `setup` sets variables, and `options` go to each command.
    void expect_jobs_to_run(const std::string& setup, const std::string& options = "") const {
        const auto rowq = " && rowq " + options;
        EXPECT_EQ(
            succeeds(
                setup + rowq + " init --quiet && seq 3 | rowq " + options +
                " push --quiet --lines --result" + rowq + " work --drain --exec cat" + rowq +
                " result 1 2 3" + rowq + " history --json | wc -l"),
            "1\n2\n3\n3\n");
    }
};
ROWQ_CASES(OtherSystems, cases_of(ClaimStrategy::lease));

using OtherServers = OtherSystems;
ROWQ_CASES(OtherServers, cases_where([](const Case& one) {
               return one.server != Server::sqlite && one.strategy == ClaimStrategy::lease;
           }));

using OtherPostgres = OtherSystems;
ROWQ_CASES(OtherPostgres, cases_where([](const Case& one) {
               return one.server == Server::postgres && one.strategy == ClaimStrategy::lease;
           }));

using OtherMariadb = OtherSystems;
ROWQ_CASES(OtherMariadb, cases_where([](const Case& one) {
               return one.server == Server::mariadb && one.strategy == ClaimStrategy::lease;
           }));

TEST_P(OtherSystems, a_cron_expression_that_cron_reads_differently_is_refused_unless_it_is_stored) {
    for (const std::string days : {"1-7 * */7", "*/2 * mon", "1-31 * mon", "1 * 0-6"}) {
        for (const char* command : {"add s x", "next"}) {
            const auto ended =
                run("rowq schedule " + std::string(command) + " --cron '0 0 " + days + "'");
            EXPECT_PRED_FORMAT2(testing::IsSubstring, "cron would run", ended.err) << days;
        }
    }
    for (const std::string days : {"1-31 * 0-6", "*/2 * *", "* * */2", "1-7 * 0"})
        succeeds("rowq schedule next --cron '0 0 " + days + "'");

    const auto declare = [&](const std::string& days, const std::string& payload) {
        folder.write(
            "rowq.toml", "[[schedule]]\nname = 's'\ncron = '0 0 " + days + "'\npayload = '" +
                             payload + "'\n[[subscription]]\nexec = 'true'");
        return start("exec rowq work --config rowq.toml");
    };
    const auto becomes_stored = [&](const std::string& payload) {
        return eventually(
            [&] { return run("rowq schedule ls --json | grep " + payload).status == 0; });
    };
    EXPECT_PRED_FORMAT2(
        testing::IsSubstring, "cron would run", declare("1-7 * */7", "x")->wait().err);
    auto worker = declare("1-7 * 0", "before");
    ASSERT_TRUE(becomes_stored("before"));
    worker.reset();
    const auto times = "rowq schedule next s --count 30 --json";
    const auto expected = succeeds(times);
    session().run("UPDATE rowq_schedules SET definition = replace(definition, '* 0', '* */7')");
    worker = declare("1-7 * */7", "after");
    ASSERT_TRUE(becomes_stored("after"));
    EXPECT_EQ(succeeds(times), expected);
}

TEST_P(OtherServers, the_urls_of_sqlalchemy_and_of_mysqls_clients) {
    auto pasted = url();
    const bool is_postgres = GetParam().server == Server::postgres;
    pasted.insert(pasted.find(':'), is_postgres ? "+psycopg" : "+pymysql");
    const std::string more = pasted.find('?') == std::string::npos ? "?" : "&";
    if (!is_postgres) pasted += more + "ssl-mode=PREFERRED&charset=utf8mb4";
    expect_jobs_to_run("export ROWQ_DB='" + pasted + "'");
    if (is_postgres) return;
    const auto verified = run("rowq ls --db '" + url() + more + "ssl-mode=VERIFY_IDENTITY'");
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "cannot connect", verified.err);
}

TEST_P(OtherMariadb, a_password_from_a_file_of_windows) {
    const auto start = url().find(':', url().find("//")) + 1, end = url().find('@');
    folder.write("password", "\xEF\xBB\xBF" + url().substr(start, end - start) + "\r\n");
    succeeds(
        "rowq ls --password-command 'cat password' --db '" +
        url().replace(start, end - start, "expired") + "'");
}

TEST_P(OtherServers, init_creates_the_schema_that_the_table_names) {
    const bool is_postgres = GetParam().server == Server::postgres;
    // On MySQL, a schema is a database, which outlives that of the test.
    const auto schema = is_postgres ? "Own" : session().one("SELECT DATABASE()") + "_own";
    const auto drop = "DROP SCHEMA " + (is_postgres ? "\"Own\" CASCADE" : schema);
    expect_jobs_to_run("true", "--table " + schema + ".jobs");
    session().run(drop);
    session().run(succeeds("rowq init --print --table " + schema + ".jobs"));
    succeeds("rowq push x --result --table " + schema + ".jobs");
    session().run(drop);
}

TEST_P(OtherPostgres, a_server_that_quotes_all_identifiers) {
    session().run(
        "ALTER DATABASE " + session().one("SELECT current_database()") +
        " SET quote_all_identifiers = on");
    expect_jobs_to_run("true", "--table quoted");
}

TEST_P(OtherPostgres, a_run_has_its_record_even_if_the_encoding_lacks_a_character_of_its_log) {
    const auto name = session().one("SELECT current_database()") + "_latin1";
    session().run("CREATE DATABASE " + name + " ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0");
    folder.write(
        "job.sh",
        R"(case $(cat) in 1) echo 5 € >&2;; 2) echo café >&2;; 3) echo ¤ € >&2; exit 65; esac)");
    succeeds(
        "export ROWQ_DB='" + with_database(url(), name) +
        "'; rowq init --quiet && seq 3 | rowq push --quiet --lines && "
        "rowq work --drain --exec 'sh job.sh' && rowq history --logs --json >records");
    session().run("DROP DATABASE " + name + " (FORCE)");
    std::string logs;
    for (const auto& line : lines("records")) logs += nlohmann::json::parse(line).value("log", "");
    EXPECT_EQ(logs, "? ?\ncafé\n5 ?\n");
}

TEST_P(OtherMariadb, a_server_with_safeguards_for_interactive_use_or_an_old_row_format) {
    const PrivateServer server(Server::mariadb);
    const auto database = make_database(Server::mariadb);
    const auto setup = "export ROWQ_DB='" + database->url() + "'";
    database->session().run("SET GLOBAL innodb_default_row_format = compact");
    EXPECT_PRED_FORMAT2(
        testing::IsSubstring, "innodb_default_row_format to dynamic",
        run(setup + "; rowq init").err);
    database->session().run(
        "SET GLOBAL innodb_default_row_format = dynamic, GLOBAL sql_select_limit = 1, "
        "GLOBAL sql_safe_updates = 1, GLOBAL max_join_size = 2");
    expect_jobs_to_run(setup);
}

}} // namespace rowq::test
