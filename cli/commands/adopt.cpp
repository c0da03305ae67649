// rowq adopt: proposes a description for an existing table.
#include "adopt/guess_roles.hpp"
#include "commands/commands.hpp"
#include "config.hpp"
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
void explain_missing_roles(const detail::Table& table, std::vector<std::string>& notes) {
    if (!table.keeps_done_jobs())
        notes.emplace_back(
            "A finished job's row is DELETED, because no status or processed_at column was found.");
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
    const detail::Table table(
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
        proposal.indexes = {claim_index_ddl(dialect, table)};
}

void run(const GlobalOptions& globals, const AdoptCommand& command) {
    const auto database = open_database(globals);
    const detail::admin::TableSurvey survey(*database, command.table);
    auto proposal = guess_roles(survey);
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
