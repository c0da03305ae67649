// rowq ls: lists jobs in claim order.
#include "admin/stats_and_list.hpp"
#include "base/sanitize_text.hpp"
#include "base/value_conversions.hpp"
#include "commands/commands.hpp"

#include <rowq/clock.hpp>
#include <rowq/table.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <memory>

namespace rowq::cli {

namespace {

constexpr std::size_t max_preview = 60; // bytes

struct LsCommand {
    std::string state;
    std::string dead_letter;
    std::int64_t limit = 20;
    bool payload = false;
};

void print_rows(
    const std::vector<detail::admin::ListedRow>& rows, const LsCommand& command, bool json,
    Timestamp now) {
    std::vector<std::vector<std::string>> cells;
    for (const auto& row : rows) {
        if (json) {
            nlohmann::json object{{"id", nullptr}, {"queue", row.queue}, {"state", row.state}};
            if (row.id) std::visit([&](const auto& id) { object["id"] = id; }, *row.id);
            if (row.attempt) object["attempt"] = *row.attempt;
            if (row.due) object["due"] = detail::format_timestamp(*row.due) + "Z";
            if (command.payload && row.payload) object["payload"] = *row.payload;
            print_json(object);
            continue;
        }
        cells.push_back(
            {row.id ? to_string(*row.id) : "?", row.queue, row.state,
             row.attempt ? std::to_string(*row.attempt) : "-",
             row.due ? format_relative_time(*row.due - now) : "-"});
        if (command.payload)
            cells.back().push_back(detail::shortened(row.payload.value_or(""), max_preview));
    }
    if (json) return;
    std::vector<std::string> head{"ID", "QUEUE", "STATE", "ATTEMPT", "DUE"};
    if (command.payload) head.emplace_back("PAYLOAD");
    print_table(head, std::move(cells));
}

void run(const GlobalOptions& globals, const LsCommand& command) {
    if ((command.state == "dead") == command.dead_letter.empty())
        throw UsageError(
            "--state dead and --dead-letter must be used together; pass the same --dead-letter as to \"rowq work\"");
    auto description = describe(globals);
    if (!command.dead_letter.empty() && !detail::Table(description).has(detail::Role::queue))
        detail::set_table(description, command.dead_letter);
    const detail::Table table(description);
    const auto database = open_database(globals);
    const auto now = database_time(database);
    const detail::admin::Selection selection{command.state, command.dead_letter, command.limit};
    print_rows(detail::admin::list(*database, table, selection, now), command, globals.json, now);
    flush_output();
}

} // namespace

void add_ls(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<LsCommand>();
    auto* ls =
        app.add_subcommand("ls", "List jobs with state, attempt and due time, in claim order");
    ls->footer("Example:\n  rowq ls --state delayed --limit 50");
    ls->add_option(
          "--state", command->state, "Only jobs that are due, delayed, running, done or dead")
        ->check(CLI::IsMember({"due", "delayed", "running", "done", "dead"}));
    ls->add_option(
        "--dead-letter", command->dead_letter,
        "With --state dead: the dead-letter queue (a table if there is no queue column)");
    ls->add_option("--limit", command->limit, "Maximum number of jobs. Default: 20")
        ->check(CLI::Range(1, 1'000'000'000));
    ls->add_flag("--payload", command->payload, "Show the beginning of each payload");
    ls->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
