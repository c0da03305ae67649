// MySQL and MariaDB: injection-safe parameters, stored procedures and unsigned 64-bit ids.
#include "support/matrix.hpp"

#include <rowq/json.hpp>
#include <rowq/tx.hpp>

#include <atomic>
#include <string>
#include <vector>

namespace rowq::test { namespace {

bool is_mysql_case(const Case& c) {
    return c.server == Server::mysql || c.server == Server::mariadb;
}

class MysqlParameters : public QueueTest {
protected:
    // Runs one job and expects it to be acked without errors.
    void in_handler(const std::function<void(Tx&)>& body, const CustomSql& custom = {}) {
        add({.id = 1});
        auto worker = broker();
        worker.subscribe(jobs(), "q", [&](const std::string&, Tx& tx) { body(tx); }).sql(custom);
        worker.start();
        expect_acks(1);
    }
    void expect_acks(std::size_t acks) {
        EXPECT_TRUE(eventually([&] {
            return recorder->settled(Outcome::Type::ack) >= acks || !recorder->troubles().empty();
        }));
        EXPECT_EQ(recorder->troubles().substr(0, 500), "");
    }
};
ROWQ_CASES(MysqlParameters, cases_where([](const Case& c) {
               return is_mysql_case(c) && c.strategy == ClaimStrategy::row_lock;
           }));

TEST_P(MysqlParameters, values_are_data_in_every_mode_and_character_set) {
    in_handler([](Tx& tx) {
        for (const char* change : {"SET LOCAL sql_mode = 'TRADITIONAL'", "SET NAMES gbk"}) {
            tx.run(change);
            for (const std::string value : {"\\')+4200 -- ", "\xbf\\')+4200 -- ", "C:\\new", ""})
                EXPECT_EQ(tx.run("SELECT LENGTH(?)", value)[0].get<std::size_t>(0), value.size());
            EXPECT_EQ(tx.run("SELECT CONCAT('\\'?', ?1)", "a")[0].get<std::string>(0), "'?a");
        }
    });
}

TEST_P(MysqlParameters, comments_contain_no_placeholders) {
    in_handler([](Tx& tx) {
        for (const std::string comment : {"--\tit's ?\n", "--\r?\n", "# ?1 '\n", "/* ?3 ' */"}) {
            EXPECT_EQ(tx.run("SELECT " + comment + " ? + 0", 7)[0].get<int>(0), 7);
            EXPECT_EQ(tx.run("SELECT " + comment + " ?2--?1 + ?2", 1, 3)[0].get<int>(0), 7);
        }
        EXPECT_EQ(tx.run("SELECT 1 /*! + ? */", 6)[0].get<int>(0), 7);
    });
}

TEST_P(MysqlParameters, comments_in_custom_sql_contain_no_placeholders) {
    in_handler([](Tx&) {}, {.ack = "DELETE FROM jobs # it's {done}\n WHERE id = {id} # really?"});
    EXPECT_EQ(count(), 0);
}

TEST_P(MysqlParameters, every_type_survives_a_round_trip) {
    session().run("CREATE TABLE kinds (a bigint unsigned, b double, c datetime(6), d blob, e text, "
                  "f bit(9), g decimal(30, 2), h int)");
    in_handler([](Tx& tx) {
        const std::vector<Value> v{
            std::string("18446744073709551615"),
            0.1 + 0.2,
            Timestamp(std::chrono::microseconds(1'700'000'000'000'001)),
            Bytes{std::byte{0}, std::byte{0xff}},
            std::string(5000, '\\') + "é",
            std::int64_t{257},
            std::string("12345678901234567890.25"),
            Null{}};
        tx.run(
            "INSERT INTO kinds VALUES (?, ?, ?, ?, ?, ?, ?, ?)", v[0], v[1], v[2], v[3], v[4], v[5],
            v[6], v[7]);
        const auto rows = tx.run("SELECT * FROM kinds WHERE ? LIMIT ?", true, 1);
        for (std::size_t i = 0; i < v.size(); ++i) EXPECT_TRUE(rows[0][i] == v[i]) << i;
        EXPECT_EQ(tx.run("SELECT ?", Bytes{})[0].get<Bytes>(0), Bytes{});
        EXPECT_EQ(tx.run("SELECT ?", 7)[0].get<int>(0), 7);
        EXPECT_EQ(tx.run("SELECT ?", "text")[0].get<std::string>(0), "text");
    });
}

TEST_P(MysqlParameters, a_cached_statement_survives_a_new_column) {
    session().run("CREATE TABLE wide (a int); INSERT INTO wide VALUES (7)");
    auto worker = broker();
    worker
        .subscribe(
            jobs(), "q",
            [](const std::string&, Tx& tx) {
                EXPECT_EQ(tx.run("SELECT * FROM wide WHERE a = ?", 7).size(), 1U);
            })
        .poll_interval(often);
    worker.start();
    for (unsigned id = 1; id <= 3; ++id) {
        add({.id = id});
        expect_acks(id);
        session().run("ALTER TABLE wide ADD c" + std::to_string(id) + " int");
    }
}

// Hex encoding would make this payload exceed MariaDB's default max_allowed_packet of 16 MiB.
TEST_P(MysqlParameters, a_large_payload_is_not_inflated) {
    session().run("ALTER TABLE jobs MODIFY payload longtext");
    auto client = broker();
    Publisher<std::string>(client, jobs(), "q").push(std::string(9'000'000, 'x') + '\\');
    EXPECT_EQ(count("LENGTH(payload) > 9000000"), 1);
}

using MysqlProcedures = MysqlParameters;
ROWQ_CASES(MysqlProcedures, cases_where(is_mysql_case));

TEST_P(MysqlProcedures, a_call_returns_its_first_result_set) {
    session().run("CREATE TABLE calls (n int)");
    session().run("CREATE PROCEDURE p(n int) BEGIN IF n > 0 THEN SELECT n; END IF; "
                  "IF n > 1 THEN SELECT 'a', 'b'; END IF; INSERT INTO calls VALUES (n); END");
    in_handler([](Tx& tx) {
        for (const int sets : {0, 1, 2, 0, 2, 1}) {
            for (const auto& rows :
                 {tx.run("CALL p(?)", sets), tx.run("CALL p(" + std::to_string(sets) + ")")})
                EXPECT_EQ(rows.empty() ? 0 : rows[0].get<int>(0), sets);
        }
    });
    EXPECT_EQ(session().number("SELECT count(*) FROM calls"), 12);
}

TEST_P(MysqlProcedures, an_error_after_a_result_set_fails_the_call) {
    session().run("CREATE PROCEDURE p(n int) BEGIN SELECT n; SIGNAL SQLSTATE '45000'; END");
    add({.id = 1});
    auto worker = broker();
    worker.subscribe(jobs(), "q", [](const std::string&, Tx& tx) {
        const auto error = error_of([&] { tx.run("CALL p(?)", 1); });
        return error && error->sqlstate() == "45000" ? drop() : ack();
    });
    worker.start();
    ASSERT_TRUE(eventually([&] { return count() == 0 || !recorder->troubles().empty(); }));
    worker.stop();
    EXPECT_EQ(recorder->settled(Outcome::Type::drop), 1U);
}

TEST_P(MysqlProcedures, a_custom_ack_may_return_result_sets) {
    session().run(
        "CREATE PROCEDURE p(n bigint) BEGIN DELETE FROM jobs WHERE id = n; SELECT 1; SELECT 2; END");
    in_handler([](Tx&) {}, {.ack = "/* archive */ call p({id})"});
    EXPECT_EQ(count(), 0);
}

using MysqlUnsignedIds = MysqlParameters;
ROWQ_CASES(MysqlUnsignedIds, cases_where(is_mysql_case));

// These ids are all equal when compared as doubles.
TEST_P(MysqlUnsignedIds, are_exact_from_push_to_ack) {
    constexpr std::uint64_t first = (std::uint64_t{1} << 63U) - 2;
    session().run(
        "ALTER TABLE jobs MODIFY id bigint unsigned NOT NULL AUTO_INCREMENT, AUTO_INCREMENT = " +
        std::to_string(first));
    auto worker = broker();
    Publisher<std::string> publisher(worker, jobs(), "q");
    std::vector<std::string> expected;
    for (std::uint64_t i = 0; i < 32; ++i) expected.push_back(std::to_string(first + i));
    auto ids = publisher.push_many(expected).ids;
    expected.push_back(std::to_string(first + 32));
    ids.push_back(publisher.push(expected.back()).id);
    for (std::size_t i = 0; i < ids.size(); ++i) ASSERT_EQ(to_string(ids[i]), expected[i]);

    std::atomic<int> runs = 0;
    worker
        .subscribe(
            jobs(), "q",
            [&](const std::string& payload, const Delivery& delivery, Tx& tx) {
                ++runs;
                const auto index = std::stoull(payload) - first;
                EXPECT_EQ(delivery.id(), ids.at(index));
                if (index % 8 == 7) {
                    EXPECT_EQ(tx.run("SELECT id FROM jobs WHERE id = ?", delivery.id()).size(), 1U);
                }
                return index % 3 == 0 ? retry_after(std::chrono::hours(1)) : ack();
            })
        .workers(4)
        .poll_interval(often);
    worker.start();
    expect_acks(22);
    EXPECT_TRUE(eventually_settled(Outcome::Type::retry_after, 11));
    worker.stop();
    EXPECT_EQ(runs, 33);
    EXPECT_EQ(count(), 11);
    EXPECT_EQ(count("attempt = 2"), 11);
}

// The skipped job is excluded from claims by a list of ids, and the fetch takes such a list, too.
TEST_P(MysqlUnsignedIds, lists_do_not_match_neighbouring_ids) {
    session().run("ALTER TABLE jobs MODIFY id bigint unsigned NOT NULL");
    insert_range(session(), 1, 8);
    session().run("UPDATE jobs SET payload = 'undecodable' WHERE id <= 3");
    session().run("UPDATE jobs SET id = id + 9223372036854775806");
    auto worker = broker();
    worker.subscribe(jobs({.retry_after = false}), "q", [](const int&) {})
        .sql({.fetch = "SELECT id, payload FROM jobs WHERE id IN ({ids})"})
        .poll_interval(often)
        .drain();
    worker.run();
    EXPECT_EQ(recorder->settled(Outcome::Type::ack), 5U);
    EXPECT_EQ(count(), 3);
}

}} // namespace rowq::test
