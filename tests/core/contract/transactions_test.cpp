// Handlers that write through their delivery's transaction.
#include "support/matrix.hpp"

#if ROWQ_WITH_POSTGRES
#include <rowq/native/postgres.hpp>
#endif
#include <rowq/tx.hpp>

#include <array>
#include <atomic>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class Transactions : public QueueTest {
protected:
    void SetUp() override {
        QueueTest::SetUp();
        if (!IsSkipped() && !HasFatalFailure())
            session().run("CREATE TABLE ledger (job bigint NOT NULL, note varchar(100))");
    }

    [[nodiscard]] std::string insert_one() const { return "INSERT INTO ledger VALUES ($1, $2)"; }
    void note(Tx& tx, const Delivery& delivery, std::string_view text) const {
        tx.run(insert_one(), delivery.id().integer(), text);
    }
    [[nodiscard]] long long noted() { return session().number("SELECT count(*) FROM ledger"); }

    template <class Handler>
    void run_one(Handler handler, Outcome::Type settled) {
        auto broker = this->broker();
        broker.subscribe(jobs(), "q", std::move(handler)).poll_interval(often);
        broker.start();
        ASSERT_TRUE(eventually_settled(settled)) << recorder->troubles();
        broker.stop();
    }
};

ROWQ_EVERY_CASE(Transactions);

TEST_P(Transactions, an_ack_commits_what_the_handler_wrote) {
    add({.id = 1});
    run_one(
        [this](const std::string&, const Delivery& delivery, Tx& tx) {
            note(tx, delivery, "it's done");
            const auto other = database().connect();
            EXPECT_EQ(other->number("SELECT count(*) FROM ledger"), 0); // not committed yet
        },
        Outcome::Type::ack);
    EXPECT_EQ(session().one("SELECT note FROM ledger WHERE job = 1"), "it's done");
    EXPECT_EQ(count(), 0);
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(Transactions, other_outcomes_roll_back) {
    for (int id = 1; id <= 4; ++id) add({.id = id});
    auto broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [this](const std::string&, const Delivery& delivery, Tx& tx) -> Outcome {
                note(tx, delivery, "undone");
                switch (delivery.id().integer()) {
                case 1: return drop();
                case 2: return retry_after(1h);
                case 3: return delivery.attempt() < 2 ? retry() : drop();
                default: throw std::runtime_error("on purpose");
                }
            })
        .backoff(1h, 1h)
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::drop, 2)) << recorder->troubles();
    ASSERT_TRUE(eventually_settled(Outcome::Type::retry_after, 2)) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(count(), 2);
    EXPECT_EQ(noted(), 0);
    EXPECT_EQ(count("attempt = 2"), 2);
}

TEST_P(Transactions, exception_rolls_back_even_if_the_policy_acks) {
    add({.id = 1});
    auto broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [this](const std::string&, const Delivery& delivery, Tx& tx) {
                note(tx, delivery, "undone");
                throw std::runtime_error("on purpose");
            })
        .on_failure([](const std::exception&, const Delivery&) { return ack(); })
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::drop)) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(count(), 0);
    EXPECT_EQ(noted(), 0);
}

TEST_P(Transactions, a_handler_that_writes_nothing_is_like_any_other) {
    add({.id = 1});
    run_one([](const std::string&, Tx&) {}, Outcome::Type::ack);
    EXPECT_EQ(count(), 0);
    EXPECT_EQ(recorder->troubles(), "");
}

using TransactionsOfKeptRows = Transactions;
ROWQ_CASES(TransactionsOfKeptRows, cases_where([](const Case& c) {
               return c.server == Server::postgres || c.server == Server::sqlite;
           }));

