// rowq group: lists, opens, closes, cancels and waits for job groups.
#include "admin_json.hpp"
#include "admin_session.hpp"
#include "bulk_run.hpp"
#include "commands/commands.hpp"
#include "job_selection.hpp"
#include "result_output.hpp"

#include <rowq/text.hpp>
#include <rowq/workflow.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <memory>

namespace rowq::cli {

namespace {

struct GroupArguments {
    std::string name;
    std::string after;
    std::size_t limit = 100;
    std::string wait = "3s";
    std::optional<std::string> timeout;
    bool raw = false;
    JobSelection jobs;
};

void print_group_table(const std::vector<GroupStatus>& groups) {
    std::vector<std::vector<std::string>> cells;
    for (const auto& group : groups)
        cells.push_back(
            {group.name, std::string(group_state(group)), std::to_string(group.pending),
             std::to_string(group.done), std::to_string(group.failed)});
    print_table({"GROUP", "STATE", "PENDING", "DONE", "FAILED"}, std::move(cells));
}

// Each public method is a subcommand.
class GroupCommand {
public:
    GroupCommand(const GlobalOptions& globals, const GroupArguments& arguments)
        : globals_(globals), arguments_(arguments) {}

    void list() const {
        const auto page = session_.admin.groups(arguments_.after, arguments_.limit);
        if (globals_.json) {
            for (const auto& group : page.groups) print_json(AdminJson::of(group));
        } else {
            print_group_table(page.groups);
        }
        flush_output();
        if (page.more)
            print_note(
                globals_, "for the next page, repeat the command with --after " +
                              shell_word(page.groups.back().name));
    }

    void show() const {
        const auto details = session_.admin.show_group(name_);
        if (!details)
            throw std::runtime_error(fmt::format(
                "there is no job group {}, or it has expired; see \"rowq group ls\"",
                shell_word(name_)));
        if (globals_.json) return print_json(AdminJson::of(*details));
        print_group_table({details->group});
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
                "the group may have more jobs; \"rowq group results --json\" lists all members");
    }

    void open() const {
        client_.open_group(name_);
        const auto group = client_.group(name_);
        if (group.closed)
            throw std::runtime_error(fmt::format(
                "job group {} has been closed, and cannot be opened again: choose another name",
                shell_word(name_)));
        report(group);
    }

    void close() const {
        client_.close_group(name_);
        report(client_.group(name_));
    }

    void cancel() const {
        const auto result =
            session_.admin.cancel_group(name_, parse_duration("--timeout", arguments_.wait));
        if (globals_.json) return print_json(AdminJson::of(result));
        if (!globals_.quiet) print_line(fmt::format("{} cancelled", result.cancelled));
        if (result.requested > 0)
            print_note(
                globals_, fmt::format(
                              "{} members are still running or locked; they will not start again",
                              result.requested));
    }

    void remove() const {
        for (const auto& id : arguments_.jobs.distinct_ids())
            session_.admin.remove_from_group(name_, id);
        report(client_.group(name_));
    }

    void wait() const {
        constexpr std::chrono::milliseconds for_ever = std::chrono::years(100);
        const auto& timeout = arguments_.timeout;
        const auto group =
            client_.group(name_, timeout ? parse_duration("--timeout", *timeout) : for_ever);
        report(group);
        flush_output();
        if (!group.succeeded()) throw CLI::RuntimeError(group.complete() ? job_dead : job_pending);
    }

    void results() const {
        const auto format = globals_.json    ? ResultFormat::json
                            : arguments_.raw ? ResultFormat::raw
                                             : ResultFormat::lines;
        const int status = result_output(client_.group_results(name_), format).print();
        if (status != job_done) throw CLI::RuntimeError(status);
    }

private:
    void report(const GroupStatus& group) const {
        if (globals_.json)
            print_json(AdminJson::of(group));
        else if (!globals_.quiet)
            print_group_table({group});
    }

    const GlobalOptions& globals_;
    const GroupArguments& arguments_;
    const std::string& name_ = arguments_.name;
    AdminSession session_{globals_, {arguments_.jobs.dead_letter}};
    WorkflowClient client_{session_.broker, describe(globals_)};
};

} // namespace

void add_job_group(CLI::App& app, const GlobalOptions& globals) {
    const auto arguments = std::make_shared<GroupArguments>();
    auto* group = app.add_subcommand("group", "List, close, cancel or wait for job groups");
    group->require_subcommand(1);
    group->footer("Example:\n  rowq push --group import --lines <files\n  rowq group close import\n"
                  "  rowq group wait import && rowq group results import");
    const auto add = [&](const char* verb, const char* about,
                         void (GroupCommand::*method)() const) {
        auto* parser = group->add_subcommand(verb, about);
        if (method != &GroupCommand::list)
            parser->add_option("name", arguments->name, "The group's name")->required();
        parser->callback([&globals, arguments, method] {
            const GroupCommand command(globals, *arguments);
            blame_arguments([&] { (command.*method)(); });
            flush_output();
        });
        return parser;
    };
    auto* ls = add("ls", "List the groups with their counts", &GroupCommand::list);
    ls->add_option("--limit", arguments->limit, "Maximum number of groups. Default: 100")
        ->check(CLI::Range(1, 1'000));
    ls->add_option("--after", arguments->after, "Continue after the group with this name");
    arguments->jobs.add_dead_letter(
        *add("show", "Print a group's counts, callbacks and some members", &GroupCommand::show));
    add("open", "Create an empty group", &GroupCommand::open);
    add("close", "Let a group complete once its members have ended", &GroupCommand::close);
    add("cancel", "Cancel a group and its unfinished members", &GroupCommand::cancel)
        ->add_option(
            "--timeout", arguments->wait, "How long to wait for running members. Default: 3s");
    add("remove", "Take members out of a group, so that it can succeed without them",
        &GroupCommand::remove)
        ->add_option("ids", arguments->jobs.ids, "The members' ids")
        ->required();
    add("wait", "Wait until a group is complete; exit with 65 if it has failed",
        &GroupCommand::wait)
        ->add_option(
            "--timeout", arguments->timeout, "Exit with 75 after this time. Default: none");
    add("results", "Print the members' results in the order of their pushes",
        &GroupCommand::results)
        ->add_flag("--raw", arguments->raw, "Add no newlines between the values");
}

} // namespace rowq::cli
