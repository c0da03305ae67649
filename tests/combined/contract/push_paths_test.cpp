// The ways to push: round trips, the pool's growth, options per job, and other database clients.
#if ROWQ_WITH_POSTGRES && ROWQ_WITH_MYSQL && ROWQ_WITH_SQLITE

#include "core/engine/notify/notifier.hpp"
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

#include <rowq/native/mysql.hpp>
#include <rowq/native/postgres.hpp>
#include <rowq/session.hpp>
#include <rowq/standard_table.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <future>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

// A client that, like PyMySQL, writes the parameters into the statement and returns only rows.
class TextClient final : public ClientSession {
public:
    TextClient(Session& session, bool postgres) : session_(session), postgres_(postgres) {}

    Result execute(const std::string& sql, std::span<const Value> parameters) override try {
        std::string text;
        std::size_t used = 0;
        for (std::size_t i = 0; i < sql.size(); ++i) {
            if (sql[i] != '%' || sql[++i] == '%')
                text += sql[i];
            else if (const auto* number = std::get_if<std::int64_t>(&parameters[used++]))
                text += std::to_string(*number);
            else if (std::holds_alternative<Null>(parameters[used - 1]))
                text += "NULL";
            else if (const auto* bytes = std::get_if<Bytes>(&parameters[used - 1]))
                text += bytes_literal(*bytes);
            else
                text += literal(std::get<std::string>(parameters[used - 1]));
        }
        EXPECT_EQ(used, parameters.size());
        Result result;
        for (const auto& row : session_.rows(text)) {
            auto& values = result.emplace_back();
            for (const auto& field : row) {
                const bool digits =
                    !field.empty() && field.find_first_not_of("0123456789") == field.npos;
                values.push_back(
                    digits            ? Value(std::int64_t{std::stoll(field)})
                    : field == "t"    ? Value(true)
                    : field == "NULL" ? Value()
                                      : Value(field));
            }
        }
        return result;
    } catch (const std::runtime_error& error) {
        if (std::string_view(error.what()).find("Duplicate entry") == std::string_view::npos) throw;
        throw Error(ErrorCode::database, "duplicate", {.cause = ErrorCause::duplicate});
    }
    [[nodiscard]] Placeholders placeholders() const noexcept override {
        return Placeholders::percent_s;
    }
    [[nodiscard]] bool in_transaction() const noexcept override { return !autocommits; }

    bool autocommits = false;

private:
    [[nodiscard]] std::string bytes_literal(const Bytes& bytes) const {
        std::string text = postgres_ ? "'\\x" : "X'";
        for (const auto byte : bytes) text += fmt::format("{:02x}", static_cast<int>(byte));
        return text + "'";
    }

    Session& session_;
    bool postgres_;
};

class PushPaths : public QueueTest {
protected:
    using enum PushOutcome;

    void open(const std::string& url, const BrokerOptions& settings = {}) {
        pushing.emplace(url, settings);
        publisher.emplace(*pushing, create_standard_table(*pushing), "q");
    }

    std::optional<Broker> pushing;
    std::optional<Publisher<std::string>> publisher;
};
ROWQ_CASES(PushPaths, cases_of(ClaimStrategy::lease));

TEST_P(PushPaths, each_job_can_have_its_own_queue_and_options) {
    open(database().url());
    std::vector<NewJob<std::string>> batch;
    for (int i = 0; i < 25; ++i)
        batch.push_back({"x", {.queue = "q" + std::to_string(i), .priority = i}});
    batch.insert(batch.begin() + 12, {"later", {.delay = 1h, .headers = R"({"own":1})"}});
    const auto ids = publisher->push_many(batch, {.priority = 99, .headers = R"({"all":1})"}).ids;
    Rows expected;
    for (const auto& [job, own] : batch)
        expected.push_back(
            {to_string(ids.at(expected.size())), own.queue.empty() ? "q" : own.queue,
             std::to_string(own.priority.value_or(99))});
    EXPECT_EQ(session().rows("SELECT id, queue, priority FROM rowq_jobs ORDER BY id"), expected);
    const auto headers = session().one(
        "SELECT headers FROM rowq_jobs WHERE retry_after > " + instant_from_now(database(), 1'800));
    EXPECT_NE(headers.find("own"), std::string::npos);
    EXPECT_NE(headers.find("all"), std::string::npos);

    batch.back().options.columns = {{"missing", 1}};
    EXPECT_TRUE(error_of([&] { publisher->push_many(batch); }));
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 26);
}

TEST_P(PushPaths, any_client_can_push_a_graph_in_its_own_transaction) {
    open(database().url());
    const auto own = database().connect();
    TextClient client(*own, postgres());
    for (const std::string end : {"ROLLBACK", "COMMIT"}) {
        own->run("BEGIN");
        const auto parents = publisher->push_many(client, {"a", "b", "c"}, {.job_group = "g"}).ids;
        EXPECT_TRUE(error_of([&] { publisher->push(client, "orphan", {.after = {999}}); }));
        publisher->push(client, "join", {.after = parents, .after_job_group = "g"});
        own->run(end);
        for (const std::string table : {"rowq_jobs", "rowq_promises", "rowq_waits"})
            EXPECT_EQ(session().number("SELECT count(*) FROM " + table), end == "COMMIT" ? 4 : 0);
    }
}

TEST_P(PushPaths, any_client_can_push_in_its_own_transaction) {
    open(database().url());
    const auto own = database().connect();
    TextClient client(*own, postgres());
    for (const std::string end : {"ROLLBACK", "COMMIT"}) {
        own->run("BEGIN");
        const auto id = publisher->push(client, "100% 'plain'?", {.delay = 1h}).id;
        EXPECT_EQ(
            own->one("SELECT payload FROM rowq_jobs WHERE id = " + to_string(id)), "100% 'plain'?");
        const auto ids = publisher->push_many(client, std::vector<std::string>(20, "x")).ids;
        EXPECT_EQ(to_string(ids.back()), own->one("SELECT max(id) FROM rowq_jobs"));
        const auto first = publisher->push(client, "a", {.unique_key = "key"});
        EXPECT_EQ(
            publisher->push(client, "b", {.unique_key = "key"}), (PushResult{first.id, duplicate}));
        EXPECT_EQ(
            publisher->push(client, "c", {.unique_key = "key", .on_conflict = OnConflict::replace})
                .outcome,
            replaced);
        const auto many = publisher->push_many(
            client,
            std::vector<NewJob<std::string>>{
                {"d", {.unique_key = "new"}}, {"e", {.unique_key = "key"}}},
            {.unique_window = 1h});
        EXPECT_EQ(many.at(0).outcome, inserted);
        EXPECT_EQ(many.at(1).outcome, duplicate);
        own->run(end);
        EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), end == "COMMIT" ? 23 : 0);
    }
}

