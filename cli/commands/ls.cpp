// rowq ls: lists jobs.
#include "admin_session.hpp"
#include "bulk_run.hpp"
#include "commands/commands.hpp"
#include "dashboard/admin_json.hpp"
#include "job_selection.hpp"
#include "mistakes.hpp"
#include "progress_line.hpp"

#include <rowq/internal/text.hpp>

#include <nlohmann/json.hpp>
#include <unistd.h>

#include <algorithm>
#include <limits>
#include <memory>

namespace rowq::cli {

namespace {

constexpr std::size_t max_preview = 60; // bytes
// A page of JSON holds this much of each payload, which bounds its memory.
constexpr std::size_t max_payload_in_page = 32'768;

struct LsCommand {
    JobSelection jobs;
    std::size_t limit = 20;
    std::string cursor;
    bool payload = false;
};

void print_job_table(const std::vector<JobInfo>& jobs, bool payloads, Timestamp now) {
    const bool workers =
        std::ranges::any_of(jobs, [](const auto& job) { return job.worker.has_value(); });
    const bool kinds = std::ranges::any_of(jobs, [](const auto& job) { return !job.kind.empty(); });
    const bool keys =
        std::ranges::any_of(jobs, [](const auto& job) { return job.partition_key.has_value(); });
    const bool errors =
        std::ranges::any_of(jobs, [](const auto& job) { return job.last_error.has_value(); });
    std::vector<std::vector<std::string>> cells;
    for (const auto& job : jobs) {
        cells.push_back(
            {job.id ? to_string(*job.id) : "?", job.queue, std::string(to_string(job.state)),
             job.attempt ? std::to_string(*job.attempt) : "-",
             job.due_at ? format_relative_time(*job.due_at - now) : "-"});
        if (keys)
            cells.back().insert(
                cells.back().begin() + 2, shortened(job.partition_key.value_or("-"), max_preview));
        if (kinds)
            cells.back().insert(
                cells.back().begin() + 2,
                job.kind.empty() ? "-" : shortened(job.kind, max_preview));
        if (workers) cells.back().push_back(job.worker.value_or("-"));
        if (errors)
            cells.back().push_back(
                shortened(error_summary(job.last_error.value_or("-")), 2 * max_preview));
        if (payloads)
            cells.back().push_back(job.payload.value_or("") + (job.payload_truncated ? "..." : ""));
    }
    std::vector<std::string> head{"ID", "QUEUE", "STATE", "ATTEMPT", "DUE"};
    if (keys) head.insert(head.begin() + 2, "KEY");
    if (kinds) head.insert(head.begin() + 2, "KIND");
    if (workers) head.emplace_back("WORKER");
    if (errors) head.emplace_back("LAST ERROR");
    if (payloads) head.emplace_back("PAYLOAD");
    print_table(head, std::move(cells));
}

JobPage search_jobs(const GlobalOptions& globals, const Admin& admin, JobQuery query) {
    ProgressLine line(globals);
    query.progress = [&](std::int64_t rows) {
        line.show("searched " + std::to_string(rows) + " jobs");
        return true;
    };
    return admin.list(query);
}

// Reads a large payload by itself. Leaves the job out if it has gone since its page was read.
void print_with_whole_payload(const Admin& admin, const JobInfo& job) {
    if (!job.payload_truncated || !job.id) return print_json(dashboard::AdminJson().of(job));
    const auto alone = admin.list(
        {.filter = {.ids = {*job.id}},
         .limit = 1,
         .payload_bytes = std::numeric_limits<std::size_t>::max()});
    for (const auto& whole : alone.jobs) print_json(dashboard::AdminJson().of(whole));
}

void list_pages(
    const GlobalOptions& globals, const LsCommand& command, const Admin& admin, JobQuery query) {
    constexpr std::size_t max_page = 1'000;
    std::vector<JobInfo> jobs;
    Timestamp now;
    for (std::size_t missing = command.limit; missing > 0;) {
        query.limit = std::min(missing, max_page);
        auto page = search_jobs(globals, admin, query);
        now = page.now;
        missing -= page.jobs.size();
        for (auto& job : page.jobs) {
            if (globals.json)
                print_with_whole_payload(admin, job);
            else
                jobs.push_back(std::move(job));
        }
        query.cursor = std::move(page.next_cursor);
        if (query.cursor.empty()) break;
    }
    if (!globals.json) print_job_table(jobs, command.payload, now);
    flush_output();
    if (!query.cursor.empty())
        print_note(globals, "for the next page, repeat the command with --cursor " + query.cursor);
}

void run(const GlobalOptions& globals, const LsCommand& command) {
    const JobSelection& jobs = command.jobs;
    static_cast<void>(resolve_queue(describe(globals), jobs.queue));
    const AdminSession session(globals);
    JobQuery query{.filter = jobs.filter(), .cursor = command.cursor};
    if (command.payload) query.payload_bytes = globals.json ? max_payload_in_page : max_preview;
    if (jobs.state == "dead" && !session.admin.info().has_dead_state)
        throw UsageError("--state dead: the table has no failed_at column or dead status; "
                         "list its dead letter with --queue or --table");
    blame_arguments([&] { list_pages(globals, command, session.admin, query); });
    if (isatty(STDERR_FILENO) == 1) warn_if_unused(globals, session.admin, jobs.filter().queue);
}

} // namespace

void add_ls(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<LsCommand>();
    auto* ls = app.add_subcommand("ls", "List jobs with state, attempt, due time and last error");
    ls->footer(
        "Example:\n  rowq ls --state retrying --limit 50\n  rowq ls --state dead --search timeout");
    command->jobs.add_filters(
        *ls, {"due", "deferred", "scheduled", "retrying", "waiting", "running", "done", "dead",
              "cancelled", "expired", "other"});
    ls->add_option("--limit", command->limit, "Maximum number of jobs. Default: 20")
        ->check(CLI::Range(1, 1'000'000'000));
    ls->add_option("--cursor", command->cursor, "Continue after the page that printed this value");
    ls->add_flag("--payload", command->payload, "Show the beginning of each payload");
    ls->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
