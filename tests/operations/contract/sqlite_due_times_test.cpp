// SQLite compares times as text, so a due time in another form would run its job early or late.
#include "support/matrix.hpp"

#include <rowq/admin.hpp>
#include <rowq/standard_table.hpp>

namespace rowq::test { namespace {

class SqliteDueTimes : public QueueTest {
protected:
    static constexpr std::array misread{
        "strftime('%s', 'now') + 86400",
        "julianday('now')",
        "'2030-01-31T09:00:00.000Z'",
        "'2030-01-31 09:00:00-05:00'",
        "'2030-01-31 09:00:00.5+01:00'",
        "'2030-1-31 09:00:00'",
        "'2030-31-01 09:00:00'",
        "'31.01.2030'",
        "'tomorrow'",
        "''",
        "CAST(datetime() AS blob)"};
    static constexpr std::array obeyed{"datetime('now')",
                                       "CURRENT_TIMESTAMP",
                                       "date('now')",
                                       "'2030-01-31 09:00'",
                                       "'2030-01-31 09:00:00.123'",
                                       "'2030-01-31 09:00:59.999999'",
                                       "'2030-01-31 09:00:00Z'",
                                       "'2030-01-31 09:00:00+00:00'",
                                       "'2030-01-31 09:00:00.123456789+00:00'"};

    // Returns the database's error, or an empty text.
    std::string refusal_of(const std::string& statement) try {
        session().run(statement);
        return "";
    } catch (const std::exception& error) {
        return error.what();
    }
    std::string refusal_to_insert(const std::string& time) {
        return refusal_of(
            "INSERT OR IGNORE INTO rowq_jobs (payload, retry_after) VALUES ('x', " + time + ")");
    }
    static bool is_reported(Broker& broker, const Table<void>& table) {
        const auto findings = Admin(broker, table).doctor().findings;
        return std::ranges::count(findings, "misread_due_time", &Finding::code) > 0;
    }
};
ROWQ_CASES(SqliteDueTimes, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(SqliteDueTimes, are_obeyed_or_refused_by_the_standard_table) {
    auto owner = broker();
    const auto table = create_standard_table(owner);
    for (const std::string time : obeyed) EXPECT_EQ(refusal_to_insert(time), "") << time;
    for (const std::string time : misread) {
        for (const auto& error :
             {refusal_to_insert(time), refusal_of("UPDATE rowq_jobs SET retry_after = " + time)})
            EXPECT_NE(error.find("YYYY-MM-DD HH:MM:SS"), std::string::npos) << time;
    }
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), std::ssize(obeyed));
    EXPECT_FALSE(is_reported(owner, table));
}

TEST_P(SqliteDueTimes, are_checked_in_an_existing_table_only_after_init) {
    auto owner = broker();
    create_standard_table(owner);
    for (const auto& name :
         session().column("SELECT name FROM sqlite_master WHERE type = 'trigger'"))
        session().run("DROP TRIGGER " + name);
    create_standard_table(owner, {.key_index = true});
    EXPECT_EQ(refusal_to_insert("1"), "");
    create_standard_table(owner, {.upgrade = true});
    EXPECT_NE(refusal_to_insert("1"), "");
    EXPECT_EQ(refusal_of("UPDATE rowq_jobs SET attempt = 2, retry_after = retry_after"), "");
}

TEST_P(SqliteDueTimes, are_reported_by_the_doctor_in_any_table) {
    auto owner = broker();
    add({.id = 1});
    session().run("ALTER TABLE jobs ADD seconds integer; UPDATE jobs SET seconds = 1");
    const auto with_epoch = jobs({.retry_after = false}).due_at(epoch_seconds("seconds"));
    EXPECT_FALSE(is_reported(owner, jobs()));
    EXPECT_FALSE(is_reported(owner, with_epoch));
    for (const std::string time : misread) {
        session().run("UPDATE jobs SET retry_after = " + time);
        EXPECT_TRUE(is_reported(owner, jobs())) << time;
    }
    session().run("UPDATE jobs SET seconds = datetime('now')");
    EXPECT_TRUE(is_reported(owner, with_epoch));
}

}} // namespace rowq::test
