// rowq init: creates and registers the standard table, or prints the SQL that does.
#include "admin/init.hpp"

#include "commands/setup_options.hpp"
#include "sql/create_table.hpp"

#include <rowq/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <memory>

namespace rowq::cli {

namespace {

struct InitCommand {
    ClaimOptions claim;
    DdlOptions ddl;
    bool trigger = false;
    bool keep_done = false;
    bool partition_key = false;
    bool distributed = false;
    bool unique_keys = false;
};

detail::sql::InitOptions init_options(const GlobalOptions& globals, const InitCommand& command) {
    auto options = command.claim.for_table(globals.table);
    options.notify_trigger = command.trigger;
    options.keep_done = command.keep_done;
    options.partition_key = command.partition_key;
    options.unique_keys = command.unique_keys;
    options.bucket = options.distributed = command.distributed;
    if (command.distributed && options.strategy != ClaimStrategy::lease)
        throw UsageError("--distributed needs the lease strategy: leave --claim and --key out");
    return options;
}

void run(const GlobalOptions& globals, const InitCommand& command) {
    if (!globals.config.empty())
        throw UsageError("init creates the standard table and takes no --config");
    const auto options = init_options(globals, command);
    const auto database = command.ddl.open(globals);
    const auto& dialect = detail::sql::dialect_for(database->kind());
    if (command.trigger && !dialect.notify())
        throw UsageError(fmt::format(
            "--trigger: {} has nothing like PostgreSQL's NOTIFY; leave --trigger out, and workers find new jobs by polling",
            dialect.name()));
    if (command.distributed && database->kind() != detail::db::Kind::postgres)
        throw UsageError(fmt::format(
            "--distributed needs PostgreSQL with Citus, not {}: leave it out", dialect.name()));
    if (command.ddl.print) {
        print_ddl(globals, detail::admin::init_sql(*database, options));
    } else {
        const bool is_new = detail::admin::init(*database, options, command.ddl.lock_timeout);
        const auto result =
            detail::admin::finish_init(*database, options, is_new, command.ddl.lock_timeout);
        if (!result.warning.empty())
            print_error(fmt::format("rowq: warning: {}\n", on_one_line(result.warning)));
        if (globals.json)
            print_json({{"table", options.table}, {"database", database_name(globals)}});
        else if (!globals.quiet)
            print_line(fmt::format("{} is ready in {}", options.table, database_name(globals)));
    }
    flush_output();
}

} // namespace

void add_init(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<InitCommand>();
    auto* init =
        app.add_subcommand("init", "Create and register the standard table; safe to repeat");
    init->footer(
        "Example:\n  rowq init --db postgresql://localhost/app\n  rowq init --claim row-lock --print");
    command->claim.add_to(*init, "Claim strategy. Default: lease");
    init->add_flag(
        "--trigger", command->trigger,
        "PostgreSQL: add a trigger that wakes workers when any program inserts a job");
    init->add_flag(
        "--keep-done", command->keep_done, "Keep finished jobs until rowq purge deletes them");
    init->add_flag(
        "--partition-key", command->partition_key,
        "Add an indexed partition_key column, which names each job's tenant");
    init->add_flag(
            "--distributed", command->distributed,
            "Citus: spread each queue over the data nodes by a bucket column")
        ->excludes("--order", "--trigger");
    init->add_flag(
            "--unique-keys", command->unique_keys,
            "Add the columns and the index for unique jobs, also to an existing table")
        ->excludes("--distributed");
    command->ddl.add_to(*init);
    init->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