TEST_P(TransactionsOfKeptRows, an_ack_that_changes_nothing_commits_nothing) {
    add({.id = 1});
    session().run(
        of("CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RETURN NULL; END$$;"
           "CREATE TRIGGER keep BEFORE DELETE ON jobs FOR EACH ROW EXECUTE FUNCTION keep()",
           "CREATE TRIGGER keep BEFORE DELETE ON jobs BEGIN SELECT RAISE(IGNORE); END", ""));
    auto broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [this](const std::string&, const Delivery& delivery, Tx& tx) {
                note(tx, delivery, "undone");
            })
        .backoff(1h, 1h)
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::error)) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(noted(), 0);
    EXPECT_EQ(count(), 1);
}

TEST_P(Transactions, a_handler_may_change_its_own_row) {
    add({.id = 1});
    run_one(
        [this](const std::string&, const Delivery& delivery, Tx& tx) {
            tx.run("UPDATE jobs SET headers = '{\"done\": 1}' WHERE id = 1");
            note(tx, delivery, "done");
        },
        Outcome::Type::ack);
    EXPECT_EQ(noted(), 1);
    EXPECT_EQ(count(), 0);
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(Transactions, values_go_in_and_come_out_by_type) {
    add({.id = 1});
    run_one(
        [&](const std::string&, Tx& tx) {
            tx.run(
                "CREATE TEMPORARY TABLE kinds (a int, b varchar(20), c double precision, e int)");
            tx.run("INSERT INTO kinds VALUES ($1, $2, $3, $4)", 7, "seven", 0.5, nullptr);
            const auto rows = tx.run("SELECT a, b, c, e FROM kinds");
            ASSERT_EQ(rows.size(), 1U);
            for (const auto& row : rows) {
                EXPECT_EQ(row.get<int>(0), 7);
                EXPECT_EQ(row.get<std::string>(1), "seven");
                EXPECT_EQ(row.get<double>(2), 0.5);
                EXPECT_EQ(row.get<std::optional<int>>(3), std::nullopt);
                EXPECT_EQ(
                    error_of([&] { static_cast<void>(row.get<int>(3)); })->code(),
                    ErrorCode::database);
            }
            const auto changed = tx.run("UPDATE kinds SET a = a + 1");
            EXPECT_EQ(changed.affected(), 1);
            EXPECT_TRUE(changed.empty());
        },
        Outcome::Type::ack);
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(Transactions, failed_statement_aborts_the_transaction) {
    add({.id = 1});
    auto broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [this](const std::string&, const Delivery& delivery, Tx& tx) {
                note(tx, delivery, "first");
                const auto refused = error_of([&] { tx.run("SELECT nothing FROM nowhere"); });
                EXPECT_TRUE(refused && refused->code() == ErrorCode::schema);
                EXPECT_TRUE(error_of([&] { note(tx, delivery, "second"); }));
                return ack(); // fails, because the transaction is aborted
            })
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::error)) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(recorder->settled(Outcome::Type::ack), 0U);
    EXPECT_EQ(noted(), 0);
    EXPECT_EQ(count(), 1);
}

TEST_P(Transactions, a_push_beside_one_that_has_begun_is_refused) {
    add({.id = 100});
    auto broker = this->broker();
    const Publisher<std::string> next(broker, jobs(), "next");
    std::optional<Error> refused;
    const auto handler = [&](const std::string&, const Delivery& delivery, Tx& tx) {
        next.push("before");
        note(tx, delivery, "paid");
        refused = error_of([&] { next.push("beside"); });
        return drop();
    };
    broker.subscribe(jobs(), "q", handler);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::drop)) << recorder->troubles();
    broker.stop();
    ASSERT_TRUE(refused);
    EXPECT_EQ(refused->code(), ErrorCode::invalid_config);
    EXPECT_NE(refused->text().find("before the first statement"), std::string::npos);
    EXPECT_EQ(session().column("SELECT payload FROM jobs"), std::vector<std::string>{"before"});
}

