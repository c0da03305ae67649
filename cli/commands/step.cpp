// rowq step and rowq job: what the script of a running job asks of its worker.
#include "commands/commands.hpp"
#include "exec/call_channel.hpp"
#include "parsing.hpp"
#include "result_output.hpp"

#include <fcntl.h>
#include <fmt/format.h>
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
int spawn_step_command(Words words, const Descriptor& output, pid_t& process) {
    std::vector<char*> arguments;
    for (auto& word : words) arguments.push_back(word.data());
    arguments.push_back(nullptr);
    for (const int ignored : {SIGPIPE, SIGXFSZ}) std::signal(ignored, SIG_DFL);
    posix_spawn_file_actions_t files;
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_adddup2(&files, output.get(), STDOUT_FILENO);
    const int error =
        posix_spawnp(&process, arguments[0], &files, nullptr, arguments.data(), environ);
    posix_spawn_file_actions_destroy(&files);
    return error;
}

// The status is as in a shell. Output that is too long returns at once, for the worker to refuse.
CommandOutput run_step_command(const Words& words) {
    std::array<int, 2> ends{};
    if (pipe2(ends.data(), O_CLOEXEC) != 0)
        throw std::system_error(errno, std::generic_category(), "the step cannot be started");
    const Descriptor reading(ends[0]);
    pid_t process = 0;
    if (const int error = spawn_step_command(words, Descriptor(ends[1]), process))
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
    if (name == nullptr || secret == nullptr)
        throw UsageError(fmt::format(
            R"(this works only in a command that "rowq work" runs for a job, and needs its {} and {})",
            worker_socket_variable, job_secret_variable));
    const auto channel = CallChannel::connect_to(name);
    call.insert(call.begin(), {secret, step != nullptr ? step : ""});
    channel.send(call);
    auto reply = channel.receive(SIZE_MAX);
    if (reply.empty() && !step_command.empty()) {
        setenv(step_variable, call.back().c_str(), 1);
        auto output = run_step_command(step_command);
        if (output.status != 0) return output;
        channel.send({std::move(output.out)});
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

struct JobCall {
    std::string name, duration, fraction, message;
    Words ids;
    bool raw = false;
};

void add_job_waits(CLI::App& job, const std::shared_ptr<JobCall>& call) {
    auto* sleep = job.add_subcommand("sleep", "Wait for a time, without holding a worker");
    sleep->footer("Example:\n  rowq job sleep trial-period 14d");
    sleep->add_option("NAME", call->name, "A name for this sleep, as for a step")->required();
    sleep->add_option("DURATION", call->duration, "Counted from when the job first got here")
        ->required();
    sleep->callback([call] { exit_with(ask_worker({"sleep", call->name, call->duration})); });

    auto* event = job.add_subcommand("wait-for-event", "Wait for an event, and print its value");
    event->footer(
        "Example:\n  rowq job wait-for-event \"approved:$ROWQ_ID\" --timeout 3d || exit 65");
    event->add_option("NAME", call->name, "The event's name")->required();
    event->add_option("--timeout", call->duration, "Exit with 75 after this time. Default: never");
    event->callback([call, event] {
        Words words{"wait-for-event", call->name};
        if (event->count("--timeout") > 0) words.push_back(call->duration);
        exit_with(ask_worker(words));
    });

    auto* group = job.add_subcommand("await-group", "Wait until a job group is complete");
    group->footer("Exits with 65 if a member has failed or the group was cancelled.\n"
                  "Example:\n  rowq job await-group \"parts-$ROWQ_ID\"");
    group->add_option("NAME", call->name, "The group's name")->required();
    group->callback([call] { exit_with(ask_worker({"await-group", call->name})); });
}

void add_job_results(
    CLI::App& job, const std::shared_ptr<JobCall>& call, const GlobalOptions& globals) {
    auto* await = job.add_subcommand("await", "Wait for jobs to end, and print their results");
    await->footer("The output and the exit status are those of \"rowq result\".\n"
                  "Example:\n  rowq job await $(rowq step child -- rowq push --result hello)");
    await->add_option("ID", call->ids, "Up to 1,000 jobs whose results are kept");
    auto* parents =
        job.add_subcommand("parents", "Print the results of the jobs in --after and --after-group");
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
        "If the command fails, nothing is stored, and rowq exits with its status.\n"
        "Example:\n  receipt=$(rowq step charge -- ./charge-card \"$order\")");
    const auto* name =
        step->add_option("NAME", "The step's name within its job")->type_name("TEXT")->required();
    const auto words = std::make_shared<Words>();
    step->add_option("COMMAND", *words, "A program and its arguments, after --")->required();
    step->positionals_at_end(); // the program's options are never taken for those of rowq
    step->callback([name, words] {
        if (!words->empty() && words->front() == "--") words->erase(words->begin());
        if (words->empty()) throw UsageError("the step needs a command: rowq step NAME -- COMMAND");
        exit_with(ask_worker({"step", name->results().front()}, *words));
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
    add_job_waits(*job, call);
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
