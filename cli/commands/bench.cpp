// rowq bench: measures the claim strategies in temporary tables.
#include "bench/bench_table.hpp"
#include "bench/interrupt.hpp"
#include "bench/measurement.hpp"
#include "bench/payloads.hpp"
#include "bench/report.hpp"
#include "commands/setup_options.hpp"
#include "option_values.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <memory>
#include <stdexcept>
#include <vector>

namespace rowq::cli {

namespace {

struct BenchCommand {
    std::vector<std::string> claims{"lease", "row-lock", "advisory"};
    bench::Settings settings;
    bool allow_replication = false;
};

void check_bench_usage(const GlobalOptions& globals, const bench::Settings& settings) {
    using namespace std::chrono_literals;
    if (globals.table_given) throw UsageError("bench creates its own table and takes no --table");
    if (settings.duration < 100ms || settings.duration > 10min)
        throw UsageError("--duration must be between 100ms and 10m");
    if (settings.handler_time * 10 > settings.duration)
        throw UsageError("--handler-time must be at most a tenth of --duration: raise --duration");
}

// Drops the table explicitly after an error too, because its destructor would hide a failure.
bench::Result measure_in_new_table(
    const GlobalOptions& globals, const BenchCommand& command, const BrokerOptions& options,
    const std::string& claim, bench::Progress& progress) {
    bench::throw_if_interrupted();
    BenchTable table(
        globals.db, parse_claim_strategy(claim).value(), options, command.allow_replication);
    bench::Result result;
    try {
        result = bench::Measurement(table, claim, command.settings, options, progress).run();
    } catch (const std::exception& cause) {
        progress.begin(fmt::format("{}: dropping {}", claim, table.table().name()));
        try {
            table.drop();
        } catch (const Error&) {
            progress.warn(cause.what()); // the error of the drop replaces it
            throw;
        }
        throw;
    }
    table.drop();
    return result;
}

void measure_strategies(
    const GlobalOptions& globals, const BenchCommand& command, bench::Progress& progress,
    std::vector<bench::Result>& results) try {
    const auto options = broker_options(globals).statement_timeout(std::chrono::seconds(15));
    progress.note(fmt::format("measuring {} in temporary tables", database_name(globals)));
    for (const auto& found : find_bench_tables(globals.db, options))
        progress.warn(fmt::format(
            "warning: another run created {}; if it was killed, {}", found.name, found.removal));
    bench::defer_signals();
    for (const auto& claim : command.claims) {
        results.push_back(measure_in_new_table(globals, command, options, claim, progress));
        progress.clear();
        if (globals.json) bench::print_as_json(command.settings, results.back());
    }
    if (std::ranges::all_of(results, [](const auto& result) { return result.skipped.has_value(); }))
        throw std::runtime_error("nothing was measured: choose another strategy with --claim");
} catch (const Error& error) {
    // Whether a change to the temporary table was committed does not matter to the user.
    if (error.outcome_unknown()) throw std::runtime_error(error.what());
    if (error.cause() != ErrorCause::permission_denied) throw;
    throw std::runtime_error(fmt::format(
        "{}; bench creates, fills and drops a table, so connect as the user who runs \"rowq init\", "
        "or grant the privileges in \"rowq bench --help\"",
        error.what()));
}

// After a failure or a signal, still prints the strategies that were completed.
void run(const GlobalOptions& globals, const BenchCommand& command) {
    check_bench_usage(globals, command.settings);
    limit_writes_after_stop_signal();
    bench::Progress progress(globals.quiet);
    std::vector<bench::Result> results;
    std::exception_ptr failure;
    try {
        measure_strategies(globals, command, progress, results);
    } catch (const bench::Interrupted& interrupted) {
        progress.note(interrupted.what());
    } catch (...) {
        failure = std::current_exception();
    }
    progress.clear();
    try {
        if (!globals.json) bench::print_as_text(command.settings, results);
    } catch (...) {
        if (!failure) throw; // the earlier error may name a table that is left
    }
    if (failure) std::rethrow_exception(failure);
    bench::raise_deferred_signal();
}

} // namespace

void add_bench(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<BenchCommand>();
    auto& settings = command->settings;
    auto* parser = app.add_subcommand(
        "bench", "Measure throughput and latency of the claim strategies in temporary tables");
    parser->footer(
        "Each strategy gets a new table, which is dropped even if you interrupt the run. There are\n"
        "three steps: pushing a backlog, draining it, and timing single jobs. The first two run at\n"
        "full speed, which slows down other users of the database.\n"
        "Privileges: create on the schema in PostgreSQL; create, drop, select, insert, update\n"
        "and delete on the database in MySQL and MariaDB.\n"
        "Examples:\n  rowq bench --db postgresql://localhost/app\n"
        "  rowq bench --claim lease --workers 16 --handler-time 20ms --json");
    const auto add_duration = [parser](const char* name, auto& value, const char* text) {
        parser->add_option_function<std::string>(
            name, [name, &value](const std::string& given) { value = parse_duration(name, given); },
            text);
    };
    parser
        ->add_option(
            "--claim", command->claims,
            "A claim strategy to measure; may be repeated. Default: all")
        ->check(CLI::IsMember(command->claims))
        ->allow_extra_args(false);
    parser->add_option("--workers", settings.workers, "Number of concurrent handlers. Default: 4")
        ->check(CLI::Range(1, 256));
    parser->add_option("--jobs", settings.jobs, "Maximum number of jobs per step. Default: 20000")
        ->check(CLI::Range(1, 1'000'000));
    add_duration("--duration", settings.duration, "Maximum time per step. Default: 3s");
    add_duration(
        "--handler-time", settings.handler_time, "How long each handler sleeps. Default: 0s");
    parser->add_option("--payload-size", settings.payload_size, "Bytes per job. Default: 100")
        ->type_name(bytes_type)
        ->check(CLI::Range(static_cast<int>(bench::min_payload_size), 1 << 20));
    add_replication_flag(*parser, command->allow_replication);
    parser->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