using TransactionsBesideOthers = Transactions;
ROWQ_CASES(TransactionsBesideOthers, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(TransactionsBesideOthers, let_another_broker_and_the_failure_policy_push) {
    add({.id = 100});
    auto broker = this->broker();
    auto other = this->broker();
    const Publisher<std::string> own(broker, jobs(), "next");
    const Publisher<std::string> separate(other, jobs(), "next");
    const auto handler = [&](const std::string&, const Delivery& delivery, Tx& tx) {
        note(tx, delivery, "paid");
        separate.push("audit");
        throw std::runtime_error("declined");
    };
    broker.subscribe(jobs(), "q", handler).on_failure([&](const std::exception&, const Delivery&) {
        own.push("alert");
        return drop();
    });
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::drop)) << recorder->troubles();
    EXPECT_EQ(count("queue = 'next'"), 2);
    EXPECT_EQ(noted(), 0);
}

TEST_P(Transactions, rows_pushed_in_it_appear_with_the_ack) {
    add({.id = 1});
    auto broker = this->broker();
    Publisher<std::string> next(broker, jobs(), "next");
    std::atomic<int> ran = 0;
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, const Delivery& delivery, Tx& tx) {
                next.push(tx, "pushed");
                EXPECT_EQ(
                    database().connect()->number("SELECT count(*) FROM jobs WHERE queue = 'next'"),
                    0);
                return delivery.attempt() < 2 ? retry() : ack();
            })
        .poll_interval(often);
    // The commit wakes this subscription, so it does not wait for the poll interval.
    broker.subscribe(jobs(), "next", [&](const std::string&) { ++ran; }).poll_interval(1h);
    broker.start();
    ASSERT_TRUE(eventually([&] { return count() == 0; })) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(ran, 1);
}

TEST_P(Transactions, a_transaction_kept_past_its_handler_takes_no_effect) {
    add({.id = 1});
    std::optional<Tx> kept;
    auto broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, const Delivery& delivery, Tx& tx) {
                note(tx, delivery, "kept");
                if (delivery.attempt() == 1) kept = std::move(tx);
            })
        .backoff(1h, 1h)
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::retry_after)) << recorder->troubles();
    const auto refused = error_of([&] { kept->run("SELECT 1"); });
    ASSERT_TRUE(refused);
    EXPECT_EQ(refused->code(), ErrorCode::transaction_escaped);
    broker.stop();
    EXPECT_EQ(noted(), 0);
    EXPECT_EQ(count(), 1);
}

// SQLite runs one write transaction at a time.
using DeadlockedTransactions = Transactions;
ROWQ_CASES(DeadlockedTransactions, cases_where([](const Case& c) {
               return c.server != Server::sqlite;
           }));

// Two handlers deadlock. The server aborts one, which reruns without spending an attempt.
TEST_P(DeadlockedTransactions, a_deadlock_costs_no_attempt) {
    add({.id = 1});
    add({.id = 2});
    session().run("INSERT INTO ledger VALUES (1, ''), (2, '')");
    session().run("CREATE UNIQUE INDEX ledger_job ON ledger (job)");
    std::atomic<int> first = 0;
    auto broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, const Delivery& delivery, Tx& tx) {
                const auto mine = delivery.id().integer();
                const auto update =
                    of("UPDATE ledger SET note = note || $1 WHERE job = $2", "",
                       "UPDATE ledger SET note = CONCAT(note, ?) WHERE job = ?");
                tx.run(update, "x", mine);
                ++first;
                static_cast<void>(eventually([&] { return first >= 2; }));
                tx.run(update, "x", 3 - mine);
                EXPECT_EQ(delivery.attempt(), 1);
            })
        .workers(2)
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually([&] { return count() == 0; })) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(session().number("SELECT count(*) FROM ledger WHERE note = 'xx'"), 2);
    EXPECT_GE(first, 3);
}

using TransactionsOnServers = Transactions;
ROWQ_CASES(TransactionsOnServers, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy != ClaimStrategy::advisory;
           }));

// A statement timeout closes the connection, which also releases any row lock.
TEST_P(TransactionsOnServers, a_statement_that_takes_too_long_costs_an_attempt) {
    // Older servers notice a closed connection only when the statement ends.
    if (postgres() && row_lock() && session().number("SHOW server_version_num") < 140000)
        GTEST_SKIP() << "needs PostgreSQL 14";
    add({.id = 1});
    std::atomic<int> ran = 0;
    Broker broker(database().url(), options().statement_timeout(5s));
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, Tx& tx) {
                ++ran;
                tx.run(of("SELECT pg_sleep(60)", "", "SELECT sleep(60)"));
            })
        .backoff(1h, 1h)
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::retry_after)) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(ran, 1);
    EXPECT_EQ(count("attempt = 2"), 1);
}

