// rowq schedule: manages the schedules that enqueue jobs at recurring times.
#include "admin_session.hpp"
#include "assignment.hpp"
#include "commands/commands.hpp"
#include "dashboard/admin_json.hpp"
#include "job_selection.hpp"
#include "payload_input.hpp"

#include <rowq/internal/checks.hpp>
#include <rowq/internal/text.hpp>
#include <rowq/schedule.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <memory>

namespace rowq::cli {

namespace {

// The arguments of all subcommands.
struct ScheduleCommand {
    Schedule schedule;
    std::optional<std::string> queue;
    std::vector<std::string> headers;
    std::vector<std::string> columns;
    std::size_t count = 5;
};

std::map<std::string, std::string> schedule_assignments(
    const char* option, const std::vector<std::string>& texts) {
    std::map<std::string, std::string> values;
    for (const auto& text : texts) {
        const auto [name, value] = split_assignment(option, text);
        if (!values.emplace(name, value).second)
            throw UsageError(fmt::format("{}: \"{}\" is given twice", option, name));
    }
    return values;
}

// A mistake in --cron, --time-zone or --every is a usage error, which needs no database to find.
std::vector<RunTime> preview_runs(const Schedule& schedule, Timestamp now, std::size_t count) try {
    if (schedule.cron.empty() && !schedule.every) throw UsageError("pass --cron or --every");
    return next_runs(schedule, now, count);
} catch (const Error& error) {
    throw UsageError(error.what());
}

// "2026-11-30 15:04:05 +01:00"
std::string local_time_text(const RunTime& run) {
    const auto minutes = std::chrono::floor<std::chrono::minutes>(run.utc_offset).count();
    auto text = format_timestamp(run.time + run.utc_offset);
    text.resize(text.size() - (text.ends_with(".000000") ? 7 : 3));
    return fmt::format(
        "{} {}{:02}:{:02}", text, minutes < 0 ? '-' : '+', std::abs(minutes) / 60,
        std::abs(minutes) % 60);
}

std::string timing_text(const Schedule& schedule) {
    if (!schedule.every)
        return schedule.cron + (schedule.time_zone == "UTC" ? "" : " " + schedule.time_zone);
    const auto ms = std::chrono::ceil<std::chrono::milliseconds>(*schedule.every).count();
    for (const auto& [unit, length] : {std::pair("h", 3'600'000), {"m", 60'000}, {"s", 1'000}}) {
        if (ms % length == 0) return fmt::format("every {}{}", ms / length, unit);
    }
    return fmt::format("every {}ms", ms);
}

void report_schedule(
    const GlobalOptions& globals, const nlohmann::json& object, const std::string& text) {
    if (globals.json)
        print_json(object);
    else if (!globals.quiet)
        print_line(printable(on_one_line(text)));
    flush_output();
}

[[noreturn]] void reject_unknown_schedule(const std::string& name) {
    throw std::runtime_error(fmt::format(
        "there is no schedule \"{}\"; \"rowq schedule ls\" lists them", printable(name)));
}

void run_schedule_add(const GlobalOptions& globals, const ScheduleCommand& command) {
    auto schedule = command.schedule;
    static_cast<void>(preview_runs(schedule, {}, 0));
    schedule.headers = schedule_assignments("--header", command.headers);
    schedule.columns = schedule_assignments("--column", command.columns);
    schedule.queue = resolve_queue(describe(globals), command.queue);
    if (schedule.payload == "-") schedule.payload = read_payload();
    const AdminSession session(globals);
    const auto change = session.admin.add_schedule(schedule);
    const auto stored = session.admin.show_schedule(schedule.name);
    if (!stored) reject_unknown_schedule(schedule.name);
    auto object = dashboard::AdminJson::of(*stored);
    object["change"] = to_string(change);
    std::string state = "it is paused";
    if (const auto next = stored->next_run) {
        const auto offset = next_runs(schedule, *next - std::chrono::milliseconds(1), 1).front();
        state = "next run at " + local_time_text({*next, offset.utc_offset});
    }
    report_schedule(
        globals, object,
        fmt::format("schedule {} {}; {}", schedule.name, to_string(change), state));
}

const char* schedule_state(const ScheduleInfo& info) {
    if (info.paused()) return "paused";
    if (info.retired) return "retired";
    return info.error.empty() ? "active" : "failing";
}

std::vector<std::string> schedule_cells(const ScheduleInfo& info, Timestamp now) {
    const auto relative = [&](std::optional<Timestamp> time) {
        return time ? format_relative_time(*time - now) : "-";
    };
    const auto& schedule = info.schedule;
    return {
        schedule.name,
        timing_text(schedule),
        schedule.queue.empty() ? "-" : schedule.queue,
        schedule.kind.empty() ? "-" : schedule.kind,
        schedule_state(info),
        info.retired ? "-" : relative(info.next_run),
        relative(info.last_run),
        info.last_job.value_or("-"),
        relative(info.last_skipped),
        info.declared ? "while declared" : "until deleted"};
}

void run_schedule_ls(const GlobalOptions& globals, const ScheduleCommand&) {
    const AdminSession session(globals);
    std::vector<std::vector<std::string>> cells;
    std::vector<std::string> failures;
    for (auto page = session.admin.schedules();;
         page = session.admin.schedules(page.schedules.back().schedule.name)) {
        for (const auto& info : page.schedules) {
            if (globals.json) print_json(dashboard::AdminJson::of(info));
            cells.push_back(schedule_cells(info, page.now));
            if (!info.error.empty()) failures.push_back(info.schedule.name + ": " + info.error);
        }
        if (!page.more) break;
    }
    if (globals.json) return flush_output();
    if (cells.empty())
        print_line("There are no schedules. Add one with \"rowq schedule add\".");
    else
        print_table(
            {"NAME", "WHEN", "QUEUE", "KIND", "STATE", "NEXT", "LAST", "LAST JOB", "SKIPPED",
             "RUNS"},
            std::move(cells));
    if (!failures.empty()) print_line("");
    for (const auto& failure : failures) print_line(printable(on_one_line(failure)));
    flush_output();
}

void run_schedule_delete(const GlobalOptions& globals, const ScheduleCommand& command) {
    const auto& name = command.schedule.name;
    const AdminSession session(globals);
    if (!session.admin.delete_schedule(name)) reject_unknown_schedule(name);
    const char* effect =
        session.admin.show_schedule(name) ? " returns to its declaration within 10 s" : " deleted";
    report_schedule(globals, {{"name", name}, {"deleted", true}}, "schedule " + name + effect);
}

void run_schedule_pause(const GlobalOptions& globals, const ScheduleCommand& command) {
    const auto& name = command.schedule.name;
    const bool changed = AdminSession(globals).admin.pause_schedule(name);
    report_schedule(
        globals, {{"name", name}, {"paused", true}, {"changed", changed}},
        "schedule " + name + (changed ? " paused" : " is paused already"));
}

void run_schedule_resume(const GlobalOptions& globals, const ScheduleCommand& command) {
    const auto& name = command.schedule.name;
    const bool changed = AdminSession(globals).admin.resume_schedule(name);
    report_schedule(
        globals, {{"name", name}, {"paused", false}, {"changed", changed}},
        "schedule " + name + (changed ? " resumed" : " is not paused"));
}

void run_schedule_now(const GlobalOptions& globals, const ScheduleCommand& command) {
    const auto id = AdminSession(globals).admin.run_schedule(command.schedule.name);
    report_schedule(
        globals, {{"id", id ? dashboard::AdminJson().id(*id) : nullptr}},
        id ? to_string(*id) : "-");
}

void run_schedule_next(const GlobalOptions& globals, const ScheduleCommand& command) {
    auto schedule = command.schedule;
    if (!schedule.name.empty()) {
        const auto stored = AdminSession(globals).admin.show_schedule(schedule.name);
        if (!stored) reject_unknown_schedule(schedule.name);
        schedule = stored->schedule;
    } else {
        blame_arguments([&] { check_new_timing(schedule); });
    }
    const auto now = Clock().now();
    const auto runs = schedule.name.empty() ? preview_runs(schedule, now, command.count)
                                            : next_runs(schedule, now, command.count);
    for (const auto& run : runs) {
        const auto local = local_time_text(run);
        if (globals.json)
            print_json({{"time", dashboard::time_text(run.time)}, {"local_time", local}});
        else
            print_line(local + "  " + format_relative_time(run.time - now));
    }
    flush_output();
}

void add_timing_options(CLI::App& app, Schedule& schedule) {
    auto* cron = app.add_option(
        "--cron", schedule.cron,
        "'MINUTE HOUR DAY MONTH WEEKDAY', or @hourly, @daily, @weekly, @monthly or @yearly");
    app.add_option(
           "--time-zone", schedule.time_zone, "A time zone such as Europe/Berlin. Default: UTC")
        ->needs(cron);
    app.add_option_function<std::string>(
           "--every",
           [&schedule](const std::string& text) {
               schedule.every = parse_duration("--every", text);
           },
           "An interval of at least 1s, instead of --cron: 30s, 5m, 2h")
        ->excludes(cron);
}

void add_scheduled_job_options(CLI::App& app, ScheduleCommand& command) {
    auto& schedule = command.schedule;
    app.add_option("PAYLOAD", schedule.payload, "Each job's payload; - reads standard input")
        ->required();
    app.add_option("--queue", command.queue, "Queue name. Default: default");
    app.add_option("--kind", schedule.kind, "The kind of job, which selects its handler");
    app.add_option("--priority", schedule.priority, "An integer; smaller is claimed first");
    app.add_option("--header", command.headers, "NAME=VALUE, may be repeated")
        ->allow_extra_args(false);
    app.add_option("--column", command.columns, "COLUMN=VALUE for another column, may be repeated")
        ->allow_extra_args(false);
    app.add_option("--partition-key", schedule.partition_key, "Each job's partition key");
    app.add_option_function<std::string>(
        "--expires",
        [&schedule](const std::string& text) {
            schedule.expires = parse_duration("--expires", text);
        },
        "Start no run of a job later than this after its scheduled time: 10m");
    app.add_option_function<std::string>(
           "--missed",
           [&schedule](const std::string& name) {
               schedule.missed = parse_missed_runs(name).value_or(schedule.missed);
           },
           "The jobs to enqueue for runs that no worker made in time. Default: one")
        ->check(CLI::IsMember({"skip", "one", "all"}));
    app.add_option("--max-missed", schedule.max_missed, "The limit of --missed all. Default: 100")
        ->needs("--missed");
    app.add_option_function<std::string>(
           "--overlap",
           [&schedule](const std::string& name) {
               schedule.overlap = parse_overlap(name).value_or(schedule.overlap);
           },
           "skip: leave runs out while the previous job is unfinished. Default: allow")
        ->check(CLI::IsMember({"allow", "skip"}));
    group_options(
        app, "Each job",
        {"--queue", "--kind", "--priority", "--header", "--column", "--partition-key",
         "--expires"});
    group_options(app, "Missed and overlapping runs", {"--missed", "--max-missed", "--overlap"});
}

} // namespace

void add_schedule(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<ScheduleCommand>();
    auto* parent = app.add_subcommand("schedule", "Enqueue jobs at recurring times, like cron");
    parent->require_subcommand(1);
    parent->footer(
        "Any running \"rowq work\" enqueues the jobs.\n"
        "Example:\n  rowq schedule add nightly --cron '30 2 * * *' --time-zone Europe/Berlin report");
    const auto add = [&](const char* name, const char* text, const std::string& example, auto run) {
        auto* sub = parent->add_subcommand(name, text);
        sub->footer(fmt::format("Example:\n  rowq schedule {}{}", name, example));
        sub->callback([&globals, command, run] { run(globals, *command); });
        return sub;
    };
    const auto add_name = [&](CLI::App* sub) {
        return sub->add_option("NAME", command->schedule.name, "The schedule's name");
    };

    auto* adding = add(
        "add", "Add a schedule, or replace the definition of the one with this name",
        " sync --every 5m --overlap skip --queue imports '{\"full\": false}'", run_schedule_add);
    add_name(adding)->required();
    add_timing_options(*adding, command->schedule);
    add_scheduled_job_options(*adding, *command);
    add("ls", "List the schedules, with their next runs and errors", "", run_schedule_ls);
    for (auto* sub :
         {add("delete", "Delete a schedule; its jobs stay", " nightly", run_schedule_delete),
          add("pause", "Stop a schedule from enqueueing jobs", " nightly", run_schedule_pause),
          add("resume", "End a pause; its runs are left out", " nightly", run_schedule_resume),
          add("run", "Enqueue a schedule's job now; prints its id", " nightly", run_schedule_now)})
        add_name(sub)->required();
    auto* preview =
        add("next", "Show the next runs of a schedule, or of --cron or --every",
            " --cron '0 9 * * mon-fri' --time-zone America/New_York", run_schedule_next);
    add_timing_options(*preview, command->schedule);
    add_name(preview)->excludes("--cron", "--every");
    preview->add_option("--count", command->count, "How many runs. Default: 5")
        ->check(CLI::Range(1, 10'000));
}

} // namespace rowq::cli
