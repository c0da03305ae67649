// rowq migrate: creates or upgrades the control tables, or prints their DDL.
#include "commands/setup_options.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace rowq::cli {

namespace {

void report_migration(
    const GlobalOptions& globals, const std::string& database, const MigrateResult& result) {
    if (globals.json)
        return print_json(
            {{"database", database},
             {"version", result.version},
             {"known_version", result.known_version},
             {"applied", result.applied}});
    if (globals.quiet) return;
    auto line = fmt::format(
        "the control tables in {} are {} at version {}", database,
        result.applied.empty() ? "already" : "now", result.version);
    if (result.version > result.known_version)
        line += fmt::format(
            ", which is newer than this rowq's version {}; it ignores the additions",
            result.known_version);
    print_line(line);
}

void run_migrate(const GlobalOptions& globals, const DdlOptions& options) {
    auto broker = options.open(globals);
    const MigrateOptions migration{globals.table, options.lock_timeout, options.allow_replication};
    if (options.print)
        print_ddl(globals, migration_sql(broker, migration));
    else
        report_migration(globals, database_name(globals), migrate(broker, migration));
    flush_output();
}

} // namespace

void add_migrate(CLI::App& app, const GlobalOptions& globals) {
    const auto options = std::make_shared<DdlOptions>();
    auto* command = app.add_subcommand(
        "migrate", "Create or upgrade rowq's control tables; safe to repeat while workers run");
    command->footer(
        "The control tables are created in the schema of --table. Job tables are never changed.\n"
        "Example:\n  rowq migrate --lock-timeout 2s\n  rowq migrate --table billing.jobs --print");
    options->add_to(*command);
    command->callback([&globals, options] { run_migrate(globals, *options); });
}

} // namespace rowq::cli
