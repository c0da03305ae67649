// rowq ls: lists jobs in claim order.
#include "admin/stats_and_list.hpp"
#include "base/sanitize_text.hpp"
#include "commands/commands.hpp"
#include "job_listing.hpp"

#include <rowq/clock.hpp>
#include <rowq/table.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <memory>

namespace rowq::cli {

namespace {

constexpr std::size_t max_preview = 60; // bytes

struct LsCommand {
    std::string state;
    std::string dead_letter;
    std::optional<std::string> queue;
    std::int64_t limit = 20;
    bool payload = false;
};

void print_rows(
    const std::vector<detail::admin::ListedRow>& rows, const LsCommand& command, bool json,
    Timestamp now) {
    const bool workers =
        std::ranges::any_of(rows, [](const auto& row) { return row.worker.has_value(); });
    const bool errors =
        std::ranges::any_of(rows, [](const auto& row) { return row.last_error.has_value(); });
    std::vector<std::vector<std::string>> cells;
    for (const auto& row : rows) {
        if (json) {
            auto object = summary_json(row);
            if (command.payload && row.payload) object["payload"] = *row.payload;
            print_json(object);
            continue;
        }
        cells.push_back(
            {row.id ? to_string(*row.id) : "?", row.queue, row.state,
             row.attempt ? std::to_string(*row.attempt) : "-",
             row.due ? format_relative_time(*row.due - now) : "-"});
        if (workers) cells.back().push_back(row.worker.value_or("-"));
        if (errors)
            cells.back().push_back(detail::shortened(row.last_error.value_or("-"), max_preview));
        if (command.payload)
            cells.back().push_back(detail::shortened(row.payload.value_or(""), max_preview));
    }
    if (json) return;
    std::vector<std::string> head{"ID", "QUEUE", "STATE", "ATTEMPT", "DUE"};
    if (workers) head.emplace_back("WORKER");
    if (errors) head.emplace_back("LAST ERROR");
    if (command.payload) head.emplace_back("PAYLOAD");
    print_table(head, std::move(cells));
}

void run(const GlobalOptions& globals, const LsCommand& command) {
    const bool moved = !command.dead_letter.empty();
    if (moved && command.state != "dead") throw UsageError("--dead-letter needs --state dead");
    const auto description = describe(globals);
    const auto database = open_database(globals);
    const auto table = table_to_list(*database, detail::Table(description), command.dead_letter);
    if (command.state == "dead" && !moved && !table.has_dead_state())
        throw UsageError("--state dead: the table has no failed_at column or dead status; "
                         "pass the same --dead-letter as to \"rowq work\"");
    detail::admin::Selection selection{command.state, command.dead_letter, command.limit};
    if (moved) selection.scope = detail::sql::JobScope::dead_letter;
    if (command.queue) {
        selection.scope = detail::sql::JobScope::queue;
        selection.queue = resolve_queue(description, command.queue);
    }
    const auto now = database_time(database);
    print_rows(detail::admin::list(*database, table, selection, now), command, globals.json, now);
    flush_output();
}

} // namespace

void add_ls(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<LsCommand>();
    auto* ls = app.add_subcommand(
        "ls", "List jobs with state, attempt, due time and last error, in claim order");
    ls->footer("Example:\n  rowq ls --state delayed --limit 50");
    ls->add_option(
          "--state", command->state, "Only jobs that are due, delayed, running, done or dead")
        ->check(CLI::IsMember({"due", "delayed", "running", "done", "dead"}));
    ls->add_option(
        "--dead-letter", command->dead_letter,
        "With --state dead: the dead-letter queue (a table if there is no queue column)");
    ls->add_option("--queue", command->queue, "Only jobs in this queue. Default: all queues")
        ->excludes("--dead-letter");
    ls->add_option("--limit", command->limit, "Maximum number of jobs. Default: 20")
        ->check(CLI::Range(1, 1'000'000'000));
    ls->add_flag("--payload", command->payload, "Show the beginning of each payload");
    ls->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
