// rowq push and rowq work on tables with columns of their own.
#include "cli/program_fixture.hpp"

namespace rowq::test { namespace {

class TableColumns : public CliTest {
protected:
    [[nodiscard]] std::string type(
        const char* postgres, const char* sqlite, const char* mysql) const {
        return of(GetParam().server, postgres, sqlite, mysql);
    }
    [[nodiscard]] std::string time_type() const {
        return type("timestamp(0)", "DATETIME", "datetime");
    }
    void create(const std::string& columns, const std::string& roles) {
        session().run("CREATE TABLE t (" + columns + ")");
        describe_as(roles);
    }
    void describe_as(const std::string& roles) {
        folder.write("t.toml", "[[table]]\nname = 't'\n" + roles);
    }
    std::string succeeds(const std::string& arguments) {
        const auto ended = run("rowq --config t.toml --table t " + arguments);
        EXPECT_EQ(ended.status, 0) << arguments << ": " << ended.err;
        return ended.out;
    }
    void fails(const std::string& arguments, const std::string& words) {
        const auto ended = run("rowq --config t.toml --table t " + arguments);
        EXPECT_NE(ended.status, 0) << arguments;
        EXPECT_NE(ended.err.find(words), std::string::npos) << ended.err;
    }

    const std::string event_id = "0027225c-ffc0-3f2c-7b0a-e28000002000";
};

ROWQ_CASES(TableColumns, cases_of(ClaimStrategy::row_lock));

TEST_P(TableColumns, push_fills_columns_without_defaults) {
    const std::string roles =
        "id = 'id'\npayload = 'body'\nheaders = 'headers'\ndue_at = 'run_at'\n"
        "priority = 'level'\nattempt = { column = 'attempts', from = 0 }\ncreated_at = ";
    create(
        "id char(36) NOT NULL PRIMARY KEY, body text, headers text NOT NULL, attempts smallint"
        " NOT NULL, level integer DEFAULT 5, created integer NOT NULL, tenant integer NOT NULL, run_at " +
            time_type() + " DEFAULT NULL",
        roles + "'created'");
    fails("push x --column tenant=1", "epoch_seconds");
    describe_as(roles + "{ column = 'created', format = 'epoch_seconds' }");
    fails("push x", "add --column tenant=VALUE");
    fails("push x --column tennant=1", "no column \"tennant\"");
    fails("push x --column level=1", "--priority");
    fails("push x --column tenant=3 >/dev/full", "the jobs were pushed");
    EXPECT_EQ(
        session().rows("SELECT length(id), headers, attempts, level, tenant FROM t"
                       " WHERE run_at IS NOT NULL AND created > 0"),
        (Rows{{"36", "{}", "0", "5", "3"}}));
    session().run("UPDATE t SET headers = '[]', body = NULL");
    EXPECT_EQ(succeeds("work --drain --exec 'cat; echo $ROWQ_HEADERS'"), "{}\n");
}

TEST_P(TableColumns, binary_ids_are_uuid_text_in_every_command) {
    create(
        "id " + type("bytea", "BLOB", "binary(16)") +
            " NOT NULL PRIMARY KEY, topic varchar(20), entity varchar(20) NOT NULL,"
            " payload json, attempt integer, done " +
            time_type(),
        "id = { column = 'id', format = 'binary_uuid' }\nqueue = 'topic'\npayload = 'payload'\n"
        "order = 'none'\n"
        "partition_key = 'entity'\nattempt = 'attempt'\nheader_columns = ['topic', 'entity']\n"
        "processed_at = { column = 'done', format = 'whole_seconds' }");
    EXPECT_EQ(
        succeeds("push --null-payload --header topic=a --partition-key e --column id=" + event_id),
        event_id + "\n");
    EXPECT_NE(succeeds("show " + event_id).find(event_id), std::string::npos);
    fails("show nonsense", "no job");
    EXPECT_NE(succeeds("ls").find(event_id), std::string::npos);
    EXPECT_EQ(
        succeeds(
            "work --queue a --drain --max-attempts 1 --dead-letter b --exec 'echo $ROWQ_ID; false'"),
        event_id + "\n");
    succeeds("redrive --from b --to a " + event_id);
    EXPECT_EQ(
        succeeds("work --queue a --drain --batch 2 --exec cat"),
        R"({"id":")" + event_id +
            R"(","attempt":1,"queue":"a","headers":{"topic":"a","entity":"e"},)"
            R"("partition_key":"e","payload":null})"
            "\n");
    session().run("UPDATE t SET done = '2020-01-01 00:00:00'");
    succeeds("delete --older-than 1s");
    EXPECT_EQ(session().number("SELECT count(*) FROM t"), 0);
}

TEST_P(TableColumns, rows_without_a_payload_travel_as_json) {
    create(
        "id integer NOT NULL PRIMARY KEY, note text, price decimal(9, 2), ratio real, paid boolean,"
        " doc json, day date, sent " +
            time_type() + ", raw " + type("bytea", "BLOB", "blob"),
        "id = 'id'");
    const std::string values =
        R"("note":"[\"\n","price":12.05,"ratio":0.1,"paid":true,"doc":{"a": [1]},)"
        R"("day":"2026-03-04","sent":"2026-03-04T05:06:07.000000Z","raw":null})"
        "\n";
    const std::string rows = R"({"id":1,)" + values + R"({"id":2,)" + values;
    folder.write("rows", rows + "{\"id\":3}\n");
    fails("push --lines <rows", "job 3");
    fails("push text", "not a JSON object");
    folder.write("rows", rows);
    EXPECT_EQ(succeeds("push --lines <rows"), "1\n2\n");
    EXPECT_EQ(succeeds("work --drain --exec cat"), rows);

    succeeds("push --column id=3 --column paid=false --column note=7");
    session().run("UPDATE t SET raw = " + type("'\\x00ff10fb'", "x'00ff10fb'", "x'00ff10fb'"));
    describe_as("id = 'id'\npayload = 'note'");
    EXPECT_EQ(
        succeeds("work --drain --row-json --batch 5 --exec cat"),
        R"({"id":3,"attempt":1,"queue":"","headers":{},"row":{"id":3,"note":"7","price":null,)"
        R"("ratio":null,"paid":false,"doc":null,"day":null,"sent":null,"raw":"AP8Q+w=="}})"
        "\n");
}

}} // namespace rowq::test
