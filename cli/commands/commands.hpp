// Functions that register each subcommand with the command-line parser.
#pragma once

#include "connection_options.hpp"
#include "duration.hpp"
#include "output.hpp"
#include "result_output.hpp"
#include "table_lookup.hpp"

#include <CLI/CLI.hpp>

#include <array>

namespace rowq::cli {

// What a relay takes only as a key in the configuration file, spelled as the flag that a user may try.
inline constexpr std::array relay_tuning{"--workers",         "--batch",         "--batch-wait",
                                         "--timeout",         "--max-attempts",  "--backoff",
                                         "--expires",         "--fair",          "--lease",
                                         "--poll-interval",   "--max-in-flight", "--sync-settle",
                                         "--allow-unroutable"};

// For the commands inside a job, whose script would take an exit status for the failure of its step. The
// worker kills the script, and the job is dead.
[[noreturn]] void report_mistake(const std::string& mistake);

// Lists these options under a heading of their own in --help.
inline void group_options(
    CLI::App& command, const char* heading, std::initializer_list<const char*> names) {
    for (const char* name : names) command.get_option(name)->group(heading);
}

// Prints the output, and makes its status that of the process.
inline void exit_with(const CommandOutput& output) {
    if (const int status = output.print()) throw CLI::RuntimeError(status);
}

void add_init(CLI::App& app, const GlobalOptions& globals);
void add_migrate(CLI::App& app, const GlobalOptions& globals);
void add_uninstall(CLI::App& app, const GlobalOptions& globals);
void add_register(CLI::App& app, const GlobalOptions& globals);
void add_doctor(CLI::App& app, const GlobalOptions& globals);
void add_bench(CLI::App& app, const GlobalOptions& globals);
void add_adopt(CLI::App& app, const GlobalOptions& globals);
void add_ui(CLI::App& app, const GlobalOptions& globals);
void add_push(CLI::App& app, const GlobalOptions& globals);
void add_result(CLI::App& app, const GlobalOptions& globals);
void add_event(CLI::App& app, const GlobalOptions& globals);
void add_signal(CLI::App& app, const GlobalOptions& globals);
void add_step(CLI::App& app, const GlobalOptions& globals);
void add_job(CLI::App& app, const GlobalOptions& globals);
void add_schedule(CLI::App& app, const GlobalOptions& globals);
void add_work(CLI::App& app, const GlobalOptions& globals);
void add_relay(CLI::App& app, const GlobalOptions& globals);
void add_workers(CLI::App& app, const GlobalOptions& globals);
void add_explain(CLI::App& app, const GlobalOptions& globals);
void add_pause(CLI::App& app, const GlobalOptions& globals);
void add_resume(CLI::App& app, const GlobalOptions& globals);
void add_limit(CLI::App& app, const GlobalOptions& globals);
void add_job_group(CLI::App& app, const GlobalOptions& globals);
void add_ls(CLI::App& app, const GlobalOptions& globals);
void add_history(CLI::App& app, const GlobalOptions& globals);
void add_push_again(CLI::App& app, const GlobalOptions& globals);
void add_errors(CLI::App& app, const GlobalOptions& globals);
void add_show(CLI::App& app, const GlobalOptions& globals);
void add_stats(CLI::App& app, const GlobalOptions& globals);
void add_retry(CLI::App& app, const GlobalOptions& globals);
void add_move(CLI::App& app, const GlobalOptions& globals);
void add_cancel(CLI::App& app, const GlobalOptions& globals);
void add_delete(CLI::App& app, const GlobalOptions& globals);
void add_redrive(CLI::App& app, const GlobalOptions& globals);
void add_erase(CLI::App& app, const GlobalOptions& globals);

} // namespace rowq::cli
