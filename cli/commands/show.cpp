// rowq show: prints one job's state, columns, runs and workflow.
#include "admin_session.hpp"
#include "commands/commands.hpp"
#include "dashboard/admin_json.hpp"
#include "dashboard/job_runs.hpp"
#include "job_selection.hpp"
#include "run_output.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <memory>

namespace rowq::cli {

namespace {

struct ShowCommand {
    std::string id;
};

void show_as_text(const JobDetails& job, const AnyTable& table, Timestamp now) {
    const auto& row = job.job;
    std::size_t width = std::string_view(job.progress ? "progress" : "attempt").size();
    for (const auto& column : job.columns) width = std::max(width, column.first.size());
    print_line("JOB");
    print_field("state", width, to_string(row.state));
    if (!row.queue.empty()) print_field("queue", width, row.queue);
    if (!row.kind.empty()) print_field("kind", width, row.kind);
    if (row.attempt) print_field("attempt", width, std::to_string(*row.attempt));
    if (row.due_at) print_field("due", width, format_relative_time(*row.due_at - now));
    if (job.unique_key) print_field("unique", width, *job.unique_key);
    if (row.worker) print_field("worker", width, *row.worker);
    if (job.progress)
        print_field(
            "progress", width,
            fmt::format("{:.0f}% {}", 100 * job.progress->fraction, job.progress->message));
    for (const auto& problem : job.problems)
        print_field("problem", width, problem.code + ": " + problem.message);

    print_line("\nCOLUMNS");
    for (const auto& [name, value] : job.columns) {
        const bool is_history = !row.errors.empty() && name == table.column(Role::errors);
        if (name == job.wait_mark_column)
            print_field(name, width, "(none until its wait has ended)");
        else
            print_field(name, width, is_history ? "(see below)" : dashboard::value_text(value));
    }
}

void show_without_row(const dashboard::JobRuns& past, std::string_view state) {
    print_line("JOB");
    print_field("state", run_label_width, fmt::format("{}; it has left the table", state));
    if (past.runs.empty()) return;
    const auto full =
        std::ranges::find_if(past.runs, [](const auto& one) { return one.payload.has_value(); });
    print_job_of_run(full != past.runs.end() ? *full : past.runs.front());
}

void show_runs(const dashboard::JobRuns& past) {
    if (!past.runs.empty()) print_line("\nRUNS (newest first)");
    for (const auto& one : past.runs) {
        if (&one != past.runs.data()) print_line("");
        print_line("  " + run_summary(one));
        print_run_output(one);
    }
    if (past.more)
        print_line("\n  For earlier runs, use \"rowq history\" with the id and --limit.");
    if (!past.failures.empty()) print_line(past.runs.empty() ? "\nFAILURES" : "\nOTHER FAILURES");
    for (const auto& failure : past.failures) {
        const auto queue = failure.queue.empty() ? "" : ", in queue " + failure.queue;
        print_field(
            failure.attempt ? fmt::format("attempt {}", *failure.attempt) : "attempt",
            run_label_width,
            fmt::format("{} on {}{}\n{}", failure.time, failure.worker, queue, failure.message));
    }
}

constexpr std::size_t workflow_label_width = 9;

void show_section(
    const char* title, const std::vector<std::pair<std::string, std::string>>& fields) {
    if (!fields.empty()) print_line(fmt::format("\n{}", title));
    for (const auto& [label, text] : fields) print_field(label, workflow_label_width, text);
}

std::string node_text(const WorkflowNode& node) {
    auto text = fmt::format(
        "{} {}{}: {}", to_string(node.type), node.name,
        node.kind.empty() ? "" : " (" + node.kind + ")", node.state);
    if (const auto& group = node.job_group)
        text += fmt::format(
            ", with {} pending, {} done and {} failed", group->pending, group->done, group->failed);
    return on_one_line(text);
}

// What the other end of an edge is to the first node.
const char* role_of_neighbour(const WorkflowGraph::Edge& edge) {
    using enum WorkflowGraph::Relation;
    if (edge.relation == member) return "member of";
    if (edge.relation == after) return edge.to == 0 ? "after" : "dependent";
    return edge.to == 0 ? "awaits" : "child of";
}

void show_workflow(const JobWorkflow& workflow, Timestamp now) {
    const auto until = [&](std::optional<Timestamp> deadline) {
        return deadline ? ", ends " + format_relative_time(*deadline - now) : "";
    };
    std::vector<std::pair<std::string, std::string>> result, waits, steps, related;
    if (const auto& kept = workflow.result) {
        result.emplace_back("state", to_string(kept->state));
        if (kept->ended_at)
            result.emplace_back("ended", format_relative_time(*kept->ended_at - now));
        if (!kept->error.empty()) result.emplace_back("error", kept->error);
        if (kept->value)
            result.emplace_back(
                "value",
                dashboard::value_text(*kept->value) + (workflow.result_truncated ? "..." : ""));
    }
    for (const auto& wait : workflow.waits)
        waits.emplace_back(
            wait.ended ? "ended" : "waits for", node_text(wait.target) + until(wait.deadline));
    if (workflow.more_steps) steps.emplace_back("...", "earlier steps are left out");
    for (const auto& step : workflow.steps) {
        constexpr std::size_t max_preview_bytes = 200;
        auto text = fmt::format("{}: {}", on_one_line(step.name), step.state);
        if (step.failed_attempts > 0)
            text += fmt::format(", failed attempts: {}", step.failed_attempts);
        if (step.state == "pending") text += until(step.deadline);
        if (step.value)
            text += "\n" + shortened(dashboard::value_text(*step.value), max_preview_bytes);
        steps.emplace_back(step.type, text);
    }
    const auto& graph = workflow.graph;
    for (const auto& edge : graph.edges) {
        if (edge.from == 0 || edge.to == 0)
            related.emplace_back(
                role_of_neighbour(edge), node_text(graph.nodes.at(edge.from + edge.to)));
    }
    if (graph.truncated) related.emplace_back("...", "there may be more");
    show_section("RESULT", result);
    show_section("WAITS", waits);
    show_section("STEPS", steps);
    show_section("RELATED", related);
}

void run(const GlobalOptions& globals, const ShowCommand& command) {
    const AnyTable table(describe(globals));
    const AdminSession session(globals);
    const auto job = session.admin.show(command.id);
    const auto workflow = session.admin.workflow(command.id);
    const auto past = dashboard::read_job_runs(session.admin, command.id, job);
    const auto result = workflow ? workflow->result : std::nullopt;
    if (!job && !result && past.runs.empty())
        throw std::runtime_error(fmt::format(
            "there is no job with this id in {}{}; {}", table.name(),
            table.where().empty() ? "" : " that meets the table's where",
            past.error.empty() ? history_extent(session.admin, {}, past.oldest)
                               : "the history of finished jobs cannot be read: " + past.error));
    const auto final_state = result ? to_string(result->state) : past.final_state();
    if (globals.json) {
        const dashboard::AdminJson convert;
        auto object = job ? convert.of(*job)
                          : nlohmann::json{
                                {"id", convert.id(result ? result->id : past.runs.front().job)},
                                {"state", final_state}};
        for (const auto& one : past.runs) object["runs"].push_back(convert.of(one));
        if (past.more) object["more_runs"] = true;
        if (workflow) object["workflow"] = convert.of(*workflow);
        print_json(object);
    } else {
        const auto now = session.admin.info().now;
        if (job)
            show_as_text(*job, table, now);
        else
            show_without_row(past, final_state);
        show_runs(past);
        if (workflow) show_workflow(*workflow, now);
    }
    flush_output();
}

} // namespace

void add_show(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<ShowCommand>();
    auto* show =
        app.add_subcommand("show", "Print a job's state, columns, runs, logs, result and steps");
    show->footer("Example:\n  rowq show 17");
    show->add_option("id", command->id, "The job's id")->required();
    show->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