using TransactionsOfLeases = Transactions;
ROWQ_CASES(TransactionsOfLeases, cases_of(ClaimStrategy::lease));

TEST_P(TransactionsOfLeases, lost_lease_rolls_back) {
    add({.id = 1});
    auto broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [this](const std::string&, const Delivery& delivery, Tx& tx) {
                // Simulate another worker taking over the lease.
                if (!sqlite()) note(tx, delivery, "undone");
                session().run(
                    "UPDATE jobs SET locked_until = '2100-01-01 00:00:00.000000' WHERE id = 1");
                if (sqlite()) note(tx, delivery, "undone");
            })
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually([&] { return recorder->errors(ErrorCode::lease_lost).size() == 1; }))
        << recorder->troubles();
    broker.stop();
    EXPECT_EQ(noted(), 0);
    EXPECT_EQ(count("locked_until > '2099-01-01 00:00:00.000000'"), 1);
}

using TransactionsOfLeasesOnPostgres = TransactionsOfLeases;
ROWQ_CASES(TransactionsOfLeasesOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(TransactionsOfLeasesOnPostgres, require_read_committed_on_postgres) {
    const auto table = jobs().isolation(Isolation::repeatable_read);
    auto reads = broker();
    reads.subscribe(table, "q", [](const std::string&) {});
    EXPECT_FALSE(start_error(reads));
    auto writes = broker();
    writes.subscribe(table, "q", [](const std::string&, Tx&) {});
    const auto refused = start_error(writes);
    ASSERT_TRUE(refused);
    EXPECT_EQ(refused->code(), ErrorCode::invalid_config);
}

using LeasesAtInnodbLevels = Transactions;
ROWQ_CASES(LeasesAtInnodbLevels, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease &&
                      (c.server == Server::mysql || c.server == Server::mariadb);
           }));

TEST_P(LeasesAtInnodbLevels, commit_after_a_renewal_but_not_after_a_takeover) {
    const auto thief = database().connect();
    const auto handler = [&](const std::string& id, const Delivery& delivery, Tx& tx) {
        tx.run("SELECT count(*) FROM ledger"); // takes the snapshot
        note(tx, delivery, "done");
        const auto lease_of_job = "SELECT locked_until FROM jobs WHERE id = " + id;
        const auto first = thief->one(lease_of_job);
        if (id == "2") thief->run("UPDATE jobs SET locked_until = '2100-01-01' WHERE id = 2");
        EXPECT_TRUE(eventually([&] { return thief->one(lease_of_job) != first; }));
    };
    const auto as_by_default_in_new_mariadb = [](NewConnection& connection) {
        if (!connection.run("SHOW VARIABLES LIKE 'innodb_snapshot_isolation'").empty())
            connection.run("SET innodb_snapshot_isolation = ON");
    };
    for (const auto level : {Isolation::repeatable_read, Isolation::serializable}) {
        recorder = std::make_shared<Recorder>();
        session().run("DELETE FROM jobs; DELETE FROM ledger");
        insert_range(session(), 1, 2);
        Broker broker(database().url(), options().on_connect(as_by_default_in_new_mariadb));
        broker.subscribe(jobs().isolation(level), "q", handler).lease(2s).poll_interval(often);
        broker.start();
        ASSERT_TRUE(eventually([&] { return !recorder->errors(ErrorCode::lease_lost).empty(); }))
            << recorder->troubles();
        EXPECT_EQ(session().one("SELECT sum(job) FROM ledger"), "1");
        EXPECT_EQ(recorder->count(BrokerEvent::Type::started), 2U);
    }
}

