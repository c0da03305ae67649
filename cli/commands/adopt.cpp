// rowq adopt: proposes a description for an existing table.
#include "adopt/guess_roles.hpp"
#include "commands/commands.hpp"
#include "config.hpp"
#include "control/registry.hpp"
#include "preflight/config_checks.hpp"
#include "preflight/role_checks.hpp"
#include "sql/recommended_indexes.hpp"

#include <memory>

namespace rowq::cli {

namespace {

struct AdoptCommand {
    std::string table;
    bool cpp = false;
};

// Says what workers will do where the table lacks a column.
void explain_missing_roles(const detail::TableSpec& table, std::vector<std::string>& notes) {
    if (!table.keeps_done_jobs())
        notes.emplace_back(
            "GUESS: every row is a job, and is DELETED after it has run. If a column marks finished "
            "jobs, describe it as status or processed_at.");
    if (table.has(detail::Status::running) && !table.writes_running())
        notes.emplace_back(
            "There is no lease column, so a running job is protected by a row lock and keeps the status pending. Rows that other programs have marked as running are left alone.");
    if (!table.has_dead_state())
        notes.push_back(
            std::string(
                "No column can mark a job as dead. To limit attempts, name a dead-letter ") +
            (table.has(detail::Role::queue) ? "queue." : "table with the same columns."));
}

// Loads the proposal as a worker would, and adds what the worker's startup checks would report.
void review(Proposal& proposal, const detail::admin::TableSurvey& survey) {
    const detail::TableSpec table(
        parse_config(format_toml(proposal), "the proposed description").tables.at(proposal.table));
    const auto& dialect = detail::sql::dialect_for(survey.kind());
    explain_missing_roles(table, proposal.notes);
    const detail::SubscriptionOptions options;
    const std::string queue;
    for (const auto& finding : detail::preflight::check_columns(
             {.table = table, .queue = queue, .options = options, .lease = table.lease()}, dialect,
             survey.catalog()))
        proposal.notes.push_back("PROBLEM: " + finding.text() + ".");
    for (const auto& finding : detail::preflight::role_warnings(table, survey.catalog()))
        proposal.notes.push_back("WARNING: " + finding.text() + ".");
    if (!index_advice(dialect, table, survey.catalog()).empty())
        proposal.indexes = required_indexes_ddl(dialect, table);
}

// Adds the claim settings that the table's workers must use.
void add_registration(Proposal& proposal, detail::db::Database& database) {
    detail::control::Schema schema(database, proposal.table);
    const auto registered = detail::control::look_up_registration(schema).registration;
    if (!registered) return;
    if (registered->claim != "lease")
        std::erase_if(proposal.settings, [](const Setting& setting) {
            return setting.key == "locked_at" || setting.key == "locked_until";
        });
    const char* const comment = "As registered for this table.";
    if (!registered->lock_key.empty())
        proposal.settings.push_back({"lock_key", registered->lock_key, comment});
    if (!registered->order) return;
    std::erase_if(proposal.settings, [&](const Setting& setting) {
        return (setting.key == "partition_key" && groups_by_queue(*registered->order)) ||
               setting.key == "null_queue";
    });
    proposal.settings.push_back({"order", to_string(*registered->order), comment});
}

void run(const GlobalOptions& globals, const AdoptCommand& command) {
    const auto database = open_database(globals);
    const detail::admin::TableSurvey survey(*database, command.table);
    auto proposal = guess_roles(survey);
    add_registration(proposal, *database);
    review(proposal, survey);
    if (globals.json) {
        auto guesses = nlohmann::json::object();
        for (const auto& setting : proposal.settings) {
            if (!setting.guess.empty()) guesses[setting.key] = setting.guess;
        }
        print_json(
            {{"table", proposal.table},
             {"toml", format_toml(proposal)},
             {"cpp", format_cpp(proposal)},
             {"guesses", guesses},
             {"notes", proposal.notes},
             {"indexes", proposal.indexes}});
    } else {
        print_line(command.cpp ? format_cpp(proposal) : format_toml(proposal));
    }
    flush_output();
}

} // namespace

void add_adopt(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<AdoptCommand>();
    auto* adopt = app.add_subcommand(
        "adopt",
        "Print a description of an existing table and the index it needs; changes nothing");
    adopt->footer("Example:\n  rowq adopt task_queue > rowq.toml\n"
                  "  rowq --config rowq.toml --table task_queue stats");
    adopt->add_option("TABLE", command->table, "The table, or schema.table")->required();
    adopt->add_flag("--cpp", command->cpp, "Print the description in C++ instead of TOML");
    adopt->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
