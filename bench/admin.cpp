// Measures the calls of rowq::Admin that a dashboard page or a metrics scrape makes on a large table.
//
//   admin [--only DATABASE[/SHAPE]] [--rows N] [--rounds N]
//   Defaults: 10,000,000 rows, 5 rounds
//
// The table is that of `rowq init --with done-jobs`. Its shape says what most of its jobs are.
#include "harness/options.hpp"
#include "harness/results.hpp"
#include "operations/admin/init.hpp"
#include "storage/sql/schema/recommended_indexes.hpp"
#include "support/peak_memory.hpp"

#include <rowq/admin.hpp>
#include <rowq/broker.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <string>
#include <utility>
#include <vector>

using namespace rowq::bench;
using namespace rowq::test;
using rowq::JobState;

namespace {

// SQL in terms of p, a row's position in the table from 0 to 99, and of run, which numbers groups of
// 100 rows. In every shape, a few more jobs are due, delayed, running, done and dead.
struct Shape {
    std::string_view name;
    std::string_view queue = "'default'";
    std::string_view delayed = "false";
    std::string_view done = "false";
    std::string_view dead = "false";
};
constexpr std::array shapes{
    Shape{.name = "due"},
    Shape{.name = "delayed", .delayed = "p < 99"},
    Shape{.name = "done", .done = "p < 99"},
    Shape{.name = "dead", .dead = "p < 99"},
    Shape{.name = "queues", .queue = "'tenant-' || (run % 3000)"},
    Shape{
        .name = "mixed",
        .queue = "CASE WHEN p BETWEEN 30 AND 39 THEN 'tenant-' || (run % 3000) ELSE 'default' END",
        .delayed = "p BETWEEN 40 AND 69",
        .done = "p < 20",
        .dead = "p BETWEEN 20 AND 29"}};

void fill(TestDatabase& database, const Shape& shape, long long rows) {
    const auto time = [&](const char* text) {
        return fmt::format("{}'{}'", database.postgres() ? "timestamptz " : "", text);
    };
    const auto few = [&](int which) {
        return fmt::format("i % {} = {}", std::max(rows / 50, 10LL), which);
    };
    const auto dead = fmt::format("{} OR {}", shape.dead, few(1));
    const auto errors = std::string(R"('[{"attempt":1,"message":"error ' || (i % 7) || '"}]')");
    Session& session = database.session();
    session.run(database.of("SELECT 1", "SELECT 1", "SET sql_mode = 'PIPES_AS_CONCAT'"));
    session.run("CREATE TABLE numbers (k integer PRIMARY KEY)");
    session.run("INSERT INTO numbers WITH RECURSIVE n(k) AS (SELECT 0 UNION ALL SELECT k + 1 FROM n"
                " WHERE k < 999) SELECT k FROM n");
    session.run(fmt::format(
        "INSERT INTO numbers SELECT a.k * 1000 + b.k FROM numbers AS a, numbers AS b"
        " WHERE a.k > 0 AND a.k * 1000000 < {}",
        rows));
    session.run(fmt::format(
        "INSERT INTO rowq_jobs (id, queue, priority, retry_after, locked_until, processed_at,"
        " failed_at, errors, payload) SELECT i + 1, {queue}, CASE WHEN p < 99 THEN 0 ELSE 1 END,"
        " CASE WHEN {delayed} THEN {future} ELSE {past} END, CASE WHEN p = 99 AND i % {percent} < 8"
        " THEN {future} END,"
        " CASE WHEN {done} THEN {past} END, CASE WHEN {dead} THEN {past} END,"
        " CASE WHEN {dead} THEN {errors} END, 'payload ' || i"
        " FROM (SELECT a.k * 1000 + b.k AS i, a.k * 10 + b.k {div} 100 AS run,"
        " (a.k * 1000 + b.k) {div} {percent} AS p"
        " FROM numbers AS a {join} numbers AS b WHERE a.k * 1000 < {rows} AND b.k < 1000) AS jobs"
        " WHERE i < {rows}",
        fmt::arg("queue", shape.queue), fmt::arg("rows", rows),
        fmt::arg("delayed", fmt::format("{} OR {}", shape.delayed, few(9))),
        fmt::arg("done", fmt::format("{} OR {}", shape.done, few(2))), fmt::arg("dead", dead),
        fmt::arg("errors", database.postgres() ? "CAST(" + errors + " AS jsonb)" : errors),
        fmt::arg("past", time("2020-01-01 00:00:00.000000")),
        fmt::arg("future", time("2100-01-01 00:00:00.000000")),
        fmt::arg("div", database.of("/", "/", "DIV")), fmt::arg("percent", (rows + 99) / 100),
        fmt::arg("join", database.of("CROSS JOIN", "CROSS JOIN", "STRAIGHT_JOIN"))));
    session.run(database.of("ANALYZE rowq_jobs", "SELECT 1", "ANALYZE TABLE rowq_jobs"));
}

using Call = std::function<void()>;

// Measures a search up to its first report of progress.
bool stop_searching(std::int64_t) { return false; }

// The slowest of these is reported.
std::vector<Call> first_pages(const rowq::Admin& admin, const std::optional<std::string>& queue) {
    std::vector<Call> calls;
    for (const std::string state :
         {"", "due", "scheduled", "retrying", "running", "done", "dead", "cancelled"}) {
        const rowq::JobQuery query{
            {rowq::parse_job_state(state), queue}, 50, "", 200, stop_searching};
        calls.emplace_back([=] { static_cast<void>(admin.list(query)); });
    }
    return calls;
}

std::vector<Call> later_pages(const rowq::Admin& admin) {
    std::vector<Call> calls;
    for (const auto state : {JobState::due, JobState::scheduled, JobState::done, JobState::dead}) {
        rowq::JobQuery query{{state}, 10'000, "", 0, stop_searching};
        for (int page = 0; page < 3; ++page) query.cursor = admin.list(query).next_cursor;
        query.limit = 50;
        calls.emplace_back([=] { static_cast<void>(admin.list(query)); });
    }
    return calls;
}

// The median time in ms of the slowest call.
double slowest(const std::vector<Call>& calls, int rounds) {
    double worst = 0;
    for (const auto& call : calls) {
        std::vector<double> times;
        for (int round = 0; round < rounds; ++round) {
            const auto start = SteadyClock::now();
            call();
            times.push_back(Seconds(SteadyClock::now() - start).count() * 1000);
        }
        worst = std::max(worst, median(times));
    }
    return worst;
}

void measure(Server server, const Shape& shape, const std::string& name, const Options& options) {
    const auto database = make_database(server);
    rowq::Broker broker(url_of(*database));
    const rowq::detail::sql::InitOptions table{.done_jobs = true};
    rowq::detail::admin::init(*rowq::detail::database_of(broker).lock(), table);
    rowq::migrate(broker);
    // InnoDB builds an index much faster by sorting than row by row.
    const bool innodb = server == Server::mysql || server == Server::mariadb;
    if (innodb) database->session().run("DROP INDEX rowq_jobs_claim_pending ON rowq_jobs");
    fill(*database, shape, options.rows);
    if (innodb)
        database->session().run(rowq::detail::sql::claim_index_ddl(
            rowq::detail::sql::dialect_for(server),
            rowq::detail::TableSpec(rowq::detail::sql::init_description(table))));
    const rowq::Admin admin(
        broker,
        rowq::detail::Access::make<rowq::Table<void>>(rowq::detail::sql::init_description(table)));
    const rowq::Id last = std::int64_t{options.rows};
    const auto list = [&](const rowq::JobFilter& filter) {
        return Call([=] { static_cast<void>(admin.list({filter, 50, "", 0, stop_searching})); });
    };
    const std::vector<std::vector<Call>> columns{
        {[&] { static_cast<void>(admin.stats()); }},
        first_pages(admin, {}),
        first_pages(admin, shape.name == "queues" ? "tenant-9" : "default"),
        later_pages(admin),
        {list({.search = "absent"}), list({.state = JobState::dead, .error = "absent"})},
        {[&] { static_cast<void>(admin.error_groups()); }},
        {[&] { static_cast<void>(admin.show(last)); }},
        {[&] { static_cast<void>(admin.info()); }, [&] { static_cast<void>(admin.workers()); },
         [&] { static_cast<void>(admin.activity()); }},
        {[&] { static_cast<void>(admin.explain(last)); }},
        {[&] { static_cast<void>(admin.doctor()); }}};
    std::string line = fmt::format("| {:<18} |", name);
    for (const auto& calls : columns)
        line += fmt::format(" {:>7.0f} |", slowest(calls, options.rounds));
    fmt::print("{}\n", line);
    static_cast<void>(std::fflush(stdout));
}

} // namespace

int main(int argc, char** argv) try {
    const auto options =
        read_options({argv + 1, argv + argc}, {.workers = {1}, .rows = 10'000'000, .rounds = 5});
    if (!options || options->rows < 1) {
        fmt::print(stderr, "usage: admin [--only DATABASE[/SHAPE]] [--rows N] [--rounds N]\n");
        return 2;
    }
    fmt::print("{}\n", database_settings());
    fmt::print(
        "Milliseconds per call with {} rows, median of {} rounds. Pages have 50 jobs, and show the "
        "slowest state. \"later\" pages follow up to 30,000 jobs. \"other\" is the slowest of "
        "info(), workers() and activity().\n\n",
        options->rows, options->rounds);
    std::string head = fmt::format("| {:<18} |", ""), rule = fmt::format("| {:<18} |", "---");
    for (const char* column :
         {"stats", "page", "queue", "later", "search", "errors", "find", "other", "explain",
          "doctor"}) {
        head += fmt::format(" {:>7} |", column);
        rule += "    ---: |";
    }
    fmt::print("{}\n{}\n", head, rule);
    for (const Server server : all_servers()) {
        const auto prefix = case_name(server, ClaimStrategy::lease);
        for (const Shape& shape : shapes) {
            const auto name = prefix.substr(0, prefix.find('/') + 1).append(shape.name);
            if (!missing(server) && name.starts_with(options->only))
                measure(server, shape, name, *options);
        }
    }
    fmt::print("\nPeak memory of the process: {} MB.\n", peak_memory() / 1024);
} catch (const std::exception& error) {
    fmt::print(stderr, "admin: {}\n", error.what());
    return 1;
}
