// The CLI's entry point: global options, command dispatch and exit codes.
#include "commands/commands.hpp"
#include "help_layout.hpp"
#include "mistakes.hpp"
#include "option_flags.hpp"
#include "option_values.hpp"
#include "pid1.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/text.hpp>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <exception>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace {

constexpr const char* about =
    "Durable job queues in your own SQL tables.\n"
    "\n"
    "  rowq init                                create a table in sqlite:rowq.db\n"
    "  rowq push 'hello'                        enqueue a payload\n"
    "  rowq work --exec 'cat; echo' --drain     run a command for each job\n"
    "  rowq stats                               count the jobs in each queue\n"
    "  rowq history --logs                      see what has run, and what it has logged\n"
    "\n"
    "For another database, pass --db postgresql://user@host/db or set ROWQ_DB.";

constexpr const char* inside_a_job = "Inside a job";

int failed(int code, const std::string& text) {
    rowq::cli::print_error(fmt::format("rowq: {}\n", rowq::on_one_line(text)));
    return code;
}

// Redacts everything from "://" to the next whitespace, because a misplaced argument may be a
// connection URL with a password.
std::string redact_urls(std::string text) {
    constexpr std::string_view mark = "://";
    for (auto at = text.find(mark); at != std::string::npos; at = text.find(mark, at)) {
        at += mark.size();
        text.replace(at, text.find_first_of(" \t\n", at) - at, "...");
    }
    return text;
}

// Rejects `--option=`, for which CLI11 would silently use the next argument as the value.
void reject_empty_values(std::span<char*> arguments) {
    for (const std::string_view argument : arguments) {
        if (argument == "--") return;
        if (argument.starts_with("--") && argument.find('=') == argument.size() - 1)
            throw rowq::cli::UsageError(fmt::format(
                "{} needs a value after the equals sign (see \"rowq --help\")", argument));
    }
}

[[noreturn]] void refuse_as_usage(const std::string& message) {
    throw rowq::cli::UsageError(redact_urls(message));
}

void check_all_values(CLI::App& app, const rowq::cli::Refuse& refuse) {
    rowq::cli::check_option_values(app, refuse);
    for (auto* command : app.get_subcommands({})) {
        const bool is_inside_job = command->get_group() == inside_a_job;
        check_all_values(*command, is_inside_job ? rowq::cli::report_mistake : refuse);
    }
}

void strip_list_guards(CLI::App& app) {
    for (auto* option : app.get_options()) {
        if (option->get_expected_max() == 0) continue; // a flag
        option->transform([](std::string value) {
            std::erase(value, '\0');
            return value;
        });
    }
    for (auto* subcommand : app.get_subcommands({})) strip_list_guards(*subcommand);
}

// CLI11 reads an argument such as "[1,2]" as a list, so a job with that id would stand for two other
// jobs. A zero byte at its end, which no real argument can have, prevents that.
void parse_literally(CLI::App& app, std::span<char*> given) {
    std::vector<std::string> arguments(given.rbegin(), given.rend()); // CLI11 wants them reversed
    bool guarded = false;
    for (auto& argument : arguments) {
        if (!argument.starts_with('[') || !argument.ends_with(']')) continue;
        argument += '\0';
        guarded = true;
    }
    if (guarded) strip_list_guards(app);
    app.parse(arguments);
}

// Whether the command may be repeated without checking what its last run has committed.
bool is_repeatable(const CLI::App& app) {
    return std::ranges::any_of(
        std::array{
            "adopt", "doctor", "errors", "explain", "history", "ls", "relay", "result", "show",
            "stats", "ui", "work", "workers"},
        [&](const char* name) { return app.got_subcommand(name); });
}

