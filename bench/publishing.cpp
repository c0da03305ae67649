// Compares push_many() with a baseline: COPY on PostgreSQL, multi-row INSERT elsewhere.
//
//   publishing [--only DATABASE] [--rows N] [--rounds N]
//   Defaults: 100,000 rows, 5 rounds
#include "harness/options.hpp"
#include "harness/results.hpp"

#include <rowq/broker.hpp>
#include <rowq/publisher.hpp>

#include <fmt/format.h>

#if ROWQ_WITH_POSTGRES
#include <libpq-fe.h>
#endif

#include <algorithm>
#include <chrono>
#include <functional>
#include <stdexcept>
#include <string>
#include <vector>

using namespace rowq::bench;
using namespace rowq::test;

namespace {

const std::string payload = R"({"user": 4711, "template": "welcome"})";
constexpr long long rows_per_insert = 1'000;

void copy(Session& session, long long rows) {
#if ROWQ_WITH_POSTGRES
    auto* const connection = static_cast<PGconn*>(session.handle());
    PQclear(PQexec(connection, "COPY jobs(queue, payload) FROM STDIN"));
    const std::string line = "q\t" + payload + "\n";
    std::string lines;
    for (long long row = 1; row <= rows; ++row) {
        lines += line;
        if (lines.size() < 60'000 && row < rows) continue;
        if (PQputCopyData(connection, lines.data(), static_cast<int>(lines.size())) != 1)
            throw std::runtime_error(PQerrorMessage(connection));
        lines.clear();
    }
    PQputCopyEnd(connection, nullptr);
    while (PGresult* const result = PQgetResult(connection)) PQclear(result);
#endif
}

void insert(Session& session, long long rows) {
    session.run("BEGIN");
    for (long long row = 0; row < rows; row += rows_per_insert) {
        std::string text = "INSERT INTO jobs(queue, payload) VALUES ";
        for (long long i = 0; i < std::min(rows_per_insert, rows - row); ++i)
            text += (i == 0 ? "('q', '" : ", ('q', '") + payload + "')";
        session.run(text);
    }
    session.run("COMMIT");
}

double seconds(const std::function<void()>& work) {
    const auto start = std::chrono::steady_clock::now();
    work();
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
}

// Returns the jobs per second of rowq and of the baseline.
std::pair<double, double> round(Server server, long long rows) {
    const auto count = static_cast<double>(rows);
    std::pair<double, double> rates;
    for (const bool baseline : {false, true}) {
        const auto database = make_database(server);
        create_table(*database);
        if (baseline) {
            const auto write = database->postgres() ? copy : insert;
            rates.second = count / seconds([&] { write(database->session(), rows); });
        } else {
            rowq::Broker broker(url_of(*database));
            rowq::Publisher<std::string> publisher(broker, describe(ClaimStrategy::lease), "q");
            const std::vector<std::string> payloads(static_cast<std::size_t>(rows), payload);
            publisher.push(payload); // connects before timing starts, like the baseline
            database->session().run("DELETE FROM jobs");
            rates.first =
                count / seconds([&] { static_cast<void>(publisher.push_many(payloads)); });
        }
        if (database->session().number("SELECT count(*) FROM jobs") != rows)
            throw std::runtime_error(
                "the table's row count differs from the number of jobs pushed");
    }
    return rates;
}

void measure(Server server, const Options& options) {
    std::vector<double> rowqs, others, ratios;
    for (int i = 0; i < options.rounds; ++i) {
        const auto [ours, baseline] = round(server, options.rows);
        rowqs.push_back(ours);
        others.push_back(baseline);
        ratios.push_back(ours / baseline);
    }
    fmt::print(
        "| {:<10} | {:>26} | {:>26} | {:>19} |\n", to_string(server), median_and_range(rowqs, 0),
        median_and_range(others, 0), median_and_range(ratios, 2));
}

} // namespace

int main(int argc, char** argv) try {
    const auto options =
        read_options({argv + 1, argv + argc}, {.workers = {1}, .rows = 100'000, .rounds = 5});
    if (!options) {
        fmt::print(stderr, "usage: publishing [--only DATABASE] [--rows N] [--rounds N]\n");
        return 2;
    }
    fmt::print(
        "Jobs per second when pushing {} jobs in one call, median of {} rounds (lowest to "
        "highest).\n\n"
        "|            |           rowq, push_many() |           COPY, or INSERT |     rowq / baseline |\n"
        "| ---        |                       ---: |                       ---: |                ---: |\n",
        options->rows, options->rounds);
    for (const auto server : all_servers())
        if (!missing(server) && to_string(server).starts_with(options->only))
            measure(server, *options);
} catch (const std::exception& error) {
    fmt::print(stderr, "publishing: {}\n", error.what());
    return 1;
}