// The handler's shared lock on its own row blocks renewals, but also other workers' claims.
TEST_P(LeasesAtInnodbLevels, serializable_read_of_the_own_row_outlasts_the_lease) {
    add({.id = 1});
    const auto handler = [&](const std::string&, const Delivery& delivery, Tx& tx) {
        tx.run("SELECT payload FROM jobs WHERE id = 1");
        note(tx, delivery, "done");
        EXPECT_FALSE(
            eventually(1300ms, [&] { return recorder->count(BrokerEvent::Type::started) > 1; }));
    };
    std::array brokers{broker(), broker()};
    for (auto& each : brokers) {
        each.subscribe(jobs().isolation(Isolation::serializable), "q", handler)
            .lease(1s)
            .poll_interval(often);
        each.start();
    }
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    EXPECT_EQ(noted(), 1);
}

using TransactionsAtLevels = Transactions;
ROWQ_CASES(TransactionsAtLevels, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy != ClaimStrategy::lease;
           }));

// The handlers read and write the same row, which causes serialization failures and reruns.
TEST_P(TransactionsAtLevels, conflicts_rerun_without_spending_attempts) {
    const int rows = 40;
    for (int id = 1; id <= rows; ++id) add({.id = id});
    session().run("INSERT INTO ledger VALUES (0, '')");
    auto broker = this->broker();
    broker
        .subscribe(
            jobs().isolation(Isolation::serializable), "q",
            [](const std::string&, const Delivery& delivery, Tx& tx) {
                const auto sum = tx.run("SELECT job FROM ledger")[0].get<long long>(0);
                tx.run("UPDATE ledger SET job = $1", sum + 1);
                EXPECT_EQ(delivery.attempt(), 1);
            })
        .workers(4)
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually([&] { return count() == 0; })) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(session().number("SELECT job FROM ledger"), rows);
    EXPECT_EQ(recorder->count(BrokerEvent::Type::error), 0U) << recorder->troubles();
}

TEST_P(TransactionsAtLevels, a_handler_may_change_its_own_row) {
    for (int id = 1; id <= 2; ++id) add({.id = id});
    auto broker = this->broker();
    broker
        .subscribe(
            jobs().isolation(Isolation::serializable), "q",
            [this](const std::string&, const Delivery& delivery, Tx& tx) {
                const auto id = delivery.id().integer();
                tx.run("UPDATE jobs SET headers = '[]' WHERE id = $1", id);
                if (id == 2 && delivery.attempt() == 1) return retry();
                note(tx, delivery, "done");
                return ack();
            })
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 2)) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(noted(), 2);
    EXPECT_EQ(count(), 0);
    EXPECT_EQ(recorder->count(BrokerEvent::Type::error), 0U) << recorder->troubles();
}

using TransactionsOnSqlite = Transactions;
ROWQ_CASES(TransactionsOnSqlite, cases_of(Server::sqlite));

TEST_P(TransactionsOnSqlite, stop_cancels_handlers_waiting_for_each_other) {
    for (int id = 1; id <= 8; ++id) add({.id = id});
    Gate gate;
    std::atomic<int> begun = 0;
    std::atomic<bool> wrote = false;
    Broker broker(database().url(), options().grace(50ms));
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, const Delivery& delivery, Tx& tx) {
                ++begun;
                note(tx, delivery, "undone");
                wrote = true; // the other handlers now wait for the write lock
                gate.wait();
            })
        .workers(4)
        .poll_interval(often);
    broker.start();
    ASSERT_TRUE(eventually([&] { return begun == 4 && wrote; })) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(noted(), 0);
    EXPECT_EQ(count(), 8);
    gate.open();
}

