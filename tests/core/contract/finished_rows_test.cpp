// With the recommended indexes, claims and polls read neither finished rows nor the whole backlog.
#include "core/engine/claim/open_queue.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "support/matrix.hpp"
#include "support/sqlite_steps.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

namespace rowq::test { namespace {

struct Search {
    detail::sql::Statement statement;
    bool walks_groups = false;
    bool lists_groups = false;
};

// The statements of a plan that search the table, in an order in which they can run.
std::vector<Search> searches_of(const detail::sql::QueuePlan& plan, bool idle) {
    using namespace detail::sql;
    std::vector<Search> all;
    const auto add = [&](const std::optional<Statement>& statement) {
        if (statement) all.push_back({*statement});
    };
    const auto add_groups = [&](const FifoGroupScan& scan) {
        if (const auto* paged = std::get_if<PagedFifoGroupScan>(&scan)) {
            all.push_back({paged->page, true});
            all.push_back({paged->last_of_page, true});
        } else {
            all.push_back({std::get<RecursiveFifoGroupScan>(scan).from_first, true});
        }
    };
    const auto add_claim = [&](const ClaimQuery& claim) {
        std::ranges::for_each(claim.setup, add);
        add(claim.from_head);
        add(claim.after_cursor);
    };
    const auto add_candidates = [&](const CandidateScan& scan) {
        add(scan.from_head);
        add(scan.after_cursor);
        add(scan.next_priority);
    };
    if (const auto* lease = std::get_if<LeasePlan>(&plan.claim)) {
        if (lease->fifo_groups) add_groups(*lease->fifo_groups);
        if (const auto* m = std::get_if<LeasePlan::UpdateReturning>(&lease->method))
            add_claim(m->claim);
        if (const auto* m = std::get_if<LeasePlan::SelectUpdate>(&lease->method))
            std::ranges::for_each(m->setup, add);
        if (const auto* m = std::get_if<LeasePlan::SelectUpdateRead>(&lease->method)) {
            if (m->lock_heads) all.push_back({*m->lock_heads, true, true});
            std::ranges::for_each(m->setup, add);
        }
        add(lease->requeue_expired);
        if (lease->candidates) add_candidates(*lease->candidates);
    } else if (const auto* rows = std::get_if<RowLockPlan>(&plan.claim)) {
        if (rows->fifo_groups) add_groups(*rows->fifo_groups);
        add_claim(rows->claim);
    } else if (const auto* keys = std::get_if<AdvisoryPlan>(&plan.claim)) {
        add_claim(keys->claim);
        if (const auto* m = std::get_if<AdvisoryPlan::FilterFreeKeys>(&keys->method))
            add(m->count_candidates);
    } else {
        const auto& files = std::get<FileLockPlan>(plan.claim);
        if (files.fifo_groups) add_groups(*files.fifo_groups);
        add_candidates(files.candidates);
    }
    if (idle) all.push_back({plan.inspection.due_queues, false, true});
    add(plan.inspection.unfinished);
    return all;
}

class FinishedRows : public QueueTest {
protected:
    static constexpr long long finished = 2'000;
    static constexpr long long backlog = 1'000;
    static constexpr long long max_reads = 700;
    static constexpr Roles id_order{.priority = false, .retry_after = false, .processed_at = true};

    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped() || HasFatalFailure()) return;
        driver_ = detail::db::open_database(database().url(), {});
        drop_claim_index(database());
        session().run("ALTER TABLE jobs ADD status varchar(9)");
    }

    [[nodiscard]] detail::claim::Opened open(const Roles& roles, const std::string& queue = "q") {
        detail::TableSpec table(detail::Access::description(
            has_status ? jobs(roles).status("status", {"pending", "running", "sent"})
                       : jobs(roles)));
        if (queue.empty()) table.read_all_fifo_groups();
        auto opened = detail::claim::open_queue(
            *driver_, clock_, detail::sql::dialect_for(driver_->kind()),
            {.table = table,
             .queue = queue,
             .options = subscription,
             .lease = std::chrono::seconds(30)});
        std::erase_if(
            opened.warnings, [](const auto& one) { return is_about_id_reuse(one.text()); });
        return opened;
    }

    void create_recommended_indexes(const Roles& roles, const std::string& queue = "q") {
        for (const auto& warning : open(roles, queue).warnings)
            session().run(warning.text().substr(warning.text().find("CREATE INDEX")));
    }

    // Checks every search, first with ten delayed jobs and then with a backlog. Half the finished
    // rows share the group of the unfinished ones; the others have a group each.
    void expect_few_reads(const Roles& roles, const std::string& queue = "q") {
        const auto opened = open(roles, queue);
        for (const auto& warning : opened.warnings) ADD_FAILURE() << warning.text();
        const std::string past = "'2020-01-01 00:00:00.000000'";
        const std::string unique = "CAST(i AS char(20))";
        fill(finished / 2, (queue.empty() ? unique : "'q'") + ", " + unique, past, past);
        fill(finished / 2, roles.processed_at ? "'q', 'q'" : "'q', 'done'", past, past);
        fill(10, "'q', 'q'", literal(far_future), "NULL");
        expect_few_reads(opened.queue, true);
        fill(backlog, advisory() ? "'q', " + unique : "'q', 'q'", past, "NULL");
        SCOPED_TRACE("with a backlog");
        expect_few_reads(opened.queue, false);
    }

    detail::SubscriptionOptions subscription;
    bool has_status = false;

private:
    // Inserts rows in their final state: updates would leave dead index entries counted as reads.
    void fill(
        long long rows, const std::string& queue_and_account, const std::string& due,
        const std::string& processed) {
        session().run(
            "INSERT INTO jobs (queue, account, retry_after, processed_at, status, payload) WITH RECURSIVE n(i) "
            "AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < " +
            std::to_string(rows) + ") SELECT " + queue_and_account + ", " + due + ", " + processed +
            (processed == "NULL" ? ", 'pending'" : ", 'sent'") + ", '' FROM n");
    }

