// Tests how rowq::Admin lists, counts and changes jobs.
#include "support/matrix.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <map>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class AdminJobs : public QueueTest {
protected:
    static constexpr const char* long_ago = "'2020-01-01 00:00:00.000000'";
    static constexpr const char* far_ahead = "'2100-01-01 00:00:00.000000'";

    void create_work(const std::string& name = "work") {
        const std::string time = of("timestamptz", "TEXT", "datetime(6)");
        session().run(fmt::format(
            "CREATE TABLE {0} (id integer PRIMARY KEY, queue varchar(40) DEFAULT 'q',"
            " priority integer DEFAULT 0, due {1}, attempt integer DEFAULT 1, lease {1}, done {1},"
            " failed {1}, status varchar(9), mine integer DEFAULT 1, errors {2}, payload text)",
            name, time, of("jsonb", "TEXT", "json")));
    }
    [[nodiscard]] rowq::Table<void> flat_work() const {
        const auto table = rowq::table("work")
                               .id("id")
                               .priority("priority")
                               .due_at("due")
                               .attempt("attempt")
                               .errors("errors")
                               .payload("payload");
        return lease() ? table.locked_until("lease") : advisory() ? table.lock_key("{id}") : table;
    }
    [[nodiscard]] rowq::Table<void> work() const {
        return flat_work().queue("queue").processed_at("done").failed_at("failed");
    }
    [[nodiscard]] Admin admin(const AnyTable& table) {
        if (!inspector_) inspector_ = std::make_unique<Broker>(database().url(), options());
        return {*inspector_, table};
    }

    // Inserts the rows 1 to `rows`. The `values` may use the row's number i.
    void generate(int rows, const std::string& columns, const std::string& values) {
        session().run(fmt::format(
            "INSERT INTO work (id, {}) WITH RECURSIVE n(k) AS (SELECT 0 UNION ALL SELECT k + 1"
            " FROM n WHERE k < 249) SELECT i, {} FROM (SELECT a.k * 250 + b.k + 1 AS i"
            " FROM n AS a, n AS b WHERE a.k * 250 < {}) AS numbers WHERE i <= {}",
            columns, values, rows, rows));
    }
    [[nodiscard]] std::string time_if(const std::string& condition, const char* time) const {
        return fmt::format(
            "CASE WHEN {} THEN {}{} END", condition, postgres() ? "timestamptz " : "", time);
    }
    void fail(const std::string& rows, const std::string& error, const std::string& more = "") {
        session().run(fmt::format(
            R"(UPDATE work SET errors = '[{{"message":"earlier"}},{{"attempt":3,"message":"{}",)"
            R"("time":"2020-01-01 00:00:00.000000Z"{}}}]' WHERE {})",
            error, more, rows));
    }

    static std::vector<JobInfo> all_pages(const Admin& admin, JobFilter filter, std::size_t limit) {
        std::vector<JobInfo> jobs;
        JobQuery query{std::move(filter), limit};
        do {
            const auto page = admin.list(query);
            EXPECT_LE(page.jobs.size(), limit);
            jobs.insert(jobs.end(), page.jobs.begin(), page.jobs.end());
            query.cursor = page.next_cursor;
        } while (!query.cursor.empty());
        return jobs;
    }
    static std::int64_t number_of(const JobInfo& job) { return job.id.value().integer(); }
    // Returns the sorted ids, such as "1 4".
    static std::string listed(const Admin& admin, JobFilter filter, std::size_t limit = 100) {
        std::vector<std::int64_t> ids;
        for (const auto& job : all_pages(admin, std::move(filter), limit))
            ids.push_back(number_of(job));
        std::ranges::sort(ids);
        return fmt::format("{}", fmt::join(ids, " "));
    }
    // Returns "queue due/scheduled/running/done/dead" for each queue.
    static std::string counted(const Admin& admin, bool exact = false) {
        std::vector<std::string> queues;
        for (const auto& each : admin.stats({exact}).queues)
            queues.push_back(fmt::format(
                "{} {}/{}/{}/{}/{}", each.queue, to_string(each.due), to_string(each.scheduled),
                each.running ? to_string(*each.running) : "-", to_string(each.done),
                to_string(each.dead)));
        return fmt::format("{}", fmt::join(queues, ", "));
    }
    static std::string grouped(const Admin& admin, const std::optional<std::string>& queue = {}) {
        std::vector<std::string> groups;
        for (const auto& group : admin.error_groups({JobState::dead, queue}))
            groups.push_back(fmt::format(
                "{}={} in {}", group.summary, to_string(group.dead), fmt::join(group.queues, "+")));
        std::ranges::sort(groups);
        return fmt::format("{}", fmt::join(groups, ", "));
    }
    static bool is_rejected(const std::function<void()>& call) {
        const auto error = error_of(call);
        return error && error->code() == ErrorCode::invalid_config;
    }

    // Compares every state and queue, read in small pages, with a listing by id.
    static void expect_consistent_pages(const Admin& admin, int rows) {
        std::vector<Id> all_ids;
        for (std::int64_t id = 1; id <= rows; ++id) all_ids.emplace_back(id);
        const JobFilter by_id{.ids = all_ids};
        const auto all = all_pages(admin, by_id, 150);
        for (const std::string state :
             {"", "due", "scheduled", "retrying", "running", "done", "dead", "cancelled",
              "other"}) {
            for (const std::string queue : {"", "b"}) {
                JobFilter filter{parse_job_state(state)};
                if (!queue.empty()) filter.queue = queue;
                std::vector<std::int64_t> ids;
                for (const auto& job : all) {
                    if (filter.state.value_or(job.state) == job.state &&
                        filter.queue.value_or(job.queue) == job.queue)
                        ids.push_back(number_of(job));
                }
                EXPECT_EQ(
                    listed(admin, filter, 1 + ids.size() / 4),
                    fmt::format("{}", fmt::join(ids, " ")))
                    << state << " in " << queue;
            }
        }
    }