// The help lists the commands in this order.
void add_commands(CLI::App& app, const rowq::cli::GlobalOptions& globals) {
    using namespace rowq::cli;
    const auto add_group = [&](const char* title,
                               std::initializer_list<decltype(&add_init)> commands) {
        for (const auto add : commands) {
            add(app, globals);
            app.get_subcommands({}).back()->group(title);
        }
    };
    add_group(
        "Run jobs", {add_init, add_push, add_work, add_relay, add_result, add_event, add_signal,
                     add_job_group, add_schedule});
    add_group(inside_a_job, {add_step, add_job});
    add_group(
        "Inspect", {add_stats, add_ls, add_history, add_errors, add_show, add_explain, add_workers,
                    add_doctor, add_ui});
    add_group(
        "Change jobs",
        {add_retry, add_move, add_redrive, add_push_again, add_cancel, add_delete, add_erase});
    add_group("Control queues", {add_pause, add_resume, add_limit});
    add_group(
        "Prepare a database", {add_adopt, add_migrate, add_register, add_bench, add_uninstall});
}

int run(int argc, char** argv) {
    reject_empty_values({argv + 1, argv + argc});
    static_cast<void>(std::signal(SIGCHLD, SIG_DFL)); // if ignored, exit statuses would be lost
    rowq::cli::GlobalOptions globals;
    CLI::App app(about, "rowq");
    app.set_version_flag("--version", "rowq " ROWQ_VERSION);
    app.require_subcommand(1);
    app.fallthrough();
    app.add_option(
           "--db", globals.db,
           "Connection URL: sqlite:FILE, postgresql://.. or mysql://.. Default: sqlite:rowq.db")
        ->envname("ROWQ_DB");
    app.add_option("--table", globals.table, "Job table. Default: rowq_jobs")
        ->each([&](const std::string&) { globals.table_given = true; });
    app.add_option(
           "--config", globals.config, "A TOML file with the database, tables and subscriptions")
        ->envname("ROWQ_CONFIG");
    app.add_flag("--json", globals.json, "Print one JSON object per line on standard output");
    app.add_flag("--quiet", globals.quiet, "Print only errors");
    app.add_flag("-v,--verbose", globals.verbose, "Log every event to standard error");
    rowq::cli::add_option_flags(app, {rowq::Option::Scope::connection}, globals.connection);
    add_commands(app, globals);
    check_all_values(app, refuse_as_usage);
    app.parse_complete_callback([&] {
        globals.db_given = app.count("--db") > 0;
        if (app.got_subcommand("step") || app.got_subcommand("job")) return; // they use no database
        // `work` and `relay` do this themselves, to log a mistake in the file as JSON.
        if (!app.got_subcommand("work") && !app.got_subcommand("relay"))
            rowq::cli::complete_from_config(globals);
    });
    try {
        parse_literally(app, {argv + 1, argv + argc});
        return 0;
    } catch (const rowq::Error& error) {
        if (!is_repeatable(app)) throw;
        return failed(1, error.what());
    } catch (const CLI::Success& help) {
        rowq::cli::HelpLayout::apply_to(app);
        return app.exit(help);
    } catch (const CLI::RuntimeError& reported) { // the command has printed the reason
        return reported.get_exit_code();
    } catch (const CLI::ParseError& error) {
        throw rowq::cli::UsageError(redact_urls(rowq::cli::explain_parse_error(app, error)));
    }
}

// Opens /dev/null for any closed standard descriptor. Otherwise a database connection could reuse
// the number and receive our output. The access mode is reversed so that I/O on it still fails.
void occupy_standard_files() {
    for (const int file : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
        // open() returns the lowest free descriptor, which is `file`.
        if (fcntl(file, F_GETFD) < 0) open("/dev/null", file == STDIN_FILENO ? O_WRONLY : O_RDONLY);
    }
}

} // namespace

int main(int argc, char** argv) {
    occupy_standard_files();
    if (const auto status = rowq::cli::act_as_container_init()) return *status;
    // Report a broken pipe or an exceeded file size limit as an error instead of dying.
    for (const int signal : {SIGPIPE, SIGXFSZ}) std::signal(signal, SIG_IGN);
    try {
        return run(argc, argv);
    } catch (const rowq::cli::UsageError& error) {
        return failed(2, error.what());
    } catch (const rowq::Error& error) {
        if (!error.outcome_unknown()) return failed(1, error.what());
        return failed(
            3, fmt::format(
                   "the change may have been committed, so check before you repeat the command: {}",
                   error.what()));
    } catch (const std::exception& error) {
        return failed(1, error.what());
    }
}
