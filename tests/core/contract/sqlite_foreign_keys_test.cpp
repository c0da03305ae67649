// SQLite enforces foreign keys unless the connection URL turns them off.
#include "core/storage/db/database.hpp"
#include "core/storage/db/sqlite/shared_file.hpp"
#include "support/matrix.hpp"

#include <array>
#include <future>
#include <string>

namespace rowq::test { namespace {

class SqliteForeignKeys : public QueueTest {
protected:
    [[nodiscard]] std::string url_with(const std::string& option) {
        const std::string& url = database().url();
        return url + (url.find('?') == std::string::npos ? "?" : "&") + option;
    }
};

ROWQ_CASES(SqliteForeignKeys, cases_of(Server::sqlite));

TEST_P(SqliteForeignKeys, cascade_when_a_job_is_acked) {
    add({.id = 1});
    session().run(
        "CREATE TABLE child (job REFERENCES jobs ON DELETE CASCADE); INSERT INTO child VALUES (1)");
    Broker worker = broker();
    worker.subscribe(jobs(), "q", [](const std::string&) {}).drain();
    worker.run();
    EXPECT_EQ(session().number("SELECT count(*) FROM child"), 0);
}

TEST_P(SqliteForeignKeys, follow_each_url_although_the_writer_is_shared) {
    session().run("ALTER TABLE jobs ADD COLUMN parent DEFAULT 99 REFERENCES jobs");
    Broker strict = broker();
    Broker lax(url_with("foreign_keys=off"), options());
    for (int i = 0; i < 2; ++i) {
        EXPECT_NO_THROW(Publisher<std::string>(lax, jobs(), "q").push("a"));
        EXPECT_THROW(Publisher<std::string>(strict, jobs(), "q").push("a"), Error);
    }
    EXPECT_EQ(count(), 2);
    EXPECT_THROW(Broker(url_with("foreign_keys=maybe"), options()).start(), Error);
}

TEST_P(SqliteForeignKeys, deferred_violation_fails_one_transaction_of_a_group_commit) {
    namespace db = detail::db;
    add({.id = 1});
    session().run("CREATE TABLE child (job REFERENCES jobs DEFERRABLE INITIALLY DEFERRED)");
    const auto driver = db::open_database(database().url(), {});
    auto blocker = driver->open_transaction({});
    const auto insert_child = [&](std::int64_t job) {
        const db::Query query("INSERT INTO child VALUES (?1)");
        const auto transaction = driver->open_transaction({});
        static_cast<void>(transaction->session().run(std::array{db::Call{&query, {Value{job}}}}));
        transaction->commit();
    };
    auto valid = std::async(std::launch::async, insert_child, 1);
    auto orphan = std::async(std::launch::async, insert_child, 2);
    const auto file = db::SqliteFile::find(db::parse_sqlite_url(database().url()).path);
    EXPECT_TRUE(eventually([&] { return file->writer().waiting() == 2; }));
    blocker.reset();
    EXPECT_NO_THROW(valid.get());
    const auto error = error_of([&] { orphan.get(); });
    ASSERT_TRUE(error);
    EXPECT_FALSE(error->retryable());
    EXPECT_EQ(session().column("SELECT job FROM child"), std::vector<std::string>{"1"});
}

}} // namespace rowq::test