TEST_P(PushPaths, a_failed_push_leaves_no_transaction_open_on_a_client_in_autocommit) {
    open(database().url());
    const auto own = database().connect();
    TextClient client(*own, postgres());
    client.autocommits = true;
    EXPECT_TRUE(error_of([&] { publisher->push(client, "orphan", {.after = {999}}); }));
    own->run("INSERT INTO jobs (payload) VALUES ('own')");
    EXPECT_EQ(count(), 1);
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 0);
}

class PushCosts : public PushPaths {
protected:
    void TearDown() override { pushing.reset(); }
    // The fewest of several calls, which leaves out preparing and the broker's background work.
    [[nodiscard]] int trips(const std::function<void()>& push) {
        int fewest = 1'000;
        for (int i = 0; i < 10; ++i) {
            const int before = relay->round_trips();
            push();
            fewest = std::min(fewest, relay->round_trips() - before);
        }
        return fewest;
    }
    [[nodiscard]] std::string new_key() { return std::to_string(++keys_); }
    // The broker's notifications follow in the background, and would be counted too.
    void open_through_relay() {
        open(relay.emplace(database()).url(), options());
        detail::notifier_of(*pushing).lock()->finish();
    }

    std::optional<RelayTo> relay;

private:
    int keys_ = 0;
};
ROWQ_CASES(PushCosts, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(PushCosts, of_single_jobs_and_batches) {
    open_through_relay();
    EXPECT_EQ(trips([&] { publisher->push("x"); }), 1);
    EXPECT_EQ(trips([&] { publisher->push("x", {.unique_key = new_key()}); }), 1);
    EXPECT_EQ(trips([&] { publisher->push("x", {.unique_key = "1"}); }), postgres() ? 1 : 2);
    std::vector<NewJob<std::string>> batch(500);
    const auto push_batch = [&] {
        for (auto& job : batch) job.options.unique_key = new_key();
        publisher->push_many(batch);
    };
    EXPECT_EQ(trips(push_batch), postgres() ? 3 : 2);
}

// Counts the round trips of the caller's connection and of the broker's together.
TEST_P(PushCosts, in_the_callers_transaction) {
    open(relay.emplace(database()).url());
    const auto own = connect_through(database(), relay->url());
    publisher->push("x", {.unique_key = "taken"});
    own->run("BEGIN");
    const auto check = [&](auto* handle) {
        EXPECT_EQ(trips([&] { publisher->push(handle, "x"); }), 1);
        EXPECT_EQ(
            trips([&] { publisher->push(handle, "x", {.unique_key = new_key()}); }),
            postgres() ? 1 : 2);
        EXPECT_EQ(trips([&] { publisher->push(handle, "x", {.unique_key = "taken"}); }), 1);
    };
    if (postgres())
        check(static_cast<PGconn*>(own->handle()));
    else
        check(static_cast<MYSQL*>(own->handle()));
}

TEST_P(PushCosts, sixteen_threads_push_at_once_unless_the_pool_has_a_size) {
    const auto blocked = of(
        "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'",
        "",
        "SELECT count(*) FROM information_schema.processlist WHERE db = DATABASE() AND info LIKE 'INSERT%'");
    for (const std::size_t size : {0U, 3U}) {
        Broker shared(database().url(), options().pool_size(size));
        Publisher<std::string> all(shared, jobs(), "q");
        const auto locker = database().connect();
        lock_table(*locker);
        std::vector<std::future<Id>> pushes;
        for (int i = 0; i < 16; ++i)
            pushes.push_back(std::async(std::launch::async, [&] { return all.push("x").id; }));
        EXPECT_TRUE(eventually([&] { return session().number(blocked) == (size == 0 ? 16 : 3); }));
        unlock_table(*locker);
        for (auto& push : pushes) push.get();
    }
}

}} // namespace rowq::test

#endif