    void expect_few_reads(const detail::claim::Queue& queue, bool idle) {
        session().run(of("ANALYZE jobs", "ANALYZE jobs", "ANALYZE TABLE jobs"));
        const detail::query::Position start{
            std::int64_t{0}, Timestamp{}, std::int64_t{idle ? 0 : finished}};
        auto inputs = queue.inputs();
        inputs.cursor = &start;
        inputs.locks = queue.dialect.list_of({});
        const auto transaction = driver_->open_transaction({});
        for (const auto& [search, walks_groups, lists_groups] : searches_of(queue.plan, idle)) {
            inputs.queue = walks_groups ? Value{} : Value{std::string("q")};
            inputs.ids = queue.dialect.list_of(std::vector<Id>(lists_groups ? 1 : 0, "q"));
            const auto before = reads(transaction->session());
            static_cast<void>(
                transaction->session().run(std::array{detail::query::bind(search, inputs)}));
            EXPECT_LT(reads(transaction->session()) - before, max_reads) << search.text();
        }
    }

    // Rows read so far by this connection. SQLite needs at least three steps to skip a row.
    [[nodiscard]] long long reads(detail::db::Connection& connection) const {
        if (sqlite()) return SqliteSteps::count() / 3;
        const detail::db::Query counters(
            postgres()
                ? "SELECT relname, seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables"
                : "SHOW SESSION STATUS WHERE variable_name LIKE 'Handler_read%' OR "
                  "variable_name = 'Handler_icp_attempts'");
        const auto results = connection.run(std::array{detail::db::Call{&counters, {}}});
        long long sum = 0;
        for (std::size_t row = 0; row < results[0].rows(); ++row) {
            const auto& value = results[0].at(row, 1);
            sum += postgres() ? std::get<std::int64_t>(value)
                              : std::stoll(std::get<std::string>(value));
        }
        return sum;
    }

    SqliteSteps steps_;
    Clock clock_;
    std::unique_ptr<detail::db::Database> driver_;
};

ROWQ_EVERY_CASE(FinishedRows);

TEST_P(FinishedRows, are_skipped_in_id_order) {
    create_recommended_indexes(id_order);
    expect_few_reads(id_order);
}

TEST_P(FinishedRows, cause_a_warning_until_an_index_skips_them) {
    const Roles roles{.processed_at = true};
    create_claim_index(database());
    EXPECT_EQ(open(roles).warnings.size(), 1U);
    create_recommended_indexes(roles);
    expect_few_reads(roles);
}

TEST_P(FinishedRows, are_skipped_by_status) {
    has_status = true;
    const Roles roles{.queue = false, .priority = false, .retry_after = false};
    create_recommended_indexes(roles);
    expect_few_reads(roles);
}

using FinishedFifoRows = FinishedRows;

ROWQ_CASES(FinishedFifoRows, cases_where([](const Case& c) {
               return c.strategy != ClaimStrategy::advisory;
           }));

TEST_P(FinishedFifoRows, are_skipped_in_one_group) {
    Roles roles = id_order;
    roles.fifo = true;
    create_recommended_indexes(roles);
    expect_few_reads(roles);
}

TEST_P(FinishedFifoRows, are_skipped_in_all_fifo_groups) {
    const Roles roles{.processed_at = true, .fifo = true};
    create_recommended_indexes(roles, "");
    expect_few_reads(roles, "");
}

TEST_P(FinishedFifoRows, are_skipped_by_status_in_all_fifo_groups) {
    has_status = true;
    const Roles roles{.priority = false, .retry_after = false, .fifo = true};
    create_recommended_indexes(roles, "");
    expect_few_reads(roles, "");
}

TEST_P(FinishedFifoRows, are_skipped_in_key_order) {
    Roles roles = id_order;
    roles.partition_key = true;
    require_account(database());
    roles.order = Ordering::key_relaxed;
    create_recommended_indexes(roles);
    expect_few_reads(roles);
}

TEST_P(FinishedFifoRows, do_not_hide_groups_behind_a_large_blocked_one) {
    const Roles roles{.processed_at = true, .fifo = true};
    create_recommended_indexes(roles, "");
    insert_range(session(), 1, 500);
    session().run("UPDATE jobs SET retry_after = " + literal(far_future));
    for (int id = 501; id <= 506; ++id) add({.id = id, .queue = id % 2 == 0 ? "a" : "z"});
    Broker worker = broker();
    worker.subscribe(jobs(roles), all_queues, [](const std::string&) {}).poll_interval(often);
    worker.start();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 6)) << recorder->troubles();
}

using FinishedRowsInFullIndex = FinishedRows;

ROWQ_CASES(FinishedRowsInFullIndex, cases_where([](const Case& c) {
               return c.server != Server::postgres && c.strategy == ClaimStrategy::row_lock;
           }));

TEST_P(FinishedRowsInFullIndex, are_skipped_when_processed_at_comes_first) {
    session().run("CREATE INDEX mine ON jobs (processed_at, queue, id)");
    expect_few_reads(id_order);
}

TEST_P(FinishedRowsInFullIndex, are_skipped_by_a_status_column) {
    session().run(
        "CREATE INDEX a ON jobs (queue, id); CREATE INDEX b ON jobs (queue, account, id)");
    subscription.custom.where = "account = 'q' AND attempt < 9";
    expect_few_reads({.priority = false, .retry_after = false});
}

}} // namespace rowq::test
