// Implements rowq::propose_table(): guesses the roles, and reviews the result as a worker would.
#include "adopt/guess_roles.hpp"
#include "control/registry.hpp"
#include "preflight/config_checks.hpp"
#include "preflight/role_checks.hpp"
#include "sql/recommended_indexes.hpp"

#include <rowq/adopt.hpp>
#include <rowq/config.hpp>

namespace rowq::detail::adopt { namespace {

// Says what workers will do where the table lacks a column.
void explain_missing_roles(const TableSpec& table, std::vector<std::string>& notes) {
    if (!table.keeps_done_jobs())
        notes.emplace_back(
            "GUESS: every row is a job, and is DELETED after it has run. If a column marks finished "
            "jobs, describe it as status or processed_at.");
    if (table.has(Status::running) && !table.writes_running())
        notes.emplace_back(
            "There is no lease column, so a running job is protected by a row lock and keeps the status pending. Rows that other programs have marked as running are left alone.");
    if (!table.has_dead_state())
        notes.push_back(
            std::string(
                "No column can mark a job as dead. To limit attempts, name a dead-letter ") +
            (table.has(Role::queue) ? "queue." : "table with the same columns."));
}

// Loads the proposal as a worker would, and adds what the worker's startup checks would report.
void review(Proposal& proposal, const admin::TableSurvey& survey) {
    const TableSpec table(Access::description(
        parse_config(format_toml(proposal), "the proposed description").tables.at(proposal.table)));
    const auto& dialect = sql::dialect_for(survey.kind());
    explain_missing_roles(table, proposal.notes);
    const SubscriptionOptions options;
    const std::string queue;
    for (const auto& finding : preflight::check_columns(
             {.table = table, .queue = queue, .options = options, .lease = table.lease()}, dialect,
             survey.catalog()))
        proposal.notes.push_back("PROBLEM: " + finding.text() + ".");
    for (const auto& finding : preflight::role_warnings(table, survey.catalog()))
        proposal.notes.push_back("WARNING: " + finding.text() + ".");
    if (!index_advice(dialect, table, survey.catalog()).empty())
        proposal.indexes = required_indexes_ddl(dialect, table);
}

// Adds the claim settings that the table's workers must use.
void add_registration(Proposal& proposal, db::Database& database) {
    control::Schema schema(database, proposal.table);
    const auto registered = control::look_up_registration(schema).registration;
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

}} // namespace rowq::detail::adopt

namespace rowq {

TableProposal propose_table(Broker& broker, const std::string& table) {
    const auto database = detail::database_of(broker).lock();
    const detail::admin::TableSurvey survey(*database, table);
    auto proposal = detail::adopt::guess_roles(survey);
    detail::adopt::add_registration(proposal, *database);
    detail::adopt::review(proposal, survey);
    TableProposal result{
        format_toml(proposal), format_cpp(proposal), {}, proposal.notes, proposal.indexes};
    for (const auto& setting : proposal.settings) {
        if (!setting.guess.empty()) result.guesses[setting.key] = setting.guess;
    }
    return result;
}

} // namespace rowq
