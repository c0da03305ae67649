// rowq step and rowq job: what the script of a running job asks of its worker.
#include "commands/commands.hpp"
#include "exec/call_channel.hpp"
#include "exec/script_branch.hpp"
#include "foundation/platform/system.hpp"
#include "parsing.hpp"
#include "result_output.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spawn.h>
#include <sys/wait.h>

#include <array>
#include <cerrno>
#include <cmath>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <system_error>

namespace rowq::cli {

namespace {

using Words = std::vector<std::string>;

// Returns 0, or the error number.
int spawn_step_command(Words words, platform::Descriptor output, pid_t& process) {
    std::vector<char*> arguments;
    for (auto& word : words) arguments.push_back(word.data());
    arguments.push_back(nullptr);
    for (const int ignored : {SIGPIPE, SIGXFSZ}) std::signal(ignored, SIG_DFL);
    posix_spawn_file_actions_t files;
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_adddup2(&files, output.get(), STDOUT_FILENO);
    const int error = posix_spawnp(
        &process, arguments[0], &files, nullptr, arguments.data(), platform::environment());
    posix_spawn_file_actions_destroy(&files);
    return error;
}

// The status is as in a shell. Output that is too long returns at once, for the worker to refuse.
CommandOutput run_step_command(const Words& words) {
    auto [reading, writing] = platform::open_pipe("the step cannot be started");
    pid_t process = 0;
    if (const int error = spawn_step_command(words, std::move(writing), process))
        return {
            error == ENOENT ? 127 : 126, "",
            fmt::format(
                "rowq: cannot run {}: {}\n", words[0], std::generic_category().message(error))};
    CommandOutput output;
    std::array<char, 65'536> buffer{};
    while (const auto size = ::read(reading.get(), buffer.data(), buffer.size())) {
        if (size < 0)
            throw std::system_error(
                errno, std::generic_category(), "cannot read the step's output");
        output.out.append(buffer.data(), static_cast<std::size_t>(size));
        if (output.out.size() > max_value_bytes) return output;
    }
    int status = 0;
    waitpid(process, &status, 0);
    output.status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    return output;
}

// `step_command` runs if the worker asks for the step's value.
CommandOutput ask_worker(Words call, const Words& step_command = {}) {
    const char* const name = std::getenv(worker_socket_variable);
    const char* const secret = std::getenv(job_secret_variable);
    const char* const step = std::getenv(step_variable);
    const std::string enclosing_step = step != nullptr ? step : "";
    if (name == nullptr || secret == nullptr)
        throw UsageError(fmt::format(
            R"(this works only in a command that "rowq work" runs for a job, and needs its {} and {})",
            worker_socket_variable, job_secret_variable));
    const auto channel = CallChannel::connect_to(name);
    if (!step_command.empty()) setenv(step_variable, call.at(1).c_str(), 1);
    const auto branch = branch_of_this_process();
    // Only `wait -n` has a use for that, and rowq could not replay which process has ended first.
    const auto& verb = call.front();
    if (branch == getpid() &&
        (verb == "wait-for-event" || verb == "wait-for-signal" || verb == "wait-for-any"))
        call = {
            "mistake",
            "a wait cannot run alone in the background: use \"rowq job wait-for-any\" for the first of several, "
            "or wait for one after the other"};
    call.insert(call.begin(), {secret, enclosing_step, std::to_string(branch)});
    channel.send(call);
    auto reply = channel.receive(SIZE_MAX);
    while (reply.empty() && !step_command.empty()) {
        auto output = run_step_command(step_command);
        static_cast<void>(CommandOutput{.err = output.err}.print());
        channel.send({std::to_string(output.status), std::move(output.out)});
        reply = channel.receive(SIZE_MAX);
    }
    return {std::stoi(reply.at(0)), std::move(reply.at(1)), std::move(reply.at(2))};
}

double parse_progress(std::string_view text) {
    std::optional<double> total = 1;
    if (const auto slash = text.find('/'); slash != std::string_view::npos) {
        total = parse_number<double>(text.substr(slash + 1));
        text = text.substr(0, slash);
    } else if (text.ends_with('%')) {
        total = 100;
        text.remove_suffix(1);
    }
    const auto done = parse_number<double>(text);
    if (!done || !total || !std::isfinite(*done + *total) || *done < 0 || *done > *total)
        throw UsageError("progress must be between 0 and 1: write 0.25, 25% or 3/12");
    return *total > 0 ? *done / *total : 1;
}

// The worker checks these, because a script would take a usage error for the failure of its step.
struct StepCommand {
    std::string name, max_attempts = "1", backoff = "1s..1h";
    std::optional<std::string> arguments;
    Words words;
};

struct JobCall {
    std::string name, duration, fraction, message;
    std::string timeout = "never";
    Words ids, events, signals;
    bool raw = false;
};

void add_job_waits(
    CLI::App& job, const std::shared_ptr<JobCall>& call, const GlobalOptions& globals) {
    auto* sleep = job.add_subcommand("sleep", "Wait for a time, without holding a worker");
    sleep->footer("Example:\n  rowq job sleep trial-period 14d");
    sleep->add_option("NAME", call->name, "A name for this sleep, as for a step")->required();
    sleep->add_option("DURATION", call->duration, "Counted from when the job first got here")
        ->required();
    sleep->callback([call] { exit_with(ask_worker({"sleep", call->name, call->duration})); });

    const auto add_wait = [&](const char* verb, const char* about, const char* name_help) {
        auto* wait = job.add_subcommand(verb, about);
        wait->add_option("NAME", call->name, name_help)->required();
        wait->add_option(
            "--timeout", call->timeout, "Exit with 75 after this time. Default: never");
        wait->callback([&globals, call, verb] {
            Words words{verb, call->name, call->timeout, globals.json ? "json" : ""};
            for (const auto& one : call->events) words.insert(words.end(), {"event", one});
            for (const auto& one : call->signals) words.insert(words.end(), {"signal", one});
            for (const auto& one : call->ids) words.insert(words.end(), {"job", one});
            exit_with(ask_worker(words));
        });
        return wait;
    };
    add_wait("wait-for-event", "Wait for an event, and print its value", "The event's name")
        ->footer(
            "Example:\n  rowq job wait-for-event \"approved:$ROWQ_ID\" --timeout 3d || exit 65");
    add_wait(
        "wait-for-signal", "Consume the job's next signal, and print its value",
        "The signal's name")
        ->footer("Example:\n  verdict=$(rowq job wait-for-signal review)");
    auto* any = add_wait(
        "wait-for-any", "Wait for the first of several events, signals and jobs",
        "A name for this wait, as for a step");
    any->footer(
        "Prints the winner's name or id; --json adds its type and value. If that is a job, the exit\n"
        "status is that of \"rowq result\".\n"
        "Example:\n  rowq job wait-for-any verdict --signal approved --signal rejected");
    any->add_option("--event", call->events, "An event's name. Repeatable")
        ->allow_extra_args(false);
    any->add_option("--signal", call->signals, "A signal's name. Repeatable")
        ->allow_extra_args(false);
    any->add_option("--job", call->ids, "A job whose result is kept. Repeatable")
        ->allow_extra_args(false);

    auto* group = job.add_subcommand("wait-for-job-group", "Wait until a job group is complete");
    group->footer("Exits with 65 if a member has failed or the group was cancelled.\n"
                  "Example:\n  rowq job wait-for-job-group \"parts-$ROWQ_ID\"");
    group->add_option("NAME", call->name, "The group's name")->required();
    group->callback([call] { exit_with(ask_worker({"wait-for-job-group", call->name})); });
}

void add_job_results(
    CLI::App& job, const std::shared_ptr<JobCall>& call, const GlobalOptions& globals) {
    auto* await =
        job.add_subcommand("wait-for-jobs", "Wait for jobs to end, and print their results");
    await->footer(
        "The output and the exit status are those of \"rowq result\".\n"
        "Example:\n  rowq job wait-for-jobs $(rowq step child -- rowq push --result hello)");
    await->add_option("ID", call->ids, "Up to 1,000 jobs whose results are kept");
    auto* parents = job.add_subcommand(
        "parents", "Print the results of the jobs in --after and --after-job-group");
    parents->footer("Example:\n  rowq job parents --json | jq -r .value");
    for (auto* command : {await, parents}) {
        command->add_flag("--raw", call->raw, "Add no newlines between the values");
        command->callback([&globals, call, command] {
            Words words{command->get_name(), globals.json ? "json" : call->raw ? "raw" : "lines"};
            words.insert(words.end(), call->ids.begin(), call->ids.end());
            exit_with(ask_worker(words));
        });
    }
}

} // namespace

void add_step(CLI::App& app, const GlobalOptions& /*globals*/) {
    auto* step = app.add_subcommand(
        "step", "Run a command unless it has succeeded before; prints its output");
    step->footer(
        "The command's standard output is stored, and printed again when the job is retried or resumes.\n"
        "If the command fails, rowq exits with its status. The job's retry runs it again, unless the script\n"
        "has gone on to another step or wait. Put the options before NAME.\n"
        "Example:\n  receipt=$(rowq step charge -- ./charge-card \"$order\")");
    const auto given = std::make_shared<StepCommand>();
    step->add_option(
        "--max-attempts", given->max_attempts,
        "Tries before the script sees a failure; status 65 ends them. Default: 1");
    step->add_option(
        "--backoff", given->backoff,
        "The first and the longest delay between tries. Default: 1s..1h");
    step->add_option(
        "--arguments", given->arguments,
        "What must be the same when the step is replayed. Default: the command's arguments");
    step->add_option("NAME", given->name, "The step's name within its job")->required();
    step->add_option("COMMAND", given->words, "A program and its arguments, after --")->required();
    step->positionals_at_end(); // the program's options are never taken for those of rowq
    step->callback([given] {
        auto& words = given->words;
        if (!words.empty() && words.front() == "--") words.erase(words.begin());
        if (words.empty() || words.front().starts_with("--"))
            exit_with(
                ask_worker({"mistake", "write a step as: rowq step [OPTIONS] NAME -- COMMAND"}));
        // The program is left out, because its path may change with each release.
        const auto arguments =
            fmt::format("[{}]", fmt::join(words.begin() + 1, words.end(), std::string(1, '\0')));
        exit_with(ask_worker(
            {"step", given->name, given->arguments.value_or(arguments), given->max_attempts,
             given->backoff},
            words));
    });
}

void add_job(CLI::App& app, const GlobalOptions& globals) {
    auto* job =
        app.add_subcommand("job", "Let the running job wait, read its parents or report progress");
    job->footer(
        "If the job has to wait, its script is killed, and later runs again from its start. Put what\n"
        "must not be repeated into \"rowq step\".\n"
        "Example:\n  rowq job sleep cool-down 10m");
    job->require_subcommand(1);
    const auto call = std::make_shared<JobCall>();
    add_job_waits(*job, call, globals);
    add_job_results(*job, call, globals);
    auto* progress = job->add_subcommand("progress", "Report how far the job has got");
    progress->footer("Example:\n  rowq job progress 3/12 'resizing images'");
    progress->add_option("FRACTION", call->fraction, "Such as 0.25, 25% or 3/12")->required();
    progress->add_option("MESSAGE", call->message, "Shown with it; cut to 200 bytes");
    progress->callback([call] {
        exit_with(ask_worker(
            {"progress", fmt::to_string(parse_progress(call->fraction)), call->message}));
    });
}

} // namespace rowq::cli
