// rowq init: creates the recommended table or prints its DDL.
#include "admin/init.hpp"

#include "admin/stats_and_list.hpp"
#include "commands/commands.hpp"
#include "sql/create_table.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <memory>
#include <string_view>

namespace rowq::cli {

namespace {

struct InitCommand {
    std::string strategy = "lease";
    std::string key;
    bool trigger = false;
    bool keep_done = false;
    bool print = false;
};

detail::sql::InitOptions init_options(const GlobalOptions& globals, const InitCommand& command) {
    detail::sql::InitOptions options;
    options.table = globals.table;
    if (command.strategy == "row-lock") options.strategy = detail::ClaimStrategy::row_lock;
    if (command.strategy == "advisory") options.strategy = detail::ClaimStrategy::advisory;
    if (!command.key.empty() && options.strategy != detail::ClaimStrategy::advisory)
        throw UsageError("--key: only the advisory strategy has a lock key; add --claim advisory");
    options.lock_key = command.key.empty() ? "{id}" : command.key;
    options.notify_trigger = command.trigger;
    options.keep_done = command.keep_done;
    return options;
}

// Verifies the columns, because IF NOT EXISTS also accepts an existing table with another schema.
void check_created(detail::db::Database& database, const detail::sql::InitOptions& options) {
    const detail::Table table(detail::sql::init_description(options));
    const auto catalog = detail::admin::read_columns(database, table);
    const auto has = [&](std::string_view name) { return catalog.find(name) != nullptr; };
    const auto omitted = detail::sql::with_existing_columns(options, catalog).omitted_roles;
    std::string difference;
    for (const auto& column : table.columns()) {
        if (!has(column.name) && std::ranges::count(omitted, column.role) == 0)
            difference = fmt::format("it has no column {}", column.name);
    }
    if (options.strategy != detail::ClaimStrategy::lease && has("locked_until"))
        difference = "it has a locked_until column, which selects the lease strategy";
    for (const auto& part : table.lock_key()) {
        if (part.is_column && !has(part.text))
            throw Error(
                ErrorCode::schema,
                fmt::format(
                    "--key: {} has no column {}; the table was created or already existed, so "
                    "give workers a key that uses its columns",
                    options.table, part.text));
    }
    if (!difference.empty())
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "{} already exists with a different schema: {}; name another with --table, or describe "
                "it with --config",
                options.table, difference));
}

void run(const GlobalOptions& globals, const InitCommand& command) {
    if (!globals.config.empty())
        throw UsageError("init creates the recommended table and takes no --config");
    const auto options = init_options(globals, command);
    const auto database = detail::db::open_database(globals.db, {});
    const auto& dialect = detail::sql::dialect_for(database->kind());
    if (command.trigger && !dialect.notify())
        throw UsageError(fmt::format(
            "--trigger: {} has nothing like PostgreSQL's NOTIFY; leave --trigger out, and workers find new jobs by polling",
            dialect.name()));
    if (command.print) {
        for (const auto& statement : dialect.init_ddl(options))
            globals.json ? print_json({{"ddl", statement}}) : print_line(statement + ";");
    } else {
        detail::admin::init(*database, options);
        check_created(*database, options);
        if (globals.json)
            print_json({{"table", options.table}, {"database", database->name()}});
        else if (!globals.quiet)
            print_line(fmt::format("{} is ready in {}", options.table, database->name()));
    }
    flush_output();
}

} // namespace

void add_init(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<InitCommand>();
    auto* init = app.add_subcommand(
        "init", "Create the recommended table and its claim index; safe to repeat");
    init->footer(
        "Example:\n  rowq init --db postgresql://localhost/app\n  rowq init --claim row-lock --print");
    init->add_option(
            "--claim", command->strategy, "Claim strategy: lease (default), row-lock or advisory")
        ->check(CLI::IsMember({"lease", "row-lock", "advisory"}));
    init->add_option(
        "--key", command->key,
        "Advisory lock key, e.g. \"account-{queue}\"; pass the same key to rowq work");
    init->add_flag(
        "--trigger", command->trigger,
        "PostgreSQL: add a trigger that wakes workers when any program inserts a job");
    init->add_flag(
        "--keep-done", command->keep_done, "Keep finished jobs until rowq purge deletes them");
    init->add_flag("--print", command->print, "Print the DDL without connecting to the database");
    init->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