private:
    std::unique_ptr<Broker> inspector_;
};
ROWQ_CASES(AdminJobs, cases_of(ClaimStrategy::lease));

TEST_P(AdminJobs, each_job_has_one_state) {
    create_work();
    session().run(fmt::format(
        "INSERT INTO work (id, queue, due, lease, done, failed) VALUES"
        " (1, 'q', '2021-01-01 00:00:00.000000', NULL, NULL, NULL), (2, 'q', {0}, NULL, NULL, NULL),"
        " (3, 'q', {1}, NULL, NULL, NULL), (4, 'q', {0}, {1}, NULL, NULL),"
        " (5, 'q', {1}, {0}, NULL, NULL), (6, 'q', {0}, NULL, {0}, NULL),"
        " (7, 'r', {1}, NULL, NULL, NULL), (8, 'q', {0}, NULL, NULL, {0})",
        long_ago, far_ahead));
    const Admin jobs = admin(work());
    EXPECT_EQ(counted(jobs), "q 2/2/1/1/1, r 0/1/0/0/0");
    EXPECT_EQ(jobs.stats().queues.at(0).oldest_due, jobs.show(2).value().job.due_at);
    EXPECT_EQ(listed(jobs, {JobState::due}), "1 2");
    EXPECT_EQ(listed(jobs, {JobState::scheduled}), "3 5 7");
    EXPECT_EQ(listed(jobs, {JobState::running}), "4");
    EXPECT_EQ(listed(jobs, {JobState::done}), "6");
    EXPECT_EQ(listed(jobs, {JobState::dead}), "8");
    EXPECT_EQ(listed(jobs, {.ids = {"7", 7, "7b", 99'999'999'999}}), "7");
    EXPECT_FALSE(jobs.show("7b"));

    const auto info = jobs.info();
    EXPECT_TRUE(info.has_queues && info.has_dead_state && !info.has_control_tables);
    EXPECT_EQ(info.claim, ClaimStrategy::lease);
    const Admin bare = admin(rowq::table("work").id("id").payload("payload"));
    EXPECT_EQ(counted(bare), " 8/0/-/0/0");
    EXPECT_EQ(listed(bare, {JobState::running}), "");
    EXPECT_EQ(listed(bare, {JobState::due}), listed(bare, {}));
    EXPECT_TRUE(is_rejected([&] { static_cast<void>(bare.list({{.queue = "q"}})); }));
    EXPECT_TRUE(is_rejected([&] { bare.retry_now({}); }));
    EXPECT_TRUE(is_rejected([&] { bare.redrive({.all = true}); }));
}

TEST_P(AdminJobs, pages_are_complete_with_any_index) {
    constexpr int rows = 600;
    create_work();
    generate(
        rows, "queue, priority, due, lease, done, failed, status, mine",
        fmt::format(
            "CASE i % 4 WHEN 0 THEN 'a' WHEN 1 THEN 'b' WHEN 2 THEN 'c' END, NULLIF(i % 3, 2),"
            " COALESCE({}, {}), {}, {}, {}, CASE i % 13 WHEN 0 THEN 'busy' WHEN 1 THEN 'ok'"
            " WHEN 2 THEN 'bad' WHEN 3 THEN 'odd' ELSE 'new' END, i % 23",
            time_if("i % 7 < 3", long_ago), time_if("i % 7 < 6", far_ahead),
            time_if("i % 11 = 0", far_ahead), time_if("i % 17 = 0", long_ago),
            time_if("i % 19 = 0", long_ago)));
    session().run("UPDATE work SET attempt = 2 WHERE id % 5 = 0");
    fail("id % 3 = 0", "cancelled by an operator");
    const auto with_status =
        flat_work()
            .queue("queue")
            .failed_at("failed")
            .status("status", {.pending = "new", .running = "busy", .done = "ok", .dead = "bad"})
            .where("mine > 0");
    const std::vector<std::pair<std::string, Admin>> shapes{
        {"(mine)", admin(work())},
        {of("(queue, priority, due, id) WHERE done IS NULL AND failed IS NULL",
            "(queue, priority, due, id) WHERE done IS NULL AND failed IS NULL",
            "(done, failed, queue, priority, due)"),
         admin(work().null_queue("b"))},
        {"(queue, done, failed, priority, due)", admin(work())},
        {"(status, queue, priority, due, id)", admin(with_status)}};
    for (const auto& [index, jobs] : shapes) {
        SCOPED_TRACE(index);
        session().run("CREATE INDEX work_index ON work " + index);
        expect_consistent_pages(jobs, rows);
        session().run(mysql() ? "DROP INDEX work_index ON work" : "DROP INDEX work_index");
    }
}

TEST_P(AdminJobs, waiting_jobs_are_listed_in_claim_order) {
    create_work();
    session().run("CREATE INDEX work_index ON work (queue, priority, due)");
    generate(4, "priority, due", "-(i % 2), " + time_if("true", long_ago));
    session().run("UPDATE work SET due = '2019-01-01 00:00:00.000000' WHERE id = 4");
    const Admin jobs = admin(work());
    std::string order;
    for (const auto& job : all_pages(jobs, {JobState::due}, 1)) order += to_string(job.id.value());
    EXPECT_EQ(order, "1342");

    const auto cursor = jobs.list({{JobState::due}, 1}).next_cursor;
    for (const auto& wrong : {cursor + "1", cursor.substr(1), std::string("..")})
        EXPECT_TRUE(is_rejected([&] {
            static_cast<void>(jobs.list({{JobState::due}, 1, wrong}));
        }));
    EXPECT_TRUE(is_rejected([&] { static_cast<void>(jobs.list({{JobState::done}, 1, cursor})); }));
    EXPECT_TRUE(is_rejected([&] { static_cast<void>(jobs.list({.limit = 0})); }));
}

TEST_P(AdminJobs, are_found_by_error_and_text) {
    create_work();
    generate(
        6, "queue, failed, payload",
        "CASE WHEN i < 3 THEN 'a' ELSE 'b' END, " + time_if("i < 6", long_ago) + ", 'x'");
    fail("id IN (1, 2, 3, 6)", "Zeitüberschreitung");
    fail("id = 4", "zeitüberschreitung");
    session().run(R"(UPDATE work SET payload = 'éé 100%', errors = '{"a":1}' WHERE id = 5)");
    const Admin jobs = admin(work());
    EXPECT_EQ(grouped(jobs), "=1 in b, Zeitüberschreitung=3 in a+b, zeitüberschreitung=1 in b");
    EXPECT_EQ(grouped(jobs, "a"), "Zeitüberschreitung=2 in a");
    EXPECT_EQ(jobs.error_groups({.search = "100%"}).at(0).example, Id(5));
    EXPECT_EQ(listed(jobs, {.error = "Zeitüberschreitung"}), "1 2 3 6");
    EXPECT_EQ(listed(jobs, {.error = ""}), "5");
    EXPECT_EQ(listed(jobs, {.search = "zeitüBER"}), "1 2 3 4 6");
    EXPECT_EQ(listed(jobs, {.search = "zeitÜber"}), "");
    EXPECT_EQ(listed(jobs, {.search = "%"}), "5");
    EXPECT_EQ(listed(jobs, {.search = "earlier"}), "");
    EXPECT_TRUE(is_rejected([&] { static_cast<void>(jobs.list({{.search = "\xff"}})); }));

    const auto cut = jobs.list({.filter = {.ids = {5}}, .payload_bytes = 3}).jobs.at(0);
    EXPECT_EQ(cut.payload, "é");
    EXPECT_TRUE(cut.payload_truncated);
    EXPECT_FALSE(jobs.list().jobs.at(0).payload);
    EXPECT_EQ(jobs.show("5").value().job.payload, "éé 100%");
    EXPECT_EQ(jobs.show(1).value().job.errors.size(), 2U);
}

TEST_P(AdminJobs, an_empty_list_of_ids_selects_nothing_and_no_filter_is_refused) {
    create_work();
    generate(
        3, "queue, due, failed",
        fmt::format("'q', {}, {}", time_if("i = 1", far_ahead), time_if("i = 3", long_ago)));
    const Admin jobs = admin(work());
    const auto before = counted(jobs);
    const std::vector<Id> selected;
    EXPECT_EQ(listed(jobs, {.ids = selected}), "");
    EXPECT_EQ(jobs.error_groups({.ids = selected}).size(), 0U);
    EXPECT_EQ(jobs.retry_now({.state = JobState::scheduled, .ids = selected}), 0);
    EXPECT_EQ(jobs.move({.ids = selected}, "r"), 0);
    EXPECT_EQ(jobs.purge(0s, {.state = JobState::dead, .ids = selected}), 0);
    EXPECT_EQ(jobs.redrive({.ids = selected}), 0);
    EXPECT_EQ(jobs.cancel_all({.queue = "q", .ids = selected}), 0);
    EXPECT_EQ(jobs.delete_all({.ids = selected}), 0);
    EXPECT_EQ(jobs.delete_all({.ids = {}}), 0);
    EXPECT_TRUE(is_rejected([&] { jobs.erase({.ids = selected, .search = "x"}); }));
    EXPECT_NO_THROW(EXPECT_EQ(jobs.erase({.ids = selected}).erased.size(), 0U));

    EXPECT_TRUE(is_rejected([&] { jobs.redrive({}); }));
    EXPECT_TRUE(is_rejected([&] { jobs.cancel_all({}); }));
    EXPECT_TRUE(is_rejected([&] { jobs.delete_all({}, {.limit = 1}); }));
    EXPECT_EQ(counted(jobs), before);
}

TEST_P(AdminJobs, bulk_actions_change_only_the_selected_jobs) {
    create_work();
    generate(
        8, "queue, due, lease, failed",
        fmt::format(
            "CASE WHEN i = 2 THEN 'r' ELSE 'q' END, {}, {}, {}", time_if("i <= 4", far_ahead),
            time_if("i = 6", far_ahead), time_if("i > 6", long_ago)));
    const Admin jobs = admin(work());
    EXPECT_EQ(jobs.retry_now({}), 0) << "none has failed";
    EXPECT_EQ(jobs.retry_now({JobState::scheduled}, {.dry_run = true}), 4);
    EXPECT_EQ(jobs.retry_now({.ids = {1, 5, "x"}}, {.dry_run = true}), 1);
    EXPECT_EQ(jobs.retry_now({.ids = {"x"}}), 0);
    std::int64_t progress = 0;
    EXPECT_EQ(
        jobs.retry_now(
            {JobState::scheduled, "q"}, {.limit = 2, .progress = [&](auto n) { progress = n; }}),
        2);
    EXPECT_EQ(progress, 2);
    EXPECT_EQ(listed(jobs, {JobState::due}), "1 3 5");

    EXPECT_EQ(jobs.cancel_all({.queue = "q"}), 4);
    EXPECT_EQ(listed(jobs, {JobState::cancelled}), "1 3 4 5");
    EXPECT_EQ(jobs.purge(1h, {.state = JobState::dead, .ids = {1, 8}}), 1);
    EXPECT_EQ(jobs.redrive({.all = true}), 1) << "cancelled jobs stay cancelled";
    EXPECT_EQ(jobs.redrive({.ids = {1}}, {}, "r"), 1);
    EXPECT_EQ(jobs.redrive({JobState::cancelled}, {.limit = 1}), 1);
    EXPECT_EQ(counted(jobs), "q 2/0/1/0/0, r 1/1/0/0/0");

    EXPECT_TRUE(is_rejected([&] { jobs.retry_now({JobState::dead}); }));
    EXPECT_TRUE(is_rejected([&] { jobs.delete_all({JobState::running}); }));
    EXPECT_EQ(jobs.delete_all({JobState::cancelled}), 2);
    EXPECT_EQ(jobs.delete_all({.all = true}), 4);
    EXPECT_EQ(listed(jobs, {}), "6");
}

TEST_P(AdminJobs, dead_letters_return_to_the_queue_that_they_left) {
    create_work();
    generate(5, "queue", "CASE WHEN i = 5 THEN 'a' ELSE 'failed' END");
    fail("id = 1", "boom", R"(,"queue":"a")");
    fail("id IN (2, 4)", "boom", R"(,"queue":"b")");
    const Admin jobs = admin(work());
    EXPECT_EQ(counted(jobs), "a 1/0/0/0/0, failed 4/0/0/0/0");
    EXPECT_EQ(jobs.purge(0s, {.state = JobState::dead}), 0);
    EXPECT_EQ(jobs.redrive({.all = true}), 0);
    EXPECT_EQ(
        jobs.redrive_from(
            "failed", {.fingerprint = error_fingerprint("", "boom")}, {.dry_run = true}),
        3);
    EXPECT_EQ(jobs.redrive_from("failed", {.ids = {4, 5}}), 1);
    EXPECT_EQ(jobs.redrive_from("failed"), 2);
    EXPECT_EQ(counted(jobs), "a 2/0/0/0/0, b 2/0/0/0/0, failed 1/0/0/0/0");
    EXPECT_TRUE(is_rejected([&] { jobs.redrive_from("failed", {}, {}, "failed"); }));
    EXPECT_TRUE(is_rejected([&] { jobs.redrive_from("failed", {.queue = "a"}); }));
    EXPECT_TRUE(is_rejected([&] { jobs.redrive_from(""); }));
    EXPECT_EQ(jobs.redrive_from("failed", {}, {}, "b"), 0) << "job 3 has not failed";
    EXPECT_EQ(jobs.redrive_from("failed", {.ids = {3}}, {}, "b"), 0);
    fail("id = 3", "without an origin");
    EXPECT_EQ(jobs.redrive_from("failed"), 0);
    EXPECT_EQ(jobs.redrive_from("failed", {}, {}, "b"), 1);
    EXPECT_EQ(listed(jobs, {.queue = "b"}), "2 3 4");
}

TEST_P(AdminJobs, only_a_redrive_reaches_a_dead_letter_table) {
    create_work();
    create_work("dead_letters");
    generate(5, "payload", "'x'");
    fail("id > 2", "boom");
    session().run("INSERT INTO dead_letters SELECT * FROM work WHERE id > 1");
    session().run("DELETE FROM work WHERE id > 1");
    const Admin jobs = admin(flat_work());
    EXPECT_EQ(listed(jobs, {}), "1");
    EXPECT_TRUE(is_rejected([&] { jobs.redrive({.all = true}); }));
    EXPECT_EQ(jobs.redrive_from("dead_letters", {.ids = {1, 3}}), 1);
    EXPECT_EQ(jobs.redrive_from("dead_letters", {.fingerprint = error_fingerprint("", "boom")}), 2);
    EXPECT_EQ(jobs.redrive_from("dead_letters"), 0) << "job 2 has not failed";
    EXPECT_EQ(listed(jobs, {JobState::due}), "1 3 4 5");
    EXPECT_EQ(session().one("SELECT id FROM dead_letters"), "2");
}

TEST_P(AdminJobs, text_ids_and_a_last_error_column_work) {
    session().run(fmt::format(
        "CREATE TABLE tasks (id {} PRIMARY KEY, status integer, error text, payload {})",
        of("uuid", "TEXT", "char(36)"), of("bytea", "BLOB", "blob")));
    const std::string id = "00000000-0000-7000-8000-00000000000";
    session().run(fmt::format(
        "INSERT INTO tasks VALUES ('{0}a', 0, NULL, 'abc'), ('{0}b', 2, '{1}', 'bcd'),"
        " ('{0}c', 2, '{1}!', 'cde')",
        id, std::string(3'000, 'e')));
    const Admin jobs = admin(rowq::table("tasks")
                                 .id("id")
                                 .status("status", {.pending = 0, .done = 1, .dead = 2})
                                 .last_error("error")
                                 .payload("payload"));
    EXPECT_EQ(all_pages(jobs, {.search = "bc"}, 1).size(), 2U);
    const auto group = jobs.error_groups().at(0);
    EXPECT_EQ(group.example, Id(id + "c"));
    EXPECT_EQ(jobs.show(id + "c").value().job.last_error.value_or("").size(), 3'001U);
    EXPECT_EQ(jobs.cancel_all({.ids = {id + "a", "nonsense"}}), 1);
    EXPECT_EQ(jobs.redrive({.fingerprint = group.fingerprint}), 2);
    EXPECT_EQ(counted(jobs), " 2/0/-/0/0");
    EXPECT_EQ(jobs.stats().queues.at(0).cancelled.value, 1);
}

TEST_P(AdminJobs, ten_thousand_dead_jobs_with_five_causes_form_five_error_groups) {
    create_work();
    session().run("ALTER TABLE work ADD COLUMN error text");
    // Behind the dead jobs are 50 retrying ones, and a backlog of due ones with the same errors.
    generate(
        22'000, "attempt, failed, due, error",
        fmt::format(
            "2, {}, COALESCE({}, {}), REPLACE(CASE i % 5"
            " WHEN 0 THEN 'Traceback (most recent call last):\n  File \"a.py\", line ~\nValueError: bad u~@example.org'"
            " WHEN 1 THEN 'java.io.IOException: /srv/~.pdf\n\tat A.b(A.java:~)'"
            " WHEN 2 THEN 'panic: order ~ is gone\n\ngoroutine ~ [running]:'"
            " WHEN 3 THEN 'HTTP status 404: request ~' ELSE 'HTTP status 503: request ~' END, '~', CAST(i AS {}))",
            time_if("i <= 10000", long_ago), time_if("i BETWEEN 10001 AND 10050", far_ahead),
            time_if("true", long_ago), of("text", "text", "char")));
    session().run("UPDATE work SET failed = '2021-01-01 00:00:00.000000' WHERE id = 15");
    session().run("CREATE INDEX work_claim ON work (done, failed, queue, priority, due, id)");
    const Admin jobs = admin(work().last_error("error"));
    const auto groups = jobs.error_groups();
    ASSERT_EQ(groups.size(), 5U);
    for (const auto& group : groups) {
        EXPECT_EQ(to_string(group.dead) + " " + to_string(group.retrying), "2000 10");
        EXPECT_EQ(group.first_seen, parse_timestamp("2020-01-01 01:00:00+0100"));
    }
    EXPECT_EQ(groups[0].summary, "ValueError: bad u15@example.org");
    EXPECT_EQ(groups[0].last_seen, parse_timestamp("2021-01-01 00:00:00"));

    const JobFilter newest{.fingerprint = groups[0].fingerprint};
    EXPECT_EQ(all_pages(jobs, newest, 1'500).size(), 2'010U);
    EXPECT_EQ(listed(jobs, {.ids = {4, 5, 20'000}, .fingerprint = newest.fingerprint}), "5");
    EXPECT_EQ(jobs.retry_now(newest, {.limit = 4}), 4);
    EXPECT_EQ(jobs.redrive(newest, {.limit = 3}), 3);
    // A job that gets another cause during an action is spared.
    const auto fail_again = [&](std::int64_t) {
        session().run("UPDATE work SET error = 'other' WHERE id = 10000");
    };
    EXPECT_EQ(jobs.delete_all(newest, {.progress = fail_again}), 2'002);
    EXPECT_EQ(session().number("SELECT count(*) FROM work WHERE id % 5 <> 0"), 17'600);
    EXPECT_TRUE(is_rejected([&] { jobs.delete_all({.fingerprint = ""}); }));
    EXPECT_TRUE(is_rejected([&] { static_cast<void>(jobs.error_groups({JobState::due})); }));
}

TEST_P(AdminJobs, large_counts_are_labelled_and_small_ones_stay_exact) {
    create_work();
    generate(
        40'000, "queue, priority, due, lease, failed",
        fmt::format(
            "CASE WHEN i % 1000 = 0 THEN 'small' ELSE 'big' END, CASE WHEN i > 39900 THEN 1 ELSE 0 END,"
            " COALESCE({}, {}), {}, {}",
            time_if("i <= 500 OR i > 39900", long_ago), time_if("true", far_ahead),
            time_if("i <= 3", far_ahead), time_if("i % 5000 = 1234", long_ago)));
    const Admin jobs = admin(flat_work().queue("queue").failed_at("failed"));
    EXPECT_EQ(counted(jobs, true), "big 596/39353/3/0/8, small 1/39/0/0/0");
    const auto unindexed = jobs.stats().queues.at(0);
    EXPECT_EQ(unindexed.scheduled.accuracy, Count::Accuracy::estimate);
    EXPECT_NE(unindexed.dead.accuracy, Count::Accuracy::exact);
    JobQuery search{{.search = "absent"}};
    EXPECT_EQ(jobs.list(search).next_cursor, "") << "a search goes on to the end";
    search.progress = [](std::int64_t rows) { return rows < 20'000; };
    const auto page = jobs.list(search);
    EXPECT_TRUE(page.jobs.empty() && !page.next_cursor.empty());

    session().run(
        mysql() ? "CREATE INDEX work_claim ON work (queue, failed, priority, due, id)"
                : "CREATE INDEX work_claim ON work (queue, priority, due, id) WHERE failed IS NULL;"
                  "CREATE INDEX work_dead ON work (queue, id) WHERE failed IS NOT NULL");
    EXPECT_EQ(counted(jobs), "big 596/~39000/3/0/8, small 1/39/0/0/0");
    EXPECT_EQ(grouped(jobs), "=8 in big");
    EXPECT_EQ(all_pages(jobs, {JobState::due}, 1'000).size(), 597U);
    EXPECT_EQ(listed(jobs, {JobState::running}), "1 2 3");
    EXPECT_EQ(jobs.retry_now({JobState::scheduled, "small"}), 39);
    EXPECT_EQ(jobs.redrive({.all = true}, {.limit = 7}), 7);
    EXPECT_EQ(listed(jobs, {JobState::dead}), "36234");
    session().run("UPDATE work SET id = 1000000000 WHERE id = 40000"); // spoils the sample
    EXPECT_EQ(to_string(jobs.stats().queues.at(0).scheduled), "10000+");
}

// The windows without a match are passed on the server.
TEST_P(AdminJobs, a_search_finds_rare_jobs_in_a_large_table) {
    create_work();
    generate(
        60'000, "priority, due, payload",
        fmt::format(
            "i % 2, COALESCE({}, {}), CASE WHEN i IN (7, 31000, 31002, 52001, 59999, 60000) THEN 'a Needle ä' "
            "WHEN i = 40000 THEN 'a needle Ä' ELSE 'hay' END",
            time_if("i <= 45000", long_ago), time_if("true", far_ahead)));
    const auto search = [&](std::optional<JobState> state) {
        return listed(admin(flat_work()), {.state = state, .search = "neeDLE ä"}, 2);
    };
    EXPECT_EQ(search({}), "7 31000 31002 52001 59999 60000");
    session().run("CREATE INDEX work_claim ON work (priority, due, id)");
    EXPECT_EQ(search({}), "7 31000 31002 52001 59999 60000");
    EXPECT_EQ(search(JobState::due), "7 31000 31002");
    EXPECT_EQ(search(JobState::scheduled), "52001 59999 60000");
}

TEST_P(AdminJobs, large_counts_tell_kinds_and_retries_apart) {
    create_work();
    session().run("CREATE INDEX work_claim ON work (queue, priority, due, id)");
    generate(
        40'000, "status, attempt, due",
        fmt::format(
            "CASE WHEN i % 4 = 0 THEN 'a' ELSE 'A' END, CASE WHEN i > 200 THEN 2 ELSE 1 END, COALESCE({}, {})",
            time_if("i <= 8", long_ago), time_if("true", far_ahead)));
    const Admin jobs = admin(flat_work().queue("queue").kind("status"));
    const auto queue = jobs.stats().queues.at(0);
    EXPECT_EQ(to_string(queue.scheduled), "192+");
    EXPECT_EQ(to_string(queue.retrying), "~39000");
    ASSERT_EQ(queue.kinds.size(), 2U);
    EXPECT_EQ(to_string(queue.kinds[1].jobs.at(JobState::due)), "2");
    EXPECT_EQ(to_string(queue.kinds[1].jobs.at(JobState::scheduled)), "48+");
    EXPECT_EQ(to_string(queue.kinds[0].jobs.at(JobState::retrying)), "~29000");
    EXPECT_EQ(listed(jobs, {.state = JobState::due, .kind = "a"}), "4 8");
}

using AdminOfLockedTable = AdminJobs;
ROWQ_CASES(AdminOfLockedTable, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(AdminOfLockedTable, says_so_instead_of_waiting) {
    const auto other = database().connect();
    lock_table(*other);
    const auto error = error_of([&] { static_cast<void>(admin(jobs()).stats()); }).value();
    unlock_table(*other);
    EXPECT_EQ(error.cause(), ErrorCause::lock_not_available);
    EXPECT_NE(error.text().find("has locked the table"), std::string::npos) << error.what();
}

using AdminBesideWorkers = AdminJobs;
ROWQ_EVERY_CASE(AdminBesideWorkers);

TEST_P(AdminBesideWorkers, a_move_skips_a_running_job_that_no_heartbeat_shows) {
    create_work();
    generate(1, "payload", "'x'");
    Gate gate;
    Broker silent(database().url(), options().use_control_tables(false));
    silent.subscribe(work(), "q", [&](const std::string&) { gate.wait(); });
    silent.start();
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::started, 1));
    EXPECT_EQ(admin(work()).move({}, "other"), 0);
    gate.open();
}

TEST_P(AdminJobs, drops_are_not_counted_as_successes) {
    create_work();
    generate(3, "payload", "'x'");
    {
        Broker worker = broker();
        migrate(worker, {.table = "work"});
        worker.subscribe(work(), "q", [](const std::string&, const Delivery& job) {
            return job.id() == Id(1) ? ack() : drop();
        });
        worker.start();
        ASSERT_TRUE(eventually_reported(BrokerEvent::Type::settled, 3));
    }
    Activity sum;
    for (const auto& minute : admin(work()).activity()) {
        sum.succeeded += minute.succeeded;
        sum.dropped += minute.dropped;
    }
    EXPECT_EQ(sum.succeeded, 1);
    EXPECT_EQ(sum.dropped, 2);
}

TEST_P(AdminJobs, retention_of_dead_jobs_includes_cancelled_ones) {
    create_work();
    generate(1, "failed", time_if("true", long_ago));
    fail("true", "cancelled by an operator");
    Broker worker = broker();
    worker.subscribe(work(), "q", [](const std::string&) {}).keep_dead(1h);
    worker.start();
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::pruned, 1));
}

TEST_P(AdminBesideWorkers, shows_running_jobs_and_leaves_them_alone) {
    create_work();
    generate(1, "payload", "'x'");
    Gate gate;
    Broker worker = broker();
    migrate(worker, {.table = "work"});
    worker.subscribe(work(), "q", [&](const std::string&) { gate.wait(); });
    worker.subscribe(work(), "idle", [](const std::string&) {}).workers(3);
    worker.start();
    const Admin jobs = admin(work());
    EXPECT_TRUE(eventually([&] { return jobs.show(1).value().job.worker.has_value(); }));
    jobs.pause("later");
    session().run("INSERT INTO work (id, queue, payload) VALUES (2, 'later', 'x')");

    EXPECT_EQ(counted(jobs), "idle 0/0/0/0/0, later 1/0/0/0/0, q 0/0/1/0/0");
    const auto queues = jobs.stats().queues;
    EXPECT_EQ(queues.at(0).workers, 3U);
    EXPECT_TRUE(queues.at(1).paused && !queues.at(2).paused && !queues.at(2).oldest_due);
    EXPECT_EQ(listed(jobs, {JobState::running}), "1");
    EXPECT_EQ(listed(jobs, {JobState::due}), "2");
    EXPECT_EQ(jobs.show(1).value().job.attempt, 1);
    EXPECT_EQ(jobs.move({.queue = "q"}, "later"), 0);
    EXPECT_EQ(jobs.cancel_all({.all = true}), 1);
    EXPECT_EQ(jobs.delete_all({.ids = {1, 2}}), 1);
    EXPECT_EQ(counted(jobs), "idle 0/0/0/0/0, later 0/0/0/0/0, q 0/0/1/0/0");
    gate.open();
    EXPECT_TRUE(eventually([&] { return listed(jobs, {JobState::done}) == "1"; }));
}

}} // namespace rowq::test
