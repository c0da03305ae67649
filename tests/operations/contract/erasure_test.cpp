// An erasure leaves nothing of its jobs in any table, and nothing of other jobs is lost.
#include "support/matrix.hpp"

#include <rowq/admin.hpp>
#include <rowq/standard_table.hpp>
#include <rowq/workflow.hpp>

#include <set>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class Erasing : public QueueTest {
protected:
    using Ids = std::vector<Id>;

    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped() || HasFatalFailure()) return;
        client.emplace(broker());
        table = create_standard_table(*client, {.claim = strategy()});
        admin.emplace(*client, *table);
        if (postgres()) session().run("SET bytea_output = 'escape'");
    }

    [[nodiscard]] Publisher<std::string> publisher() { return {*client, *table, "q"}; }
    [[nodiscard]] WorkflowClient workflows() { return {*client, *table}; }
    Id push(const std::string& address, const std::string& kind = "mail") {
        return publisher()
            .push(
                address, {.keep_result = 1h,
                          .partition_key = address,
                          .headers = R"({"to": ")" + address + "\"}",
                          .kind = kind})
            .id;
    }
    // The handler copies the payload to every place that it can write.
    [[nodiscard]] Broker start_worker() {
        auto worker = broker();
        const auto handler = [this](const std::string& address, const Delivery& job) {
            const Workflow flow(job);
            job.log("to " + address);
            flow.step("look up", [&] { return address; });
            if (job.kind() == "hang") gate.wait();
            if (job.kind() == "wait") flow.wait_for_event("reply of " + address);
            if (job.kind() == "die") throw JobFailure("no " + address, dead_letter());
            job.set_result(address);
        };
        worker.subscribe(*table, "q", handler).poll_interval(often);
        worker.start();
        return worker;
    }
    void run_until_records(int records) {
        const auto worker = start_worker();
        EXPECT_TRUE(eventually(
            [&] { return session().number("SELECT count(*) FROM rowq_history") == records; }));
    }

    // Reads every value of every table, and names the table of each value that contains the text.
    [[nodiscard]] std::multiset<std::string> places_of(const std::string& text) {
        std::multiset<std::string> places;
        for (const auto& name : session().column(
                 of("SELECT tablename FROM pg_tables WHERE schemaname = current_schema",
                    "SELECT name FROM sqlite_master WHERE type = 'table'", "SHOW TABLES"))) {
            for (const auto& row : session().rows("SELECT * FROM " + name)) {
                for (const auto& value : row) {
                    if (value.find(text) != std::string::npos) places.insert(name);
                }
            }
        }
        return places;
    }

    const std::string ada = "ada@example.org", bob = "bob@example.org";
    const std::multiset<std::string> nowhere = {};
    Gate gate;
    std::optional<Broker> client;
    std::optional<Table<void>> table;
    std::optional<Admin> admin;
};
using ErasingOnPostgres = Erasing;
ROWQ_CASES(ErasingOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));
using ErasingBesideWorkers = Erasing;

ROWQ_CASES(Erasing, cases_of(ClaimStrategy::lease));
ROWQ_EVERY_CASE(ErasingBesideWorkers);

TEST_P(Erasing, a_deletion_keeps_no_contents) {
    admin->delete_job(push(ada));
    publisher().push(ada, {.unique_key = ada});
    admin->delete_all({.queue = "q"});
    EXPECT_EQ(admin->history().runs.size(), 2U);
    EXPECT_EQ(places_of(ada), nowhere);
}

TEST_P(Erasing, leaves_the_address_in_no_table) {
    const auto add_jobs = [&](const std::string& address, int records) {
        const Ids ids{
            push(address), push(address, "die"), push(address, "wait"),
            publisher().push(address, {.unique_key = address, .unique_window = 1h}).id,
            publisher().push(address, {.delay = 1h, .partition_key = address}).id};
        run_until_records(records);
        workflows().send_signal(ids[2], "unread", address);
        return ids;
    };
    add_jobs(bob, 4);
    const auto places = places_of(bob);
    for (const char* name :
         {"rowq_jobs", "rowq_history", "rowq_promises", "rowq_waits", "rowq_unique_windows"})
        EXPECT_TRUE(places.contains(name)) << name;

    for (auto query : {EraseQuery{.search = "ADA@example"}, EraseQuery{.key = ada}, EraseQuery()}) {
        const auto ids = add_jobs(ada, 8);
        if (!query.search && !query.key) query.ids = ids;
        for (const bool dry_run : {true, false}) {
            query.dry_run = dry_run;
            const auto report = admin->erase(query);
            EXPECT_EQ(report.erased, ids);
            EXPECT_TRUE(report.skipped.empty() && report.notes.empty());
            EXPECT_EQ(places_of(ada), dry_run ? places : nowhere);
        }
        EXPECT_EQ(places_of(bob), places);
        EXPECT_EQ(admin->erase(query).erased, Ids());
        EXPECT_EQ(workflows().result(ids[0]).state, ResultState::done);
        EXPECT_EQ(workflows().result(ids[2]).state, ResultState::deleted);
    }
}

