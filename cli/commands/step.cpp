// rowq step and rowq job: what the script of a running job asks of its worker.
#include "commands/commands.hpp"
#include "exec/call_channel.hpp"
#include "foundation/platform/system.hpp"
#include "foundation/platform/threads.hpp"
#include "parsing.hpp"
#include "result_output.hpp"

#include <fmt/format.h>
#include <spawn.h>
#include <sys/wait.h>

#include <array>
#include <cerrno>
#include <cmath>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <mutex>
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
    // The calling thread blocks signals, which the command must not inherit.
    posix_spawnattr_t attributes;
    posix_spawnattr_init(&attributes);
    sigset_t none;
    sigemptyset(&none);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    const int error = posix_spawnp(
        &process, arguments[0], &files, &attributes, arguments.data(), platform::environment());
    posix_spawnattr_destroy(&attributes);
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

// `commands` are those of the call's steps. Each runs if the worker asks for it, on a thread of its own.
CommandOutput ask_worker(Words call, const std::vector<Words>& commands = {}) {
    const char* const name = std::getenv(worker_socket_variable);
    const char* const secret = std::getenv(job_secret_variable);
    if (name == nullptr || secret == nullptr)
        throw UsageError(fmt::format(
            R"(this works only in a command that "rowq work" runs for a job, and needs its {} and {})",
            worker_socket_variable, job_secret_variable));
    const auto channel = CallChannel::connect_to(name);
    call.insert(call.begin(), secret);
    channel.send(call);
    std::mutex sending;
    const auto attempt = [&](const std::string& index) {
        try {
            auto output = run_step_command(commands.at(std::stoul(index)));
            const std::lock_guard lock(sending);
            static_cast<void>(CommandOutput{.err = output.err}.print());
            channel.send({index, std::to_string(output.status), std::move(output.out)});
        } catch (const std::exception& error) {
            static_cast<void>(
                CommandOutput{.err = fmt::format("rowq: {}\n", error.what())}.print());
            channel.interrupt(); // abandons the call
        }
    };
    std::vector<std::jthread> attempts;
    auto reply = channel.receive(SIZE_MAX);
    for (; reply.size() == 1; reply = channel.receive(SIZE_MAX))
        attempts.push_back(
            platform::start_thread("rowq-step", [&, index = reply[0]] { attempt(index); }));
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
    std::string name, key, max_attempts, backoff, concurrency = "8";
    bool each = false;
    Words words;
};

CommandOutput run_steps(StepCommand given, bool as_json) {
    auto& words = given.words;
    if (!words.empty() && words.front() == "--") words.erase(words.begin());
    if (words.empty() || words.front().starts_with("--"))
        return ask_worker({"mistake", "write a step as: rowq step [OPTIONS] NAME -- COMMAND"});
    Words call{given.each ? "each" : "step", given.name,    given.key,
               given.max_attempts,           given.backoff, given.concurrency,
               as_json ? "json" : ""};
    if (!given.each) return ask_worker(call, {words});
    std::vector<Words> commands;
    for (std::string item; std::getline(std::cin, item);) {
        if (item.empty()) continue;
        call.push_back(item);
        commands.emplace_back(words).push_back(item);
    }
    return ask_worker(call, commands);
}

struct JobCall {
    std::string name, key, duration, fraction, message;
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

void add_job_changes(CLI::App& job, const std::shared_ptr<JobCall>& call) {
    auto* added = job.add_subcommand("added", "Declare a step or a wait that a deploy has added");
    added->footer("Exits with 1 if the job has already gone past this place without it.\n"
                  "Example:\n  if rowq job added check; then rowq step check -- ./check; fi");
    auto* removed =
        job.add_subcommand("removed", "Declare a step or a wait that a deploy has removed");
    removed->footer("Prints \"done\" if the job had finished it with success.\n"
                    "Example:\n  rowq job removed send-fax >/dev/null");
    for (auto* command : {added, removed}) {
        command->add_option("NAME", call->name, "Its name")->required();
        command->add_option("--key", call->key, "Its key, if it has one");
        command->callback([call, command] {
            exit_with(ask_worker({command->get_name(), call->name, call->key}));
        });
    }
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

void add_step(CLI::App& app, const GlobalOptions& globals) {
    auto* step =
        app.add_subcommand("step", "Run a command unless it has ended before; prints its output");
    step->footer(
        "The command's standard output is stored, and printed again when the job is replayed. If the command\n"
        "fails and has attempts left, the script is killed, and later runs again from its start. After the last\n"
        "attempt, rowq exits with 65. Put the options before NAME.\n"
        "Example:\n  receipt=$(rowq step charge -- ./charge-card \"$order\")");
    const auto given = std::make_shared<StepCommand>();
    step->add_option("--key", given->key, "Tells apart the uses of a name, such as a loop's item");
    step->add_option(
        "--max-attempts", given->max_attempts,
        "Tries before the script sees a failure; status 65 ends them. Default: the job's");
    step->add_option(
        "--backoff", given->backoff,
        "The first and the longest delay between tries, such as 1s..1h. Default: the job's");
    auto* each = step->add_flag(
        "--each", given->each,
        "Run one step for each line of standard input, which is its last argument");
    step->add_option("--concurrency", given->concurrency, "How many run at once. Default: 8")
        ->needs(each);
    step->add_option("NAME", given->name, "The step's name within its job")->required();
    step->add_option("COMMAND", given->words, "A program and its arguments, after --")->required();
    step->positionals_at_end(); // the program's options are never taken for those of rowq
    step->callback([&globals, given] { exit_with(run_steps(*given, globals.json)); });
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
    add_job_changes(*job, call);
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
