// rowq job-group: lists, opens, closes, cancels and waits for job groups.
#include "admin_session.hpp"
#include "bulk_run.hpp"
#include "commands/commands.hpp"
#include "dashboard/admin_json.hpp"
#include "job_selection.hpp"
#include "result_output.hpp"

#include <rowq/internal/text.hpp>
#include <rowq/workflow.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <memory>

namespace rowq::cli {

namespace {

struct JobGroupArguments {
    std::string name;
    std::string after;
    std::size_t limit = 100;
    std::string wait = "3s";
    std::optional<std::string> timeout;
    bool raw = false;
    JobSelection jobs;
};

void print_group_table(const std::vector<JobGroupStatus>& groups) {
    std::vector<std::vector<std::string>> cells;
    for (const auto& group : groups)
        cells.push_back(
            {group.name, std::string(job_group_state(group)), std::to_string(group.pending),
             std::to_string(group.done), std::to_string(group.failed)});
    print_table({"GROUP", "STATE", "PENDING", "DONE", "FAILED"}, std::move(cells));
}

// Each public method is a subcommand.
class JobGroupCommand {
public:
    JobGroupCommand(const GlobalOptions& globals, const JobGroupArguments& arguments)
        : globals_(globals), arguments_(arguments) {}

    void list() const {
        const auto page = session_.admin.job_groups(arguments_.after, arguments_.limit);
        if (globals_.json) {
            for (const auto& group : page.job_groups) print_json(dashboard::AdminJson::of(group));
        } else {
            print_group_table(page.job_groups);
        }
        flush_output();
        if (page.more)
            print_note(
                globals_, "for the next page, repeat the command with --after " +
                              shell_word(page.job_groups.back().name));
    }

    void show() const {
        const auto details = session_.admin.show_job_group(name_);
        if (!details)
            throw std::runtime_error(fmt::format(
                "there is no job group {}, or it has expired; see \"rowq job-group ls\"",
                shell_word(name_)));
        if (globals_.json) return print_json(dashboard::AdminJson::of(*details));
        print_group_table({details->job_group});
        std::vector<std::vector<std::string>> cells;
        for (const auto& edge : details->graph.edges) {
            if (edge.from != 0 && edge.to != 0) continue;
            const auto& job = details->graph.nodes.at(edge.from + edge.to);
            const bool is_callback = edge.relation == WorkflowGraph::Relation::after;
            cells.push_back(
                {job.name,
                 edge.to == 0  ? "member"
                 : is_callback ? "callback"
                               : "awaits it",
                 job.kind.empty() ? "-" : job.kind, job.state});
        }
        if (cells.empty()) return;
        print_line("");
        print_table({"JOB", "ROLE", "KIND", "STATE"}, std::move(cells));
        flush_output();
        if (details->graph.truncated)
            print_note(
                globals_,
                "the group may have more jobs; \"rowq job-group results --json\" lists all members");
    }

    void open() const {
        client_.open_job_group(name_);
        const auto group = client_.job_group(name_);
        if (group.closed)
            throw std::runtime_error(fmt::format(
                "job group {} has been closed, and cannot be opened again: choose another name",
                shell_word(name_)));
        report(group);
    }

    void close() const {
        client_.close_job_group(name_);
        report(client_.job_group(name_));
    }

    void cancel() const {
        const auto result =
            session_.admin.cancel_job_group(name_, parse_duration("--timeout", arguments_.wait));
        if (globals_.json) return print_json(dashboard::AdminJson::of(result));
        if (!globals_.quiet) print_line(fmt::format("{} cancelled", result.cancelled));
        if (result.requested > 0)
            print_note(
                globals_, fmt::format(
                              "{} members are still running or locked; they will not start again",
                              result.requested));
    }

    void remove() const {
        for (const auto& id : arguments_.jobs.distinct_ids())
            session_.admin.remove_from_job_group(name_, id);
        report(client_.job_group(name_));
    }

    void wait() const {
        constexpr std::chrono::milliseconds for_ever = std::chrono::years(100);
        const auto& timeout = arguments_.timeout;
        const auto group =
            client_.job_group(name_, timeout ? parse_duration("--timeout", *timeout) : for_ever);
        report(group);
        flush_output();
        if (!group.succeeded()) throw CLI::RuntimeError(group.complete() ? job_dead : job_pending);
    }

    void results() const {
        const auto format = globals_.json    ? ResultFormat::json
                            : arguments_.raw ? ResultFormat::raw
                                             : ResultFormat::lines;
        const int status = result_output(client_.job_group_results(name_), format).print();
        if (status != job_done) throw CLI::RuntimeError(status);
    }

private:
    void report(const JobGroupStatus& group) const {
        if (globals_.json)
            print_json(dashboard::AdminJson::of(group));
        else if (!globals_.quiet)
            print_group_table({group});
    }

    const GlobalOptions& globals_;
    const JobGroupArguments& arguments_;
    const std::string& name_ = arguments_.name;
    AdminSession session_{globals_};
    WorkflowClient client_{session_.broker, describe(globals_)};
};

} // namespace

void add_job_group(CLI::App& app, const GlobalOptions& globals) {
    const auto arguments = std::make_shared<JobGroupArguments>();
    auto* group = app.add_subcommand("job-group", "List, close, cancel or wait for job groups");
    group->require_subcommand(1);
    group->footer(
        "Example:\n  rowq push --job-group import --lines <files\n  rowq job-group close import\n"
        "  rowq job-group wait import && rowq job-group results import");
    const auto add = [&](const char* verb, const char* about,
                         void (JobGroupCommand::*method)() const) {
        auto* parser = group->add_subcommand(verb, about);
        if (method != &JobGroupCommand::list)
            parser->add_option("name", arguments->name, "The group's name")->required();
        parser->callback([&globals, arguments, method] {
            const JobGroupCommand command(globals, *arguments);
            blame_arguments([&] { (command.*method)(); });
            flush_output();
        });
        return parser;
    };
    auto* ls = add("ls", "List the groups with their counts", &JobGroupCommand::list);
    ls->add_option("--limit", arguments->limit, "Maximum number of groups. Default: 100")
        ->check(CLI::Range(1, 1'000));
    ls->add_option("--after", arguments->after, "Continue after the group with this name");
    add("show", "Print a group's counts, callbacks and some members", &JobGroupCommand::show);
    add("open", "Create an empty group", &JobGroupCommand::open);
    add("close", "Let a group complete once its members have ended", &JobGroupCommand::close);
    add("cancel", "Cancel a group and its unfinished members", &JobGroupCommand::cancel)
        ->add_option(
            "--timeout", arguments->wait, "How long to wait for running members. Default: 3s");
    add("remove", "Take members out of a group, so that it can succeed without them",
        &JobGroupCommand::remove)
        ->add_option("ids", arguments->jobs.ids, "The members' ids")
        ->required();
    add("wait", "Wait until a group is complete; exit with 65 if it has failed",
        &JobGroupCommand::wait)
        ->add_option(
            "--timeout", arguments->timeout, "Exit with 75 after this time. Default: none");
    add("results", "Print the members' results in the order of their pushes",
        &JobGroupCommand::results)
        ->add_flag("--raw", arguments->raw, "Add no newlines between the values");
}

} // namespace rowq::cli