TEST_P(Erasing, searches_by_the_same_rule_as_lists_and_the_history) {
    const std::string search = "Jürgen \"J\"";
    const auto push_each_spelling = [&] {
        publisher().push_many(
            {"jürgen \"j\"", R"({"to": "JüRGEN \"J\""})", R"({"to": "j\u00FCrgen \"j\""})",
             "jurgen"});
    };
    push_each_spelling();
    auto worker = broker();
    worker.subscribe(*table, "q", [](const std::string&) {}).drain();
    worker.run();
    push_each_spelling();

    EXPECT_EQ(admin->list({{.search = search}}).jobs.size(), 3U);
    EXPECT_EQ(admin->history({{.search = search}}).runs.size(), 3U);
    EXPECT_EQ(admin->delete_all({.search = search}, {.dry_run = true}), 3);
    EXPECT_EQ(admin->erase({.search = search}).erased.size(), 6U);
}

TEST_P(Erasing, spares_another_job_that_has_had_the_id) {
    const Id id = push(ada);
    run_until_records(1);
    publisher().push(bob, {.kind = "die"});
    session().run("UPDATE rowq_jobs SET id = " + rowq::to_string(id));
    run_until_records(2);
    const auto places = places_of(bob);
    EXPECT_EQ(admin->erase({.search = ada}).erased, Ids{id});
    EXPECT_EQ(places_of(ada), nowhere);
    EXPECT_EQ(places_of(bob), places);
}

TEST_P(ErasingOnPostgres, spares_a_row_of_another_partition_that_has_the_same_id) {
    session().run(
        "CREATE TABLE parts (id bigint NOT NULL, queue text NOT NULL, payload text, locked_until timestamptz)"
        " PARTITION BY LIST (queue); CREATE TABLE part_a PARTITION OF parts FOR VALUES IN ('a');"
        " CREATE TABLE part_b PARTITION OF parts DEFAULT;"
        " INSERT INTO parts VALUES (1, 'a', '" +
        ada + "'), (1, 'b', '" + bob + "')");
    const auto parts = rowq::table("parts").id("id").queue("queue").payload("payload").locked_until(
        "locked_until");
    Admin(*client, parts).erase({.search = ada});
    EXPECT_EQ(session().column("SELECT payload FROM parts"), std::vector{bob});
}

TEST_P(Erasing, lists_a_job_in_a_dead_letter_table) {
    const auto flat = rowq::table("flat").id("id").payload("payload");
    for (const std::string name : {"flat", "letters"})
        session().run(
            "CREATE TABLE " + name + " (id integer PRIMARY KEY" + of("", " AUTOINCREMENT", "") +
            ", payload text)");
    session().run("INSERT INTO letters VALUES (7, '" + ada + "'), (8, '" + bob + "')");
    const Admin owner(*client, flat);
    auto worker = broker();
    worker.subscribe(flat, [](const std::string&) {}).dead_letter("letters");
    worker.start();
    ASSERT_TRUE(eventually([&] { return owner.workers().size() == 1; }));
    const auto report = owner.erase({.search = ada});
    ASSERT_EQ(report.remaining.size(), 1U);
    EXPECT_TRUE(report.remaining[0].starts_with("job 7 in the dead-letter table letters"));
}

TEST_P(Erasing, takes_several_batches_and_says_what_it_could_not_search) {
    publisher().push_many(std::vector(210, ada));
    admin->cancel_all({.queue = "q"});
    admin->delete_all({.queue = "q"}, {.limit = 105});
    admin->set_history({.payload_bytes = 1});
    admin->cancel(push(bob));
    const auto report = admin->erase({.search = ada});
    EXPECT_EQ(report.erased.size(), 210U);
    EXPECT_EQ(report.notes.size(), 2U) << "on cut payloads and on deleted jobs";
    EXPECT_EQ(places_of(ada), nowhere);
    EXPECT_THROW(admin->erase({}), Error);
    EXPECT_THROW(admin->erase({.search = ""}), Error);
    EXPECT_EQ(admin->erase({.ids = {"no number"}}).erased, Ids());
}

TEST_P(Erasing, says_if_the_history_cannot_lead_it_to_finished_jobs) {
    admin->set_history({.payload_bytes = 0});
    EXPECT_EQ(admin->erase({.key = ada}).notes.size(), 1U);
    admin->set_history({.enabled = false, .payload_bytes = 100});
    EXPECT_EQ(admin->erase({.search = ada}).notes.size(), 1U);
    EXPECT_EQ(admin->erase({.ids = {1}}).notes.size(), 0U);
}

TEST_P(ErasingBesideWorkers, skips_a_running_job_and_keeps_its_steps) {
    const Id id = push(ada, "hang");
    auto worker = start_worker();
    EXPECT_TRUE(eventually([&] { return places_of(ada).contains("rowq_promises"); }));
    const auto places = places_of(ada);
    const auto report = admin->erase({.search = ada});
    EXPECT_EQ(report.erased, Ids());
    EXPECT_EQ(report.skipped.size(), 1U);
    EXPECT_EQ(places_of(ada), places);
    EXPECT_TRUE(
        eventually([&] { return !admin->erase({.ids = {id}, .dry_run = true}).skipped.empty(); }));

    gate.open();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    EXPECT_EQ(admin->erase({.search = ada}).erased, Ids{id});
    EXPECT_EQ(places_of(ada), nowhere);
}

}} // namespace rowq::test