TEST_P(TransactionsOnSqlite, stop_cancels_handlers_waiting_for_another_broker) {
    add({.id = 1, .queue = "first"});
    add({.id = 2});
    Gate gate;
    std::atomic<bool> begun = false, wrote = false, done = false;
    Broker broker(database().url(), options().grace(50ms));
    broker.subscribe(jobs(), "q", [&](const std::string&, const Delivery& delivery, Tx& tx) {
        begun = true;
        ASSERT_TRUE(eventually([&] { return wrote.load(); }));
        note(tx, delivery, "undone");
    });
    broker.start();
    ASSERT_TRUE(eventually([&] { return begun.load(); })) << recorder->troubles();
    Broker holder = this->broker();
    holder.subscribe(jobs(), "first", [&](const std::string&, const Delivery& delivery, Tx& tx) {
        note(tx, delivery, "done");
        wrote = true;
        gate.wait();
        done = true;
    });
    holder.start();
    ASSERT_TRUE(eventually([&] { return wrote.load(); })) << recorder->troubles();
    broker.stop();
    EXPECT_FALSE(done);
    gate.open();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    holder.stop();
    EXPECT_EQ(noted(), 1);
    EXPECT_EQ(count(), 1);
}

TEST_P(TransactionsOnSqlite, push_outside_the_transaction_fails_instead_of_hanging) {
    add({.id = 1});
    auto broker = this->broker();
    Publisher<std::string> next(broker, jobs(), "next");
    broker.subscribe(jobs(), "q", [&](const std::string&, const Delivery& delivery, Tx& tx) {
        note(tx, delivery, "first");
        const auto refused = error_of([&] { next.push("beside"); });
        ASSERT_TRUE(refused);
        EXPECT_EQ(refused->code(), ErrorCode::invalid_config);
        // COMMIT is rejected, because the transaction is shared with other writes.
        EXPECT_TRUE(error_of([&] { tx.run("COMMIT"); }));
        return;
    });
    broker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::error)) << recorder->troubles();
    broker.stop();
    EXPECT_EQ(noted(), 0);
}

TEST_P(TransactionsOnSqlite, other_writers_wait_up_to_the_statement_timeout) {
    add({.id = 1});
    Gate gate;
    std::atomic<bool> wrote = false;
    Broker broker(database().url(), options().statement_timeout(3s));
    Publisher<std::string> next(broker, jobs(), "next");
    broker.subscribe(jobs(), "q", [&](const std::string&, const Delivery& delivery, Tx& tx) {
        note(tx, delivery, "done");
        wrote = true;
        gate.wait();
    });
    broker.start();
    ASSERT_TRUE(eventually([&] { return wrote.load(); })) << recorder->troubles();
    const auto refused = error_of([&] { next.push("beside"); });
    gate.open();
    ASSERT_TRUE(refused);
    EXPECT_EQ(refused->code(), ErrorCode::publish);
    EXPECT_EQ(refused->cause(), ErrorCause::lock_not_available);
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    next.push("behind");
    broker.stop();
    EXPECT_EQ(noted(), 1);
    EXPECT_EQ(count("queue = 'next'"), 1);
}

#if ROWQ_WITH_POSTGRES

using TransactionsOnPostgres = Transactions;

ROWQ_CASES(TransactionsOnPostgres, cases_of(Server::postgres));

// rowq changes planner settings to force its index. Handlers must see the default settings.
TEST_P(TransactionsOnPostgres, use_default_planner_settings) {
    add({.id = 1});
    add({.id = 2});
    auto broker = this->broker();
    broker
        .subscribe(
            jobs(), "q",
            [](const std::string&, const Delivery& delivery, Tx& tx) {
                for (const char* setting : {"enable_hashjoin", "enable_seqscan", "enable_sort"}) {
                    const std::string show = std::string("SHOW ") + setting;
                    std::string now;
                    if (delivery.id().integer() == 1) {
                        now = tx.run(show)[0].get<std::string>(0);
                    } else {
                        auto* const native = native::postgres(tx);
                        PGresult* const result = PQexec(native, show.c_str());
                        now = PQgetvalue(result, 0, 0);
                        PQclear(result);
                    }
                    EXPECT_EQ(now, "on") << setting;
                }
            })
        .poll_interval(often);
    broker.start();
    EXPECT_TRUE(eventually([&] { return count() == 0; })) << recorder->troubles();
}

#endif

}} // namespace rowq::test
