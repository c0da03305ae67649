// rowq show: prints one job's state, columns and failure history.
#include "admin_json.hpp"
#include "admin_session.hpp"
#include "commands/commands.hpp"
#include "job_selection.hpp"

#include <rowq/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <memory>

namespace rowq::cli {

namespace {

struct ShowCommand {
    std::string id;
    JobSelection jobs;
};

// Indents every line of `text`, so that stored text cannot pass for a field of its own.
void show_field(const std::string& label, std::size_t width, std::string_view text) {
    auto lines = fmt::format("  {:<{}}  ", on_one_line(label), width);
    for (const char c : text) {
        lines += c;
        if (c == '\n') lines.append(width + 4, ' ');
    }
    print_line(printable(lines));
}

void show_as_text(const JobDetails& job, const AnyTable& table, Timestamp now) {
    const auto& row = job.job;
    std::size_t width = std::string_view("attempt").size();
    for (const auto& column : job.columns) width = std::max(width, column.first.size());
    print_line("JOB");
    show_field("state", width, to_string(row.state));
    if (!row.queue.empty()) show_field("queue", width, row.queue);
    if (!row.kind.empty()) show_field("kind", width, row.kind);
    if (row.attempt) show_field("attempt", width, std::to_string(*row.attempt));
    if (row.due_at) show_field("due", width, format_relative_time(*row.due_at - now));
    if (job.unique_key) show_field("unique", width, *job.unique_key);
    if (row.worker) show_field("worker", width, *row.worker);
    for (const auto& problem : job.problems)
        show_field("problem", width, problem.code + ": " + problem.message);

    print_line("\nCOLUMNS");
    for (const auto& [name, value] : job.columns) {
        const bool is_history = !row.errors.empty() && name == table.column(Role::errors);
        show_field(name, width, is_history ? "(see below)" : value_text(value));
    }
    if (!row.errors.empty()) print_line("\nFAILURES");
    for (const auto& failure : row.errors) {
        const auto queue = failure.queue.empty() ? "" : ", in queue " + failure.queue;
        show_field(
            failure.attempt ? fmt::format("attempt {}", *failure.attempt) : "attempt", width,
            fmt::format("{} on {}{}\n{}", failure.time, failure.worker, queue, failure.message));
    }
}

void run(const GlobalOptions& globals, const ShowCommand& command) {
    const AnyTable table(describe(globals));
    const AdminSession session(globals, {command.jobs.dead_letter});
    const auto job = session.admin.show(command.id);
    if (!job)
        throw std::runtime_error(fmt::format(
            "there is no job with this id in {}{}{}", table.name(),
            table.where().empty() ? "" : " that meets the table's where",
            table.keeps_done_jobs() ? "" : "; the table does not keep finished jobs"));
    if (globals.json)
        print_json(AdminJson().of(*job));
    else
        show_as_text(*job, table, session.admin.info().now);
    flush_output();
}

} // namespace

void add_show(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<ShowCommand>();
    auto* show = app.add_subcommand("show", "Print a job's state, columns and failure history");
    show->footer("Example:\n  rowq show 17");
    show->add_option("id", command->id, "The job's id")->required();
    command->jobs.add_dead_letter(*show);
    show->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
