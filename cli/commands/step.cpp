// rowq step and rowq job: what the script of a running job asks of its worker.
#include "commands/commands.hpp"
#include "core/foundation/platform/system.hpp"
#include "core/foundation/platform/threads.hpp"
#include "handlers/exec/call_server.hpp"
#include "handlers/parsing.hpp"
#include "handlers/result_json.hpp"
#include "result_output.hpp"

#include <rowq/internal/input.hpp>
#include <rowq/internal/text.hpp>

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

namespace resident = handlers::resident;

namespace {

using resident::Json;
using resident::Members;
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

// The status is as in a shell. Output that is too long returns at once, and makes the job dead.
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

// Returns a connection to the worker, on which `call` has been sent.
std::unique_ptr<resident::Channel> send_to_worker(Json call) {
    const char* const name = std::getenv(resident::worker_socket_variable);
    const char* const secret = std::getenv(handlers::job_secret_variable);
    if (name == nullptr || secret == nullptr)
        throw UsageError(fmt::format(
            R"(this works only in a command that "rowq work" runs for a job, and needs its {} and {})",
            resident::worker_socket_variable, handlers::job_secret_variable));
    auto connected = platform::connect_to_local_listener(name);
    if (!connected)
        throw std::system_error(
            errno, std::generic_category(),
            "the job's worker cannot be reached; it must be running, in this network namespace, "
            "and be allowed to use Unix sockets");
    if (!handlers::is_own_peer(connected))
        throw std::runtime_error("this command must run as the same user as the job's worker");
    auto channel = std::make_unique<resident::Channel>(std::move(connected), SIZE_MAX);
    call["secret"] = secret;
    channel->send(call);
    return channel;
}

Json read_reply(resident::Channel& channel) try {
    return channel.receive();
} catch (const resident::ChannelClosed&) {
    throw std::runtime_error("the job of this command is not running");
}

// A message cannot carry other bytes as a name, and replacing them could make two names equal.
const std::string& checked_name(const std::string& name) {
    if (!is_utf8(name)) report_mistake(fmt::format("the name {} is not UTF-8", printable(name)));
    return name;
}

const Words& checked_names(const Words& names) {
    std::ranges::for_each(names, checked_name);
    return names;
}

Json ask_worker(Json call) { return read_reply(*send_to_worker(std::move(call))); }

JobResult read_job_result(const Json& json) {
    const Members members(json);
    JobResult result{
        .id = members.required_text("id"),
        .value = members.bytes("value"),
        .error = members.required_text("error")};
    if (members.flag("has_integer_id"))
        result.id = handlers::parse_number<std::int64_t>(to_string(result.id)).value();
    for (int i = 0; i <= static_cast<int>(ResultState::expired); ++i) {
        if (members.text("state") == to_string(ResultState(i))) result.state = ResultState(i);
    }
    if (const auto time = members.duration("ended_at")) result.ended_at = Timestamp(*time);
    return result;
}

std::vector<JobResult> read_job_results(const Json& reply) {
    std::vector<JobResult> results;
    for (const auto& one : reply.at("results")) results.push_back(read_job_result(one));
    return results;
}

double parse_progress(std::string_view text) {
    std::optional<double> total = 1;
    if (const auto slash = text.find('/'); slash != std::string_view::npos) {
        total = handlers::parse_number<double>(text.substr(slash + 1));
        text = text.substr(0, slash);
    } else if (text.ends_with('%')) {
        total = 100;
        text.remove_suffix(1);
    }
    const auto done = handlers::parse_number<double>(text);
    if (!done || !total || !std::isfinite(*done + *total) || *done < 0 || *done > *total)
        throw UsageError("progress must be between 0 and 1: write 0.25, 25% or 3/12");
    return *total > 0 ? *done / *total : 1;
}

// These are text, because the parser's errors would look like the failure of a step.
struct StepCommand {
    std::string name, key, max_attempts, backoff, concurrency = "8";
    bool each = false;
    Words words;
};

Json step_call(const StepCommand& given, const Words& items) {
    const auto count = [](const std::string& text) {
        return handlers::parse_number<int>(text).value_or(0);
    };
    Json call{
        {"type", "step"},
        {"name", checked_name(given.name)},
        {"key", checked_name(given.key)},
        {"concurrency", count(given.concurrency)}};
    if (given.each) call["parallel"] = checked_names(items);
    if (!given.max_attempts.empty()) call["max_attempts"] = count(given.max_attempts);
    if (given.backoff.empty()) return call;
    const auto dots = given.backoff.find("..");
    if (dots == std::string::npos)
        report_mistake("--backoff: write the first and the longest delay, as in 1s..1h");
    call["backoff"] = given.backoff.substr(0, dots);
    call["max_backoff"] = given.backoff.substr(dots + 2);
    return call;
}

// The status and the output are the details of a failure.
Json report_of_attempt(std::size_t index, const CommandOutput& output) {
    Json report{{"type", output.status == 0 ? "step_done" : "step_failed"}, {"index", index}};
    if (output.status == 0) {
        resident::put_bytes(report, "value", output.out);
        return report;
    }
    constexpr std::size_t max_output_bytes = 10'000; // fits the details even if all are escaped
    const Json details{
        {"status", output.status}, {"output", output.out.substr(0, max_output_bytes)}};
    report["message"] = fmt::format("exit status {}", output.status);
    report["details"] = details.dump(-1, ' ', false, Json::error_handler_t::replace);
    report["outcome"] = output.status == job_dead ? "dead_letter" : "retry";
    return report;
}

// Runs each command that the worker asks for, on a thread of its own. Returns how the steps have ended.
Json attempt_steps(Json call, const std::vector<Words>& commands) {
    const auto channel = send_to_worker(std::move(call));
    const auto attempt = [&](std::size_t index) {
        try {
            const auto output = run_step_command(commands.at(index));
            print_error(output.err);
            channel->send(report_of_attempt(index, output));
        } catch (const std::exception& error) {
            print_error(fmt::format("rowq: {}\n", error.what()));
            channel->interrupt(); // abandons the call
        }
    };
    std::vector<std::jthread> attempts;
    for (;;) {
        const auto reply = read_reply(*channel);
        if (reply.contains("results")) return reply["results"];
        for (const std::size_t index : reply.at("attempt"))
            attempts.push_back(platform::start_thread("rowq-step", [&, index] { attempt(index); }));
    }
}

// A final failure has the status that makes a job dead, so a script with `set -e` ends as any handler would.
CommandOutput output_of_steps(const Words& names, const Json& results, bool as_json) {
    CommandOutput all;
    for (std::size_t i = 0; i < results.size(); ++i) {
        int status = 0;
        auto output = Members(results[i]).bytes("value").value_or("");
        if (results[i].contains("failure")) {
            const Members failure(results[i]["failure"]);
            const auto details = Json::parse(failure.required_text("details"), nullptr, false);
            status = details.is_object() ? details.value("status", 1) : 1;
            if (details.is_object()) output = details.value("output", "");
            all.status = job_dead;
            all.err += printable(fmt::format(
                           "rowq: step \"{}\" has failed for good: {}",
                           failure.required_text("step"), failure.required_text("message"))) +
                       '\n';
        }
        all.out += !as_json ? output
                            : fmt::format(
                                  "{{{},\"status\":{},{}}}\n",
                                  handlers::bytes_json_member("name", names.at(i)), status,
                                  handlers::bytes_json_member("output", output));
    }
    return all;
}

Words read_items() try { return Input::standard().lines(); } catch (const Error& error) {
    report_mistake(error.text());
}

CommandOutput run_steps(StepCommand given, bool as_json) {
    auto& words = given.words;
    if (!words.empty() && words.front() == "--") words.erase(words.begin());
    if (words.empty() || words.front().starts_with("--"))
        report_mistake("write a step as: rowq step [OPTIONS] NAME -- COMMAND");
    Words names{given.name};
    std::vector<Words> commands{words};
    if (given.each) {
        names.clear();
        commands.clear();
    }
    for (const auto& item : given.each ? read_items() : Words()) {
        names.push_back(item);
        commands.emplace_back(words).push_back(item);
    }
    return output_of_steps(names, attempt_steps(step_call(given, names), commands), as_json);
}

struct JobCall {
    std::string name, key, duration, fraction, message;
    std::string timeout = "never";
    Words ids, events, signals;
    bool raw = false;
};

CommandOutput wait_for(std::string type, const JobCall& given, bool as_json) {
    std::ranges::replace(type, '-', '_');
    Json call{
        {"type", type},
        {"name", checked_name(given.name)},
        {"events", checked_names(given.events)},
        {"signals", checked_names(given.signals)},
        {"jobs", checked_names(given.ids)}};
    if (given.timeout != "never") call["timeout"] = given.timeout;
    const auto reply = ask_worker(call);
    const Members members(reply);
    if (members.flag("timed_out")) return {job_pending};
    const auto value = members.bytes("value").value_or("");
    if (!members.has("winner")) return {job_done, value};

    CommandOutput output;
    if (members.has("result"))
        output = result_output(std::array{read_job_result(reply["result"])}, ResultFormat::raw);
    const auto name = members.required_text("name");
    output.out = !as_json
                     ? name + '\n'
                     : fmt::format(
                           "{{{},{},{}}}\n",
                           handlers::bytes_json_member("type", members.required_text("winner")),
                           handlers::bytes_json_member("name", name),
                           handlers::bytes_json_member("value", value));
    return output;
}

// A failed parent is no error, because the job has asked to run anyway. A missing value is,
// because the script would go on with incomplete input.
CommandOutput parents_output(ResultFormat format) {
    const auto results = read_job_results(ask_worker({{"type", "parents"}}));
    auto output = result_output(results, format);
    output.status = format != ResultFormat::json && std::ranges::any_of(results, was_omitted)
                        ? job_dead
                        : job_done;
    return output;
}

void add_job_waits(
    CLI::App& job, const std::shared_ptr<JobCall>& call, const GlobalOptions& globals) {
    auto* sleep = job.add_subcommand("sleep", "Wait for a time, without holding a worker");
    sleep->footer("Example:\n  rowq job sleep trial-period 14d");
    sleep->add_option("NAME", call->name, "A name for this sleep, as for a step")->required();
    sleep->add_option("DURATION", call->duration, "Counted from when the job first got here")
        ->required();
    sleep->callback([call] {
        ask_worker(
            {{"type", "sleep"}, {"name", checked_name(call->name)}, {"duration", call->duration}});
    });

    const auto add_wait = [&](const char* verb, const char* about, const char* name_help) {
        auto* wait = job.add_subcommand(verb, about);
        wait->add_option("NAME", call->name, name_help)->required();
        wait->add_option(
            "--timeout", call->timeout, "Exit with 75 after this time. Default: never");
        wait->callback([&globals, call, verb] { exit_with(wait_for(verb, *call, globals.json)); });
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
    group->callback([call] {
        const auto reply =
            ask_worker({{"type", "wait_for_job_group"}, {"name", checked_name(call->name)}});
        exit_with({reply.at("succeeded") ? job_done : job_dead});
    });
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
    }
    const auto declare = [call](const char* type) {
        return ask_worker(
            {{"type", type}, {"name", checked_name(call->name)}, {"key", checked_name(call->key)}});
    };
    added->callback([declare] { exit_with({declare("added").at("applies") ? 0 : 1}); });
    removed->callback([declare] {
        exit_with({0, declare("removed").at("was_done") ? "done\n" : ""});
    });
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
    for (auto* command : {await, parents})
        command->add_flag("--raw", call->raw, "Add no newlines between the values");
    const auto format = [&globals, call] {
        return globals.json ? ResultFormat::json
               : call->raw  ? ResultFormat::raw
                            : ResultFormat::lines;
    };
    await->callback([call, format] {
        const auto reply =
            ask_worker({{"type", "wait_for_jobs"}, {"jobs", checked_names(call->ids)}});
        exit_with(result_output(read_job_results(reply), format()));
    });
    parents->callback([format] { exit_with(parents_output(format())); });
}

} // namespace

void report_mistake(const std::string& mistake) {
    static_cast<void>(read_reply(*send_to_worker({{"type", "halt"}, {"error", mistake}})));
    throw UsageError(mistake);
}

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
        ask_worker(
            {{"type", "progress"},
             {"fraction", parse_progress(call->fraction)},
             {"message", call->message}});
    });
}

} // namespace rowq::cli
