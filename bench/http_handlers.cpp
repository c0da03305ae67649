// Compares `rowq work --post` to a local server with `rowq work --exec true`, the cheapest command.
//
//   http_handlers [--only DATABASE] [--rows N] [--rounds N] [--workers N,..]
//   Defaults: 5,000 rows, 3 rounds, 1 and 4 workers
//
// The times include the start and the shutdown of the process. The server shares the machine.
#include "harness/options.hpp"
#include "harness/results.hpp"
#include "harness/shell.hpp"
#include "http/server.hpp"
#include "support/paths.hpp"

#include <fmt/format.h>

#include <atomic>
#include <chrono>
#include <stdexcept>
#include <string>
#include <vector>

using namespace rowq::bench;
using namespace rowq::test;
namespace http = rowq::cli::http;

namespace {

double rate(Server server, const std::string& handler, std::size_t workers, long long rows) {
    const auto database = make_database(server);
    const auto rowq = [&](const std::string& before, const std::string& arguments) {
        output_of(fmt::format(
            "{} no_proxy='*' '{}' -q --db '{}' {} && echo done", before, rowq_program(),
            url_of(*database), arguments));
    };
    rowq("", "init");
    rowq(fmt::format("seq {} |", rows), "push --lines");
    if (database->postgres()) database->session().run("VACUUM ANALYZE rowq_jobs");
    const auto start = std::chrono::steady_clock::now();
    rowq("", fmt::format("work --drain --workers {} {}", workers, handler));
    const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - start;
    if (database->session().number("SELECT count(*) FROM rowq_jobs") != 0)
        throw std::runtime_error("the measurement is invalid because jobs are left");
    return static_cast<double>(rows) / elapsed.count();
}

void measure(Server server, std::size_t workers, const Options& options) {
    std::atomic<long long> requests = 0;
    const http::Server endpoint({}, [&](const http::Request&) {
        ++requests;
        return http::Response{};
    });
    const auto post_option = "--post http://" + endpoint.endpoint().to_string();
    std::vector<double> exec, post, ratios;
    for (int round = 0; round < options.rounds; ++round) {
        exec.push_back(rate(server, "--exec true", workers, options.rows));
        post.push_back(rate(server, post_option, workers, options.rows));
        ratios.push_back(post.back() / exec.back());
    }
    if (requests != options.rows * options.rounds)
        throw std::runtime_error("the server did not get exactly one request per job");
    fmt::print(
        "| {:<16} | {:>7} | {:>8.0f} | {:>8.0f} | {} |\n", case_name(server, ClaimStrategy::lease),
        workers, median(exec), median(post), median_and_range(ratios, 1));
}

} // namespace

int main(int argc, char** argv) try {
    const auto options = read_options({argv + 1, argv + argc}, {.workers = {1, 4}, .rows = 5'000});
    if (!options) {
        fmt::print(
            stderr,
            "usage: http_handlers [--only DATABASE] [--rows N] [--rounds N] [--workers N,..]\n");
        return 2;
    }
    fmt::print(
        "Jobs per second of `rowq work` for {} jobs, median of {} rounds. The command is `true`. "
        "The target ratio is at least 5.\n\n"
        "|                  | workers | `--exec` | `--post` | ratio |\n"
        "| ---              |    ---: |     ---: |     ---: |  ---: |\n",
        options->rows, options->rounds);
    for (const auto server : all_servers()) {
        if (missing(server) || !case_name(server, ClaimStrategy::lease).starts_with(options->only))
            continue;
        for (const auto workers : options->workers) measure(server, workers, *options);
    }
} catch (const std::exception& error) {
    fmt::print(stderr, "http_handlers: {}\n", error.what());
    return 1;
}
