// Custom dialects for PostgreSQL-compatible servers. The tests use PostgreSQL with a renamed table,
// so a statement works only if the dialect has rewritten it.
#if ROWQ_WITH_POSTGRES

#include "support/matrix.hpp"

#include <rowq/dialect.hpp>
#include <rowq/native/postgres.hpp>
#include <rowq/tx.hpp>

#include <atomic>
#include <memory>
#include <string>

namespace rowq::test { namespace {

class OtherServer final : public PostgresDialect {
public:
    std::string statement(std::string text) const override {
        ++asked;
        if (text.starts_with("SET ")) return "SET application_name = 'set by the dialect'";
        for (const std::string name : {"\"jobs\"", "'jobs'"}) {
            for (auto at = text.find(name); at != std::string::npos; at = text.find(name, at + 1))
                text.insert(at + 1, "real_");
        }
        return text;
    }
    bool has_advisory_locks() const override { return false; }
    bool has_notifications() const override { return false; }

    mutable std::atomic<int> asked = 0;
};

class Dialects : public QueueTest {
protected:
    void SetUp() override {
        QueueTest::SetUp();
        if (!IsSkipped() && !HasFatalFailure())
            session().run("ALTER TABLE jobs RENAME TO real_jobs");
    }
    [[nodiscard]] Broker other() const {
        return Broker(database_url(), options().dialect(std::make_shared<OtherServer>()));
    }
    [[nodiscard]] std::string database_url() const {
        return const_cast<Dialects*>(this)->database().url();
    }
};

ROWQ_CASES(Dialects, cases_of(Server::postgres));

TEST_P(Dialects, change_every_statement) {
    auto broker = other();
    if (advisory()) {
        broker.subscribe(jobs(), "q", [](const std::string&) {});
        const auto error = start_error(broker);
        ASSERT_TRUE(error);
        EXPECT_EQ(error->code(), ErrorCode::invalid_config) << error->what();
        EXPECT_NE(error->text().find("PostgresDialect"), std::string::npos) << error->what();
        return;
    }
    Publisher<std::string> publisher(broker, jobs(), "q");
    publisher.push("one");
    publisher.push(static_cast<PGconn*>(session().handle()), "two");
    std::atomic<int> runs = 0;
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string& text, const Delivery&, Tx& tx) {
                EXPECT_EQ(
                    tx.run("SELECT current_setting('application_name')")[0].get<std::string>(0),
                    "set by the dialect");
                ++runs;
                return text == "one" && runs < 3 ? retry() : ack();
            })
        .poll_interval(often)
        .drain();
    broker.run();
    EXPECT_GE(runs, 3);
    EXPECT_EQ(session().number("SELECT count(*) FROM real_jobs"), 0);
    EXPECT_EQ(recorder->troubles(), "");
}

using DialectsWithFifo = Dialects;
ROWQ_CASES(DialectsWithFifo, without_advisory(cases_of(Server::postgres)));

TEST_P(DialectsWithFifo, without_advisory_locks_reject_fifo) {
    auto broker = other();
    broker.subscribe(jobs({.fifo = true}), "q", [](const std::string&) {});
    const auto error = start_error(broker);
    ASSERT_TRUE(error);
    EXPECT_NE(error->text().find("without advisory locks"), std::string::npos) << error->what();
}

TEST(CustomDialect, is_for_postgresql) {
    const auto options = BrokerOptions().dialect(std::make_shared<PostgresDialect>());
    EXPECT_THROW(Broker("sqlite::memory:", options), Error);
}

}} // namespace rowq::test

#endif
