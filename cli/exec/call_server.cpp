#include "exec/call_server.hpp"

#include "duration.hpp"
#include "foundation/platform/system.hpp"
#include "parsing.hpp"
#include "result_output.hpp"

#include <rowq/failure.hpp>
#include <rowq/internal/step_call.hpp>
#include <rowq/workflow.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <array>
#include <condition_variable>
#include <exception>
#include <optional>
#include <set>
#include <stdexcept>

namespace rowq::cli {

namespace {

constexpr std::size_t max_call_bytes = 16 * max_value_bytes; // more than a command line can hold

CommandOutput job_is_gone() { return {1, "", "rowq: the job of this command is not running\n"}; }

ResultFormat result_format_named(std::string_view name) {
    if (name == "json") return ResultFormat::json;
    return name == "raw" ? ResultFormat::raw : ResultFormat::lines;
}

// `arguments` are the name, the timeout, the format, and then the type and the name of each target.
CommandOutput wait_for_any(
    const Workflow& workflow, const CallChannel::Message& arguments, Workflow::Timeout timeout) {
    std::vector<WaitTarget> targets;
    for (std::size_t i = 3; i + 1 < arguments.size(); i += 2) {
        using enum WaitTarget::Type;
        targets.push_back(
            {arguments[i] == "event"    ? event
             : arguments[i] == "signal" ? signal
                                        : job,
             arguments[i + 1]});
    }
    const auto winner = workflow.wait_for_any(arguments.at(0), targets, timeout);
    if (!winner) return {job_pending};
    auto output =
        winner->job ? result_output({&*winner->job, 1}, ResultFormat::raw) : CommandOutput();
    output.out = winner->target.name + '\n';
    if (arguments.at(2) == "json")
        output.out = fmt::format(
            "{{{},{},{}}}\n", bytes_json_member("type", arguments.at(3 + 2 * winner->index)),
            bytes_json_member("name", winner->target.name),
            bytes_json_member("value", winner->value));
    return output;
}

// The arguments of the calls "step" and "each". Only the second has items.
struct StepArguments {
    explicit StepArguments(const CallChannel::Message& call)
        : name(call.at(0)), as_json(call.at(5) == "json"), items(call.begin() + 6, call.end()) {
        options.key = call[1];
        if (!call[2].empty()) options.max_attempts = parse_number<int>(call[2]).value_or(0);
        options.concurrency = parse_number<std::size_t>(call[4]).value_or(0);
        const auto& backoff = call[3];
        if (backoff.empty()) return;
        const auto dots = backoff.find("..");
        if (dots == std::string::npos)
            throw std::runtime_error(
                "--backoff: write the first and the longest delay, as in 1s..1h");
        options.backoff = parse_duration("--backoff", backoff.substr(0, dots));
        options.max_backoff = parse_duration("--backoff", backoff.substr(dots + 2));
    }

    std::string name;
    bool as_json;
    std::vector<std::string> items;
    StepOptions options;
};

// `report` has the step's index, its exit status and its output. The last two are the details of a failure.
void store_attempt(const Workflow& workflow, const StepCall& steps, CallChannel::Message report) {
    const auto index = parse_number<std::size_t>(report.at(0)).value();
    const int status = parse_number<int>(report.at(1)).value();
    // `rowq step` stops reading at the limit, so the full size of a longer value is unknown.
    if (report.at(2).size() > max_value_bytes)
        return workflow.halt(JobFailure(
            "a step's output exceeds the limit of 1 MiB: print the location of large data instead",
            dead_letter()));
    if (status == 0) return steps.finish(index, std::move(report[2]));
    constexpr std::size_t max_output_bytes = 10'000; // fits the details even if all are escaped
    const nlohmann::json details{
        {"status", status}, {"output", report[2].substr(0, max_output_bytes)}};
    const StepFailed failure(StepFailed::Contents{
        .message = "exit status " + report[1],
        .details = details.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)});
    steps.fail(index, failure, status == job_dead ? dead_letter() : retry());
}

// A final failure has the status that makes a job dead, so a script with `set -e` ends as any handler would.
CommandOutput output_of_steps(const StepArguments& given, const std::vector<StepResult>& results) {
    CommandOutput all;
    for (std::size_t i = 0; i < results.size(); ++i) {
        int status = 0;
        auto output = results[i].value;
        if (const auto& failure = results[i].failure) {
            const auto details = nlohmann::json::parse(failure->details(), nullptr, false);
            status = details.is_object() ? details.value("status", 1) : 1;
            if (details.is_object()) output = details.value("output", "");
            all.status = job_dead;
            all.err += printable(fmt::format(
                           "rowq: step \"{}\" has failed for good: {}", failure->step(),
                           failure->what())) +
                       '\n';
        }
        all.out +=
            !given.as_json
                ? output
                : fmt::format(
                      "{{{},\"status\":{},{}}}\n",
                      bytes_json_member("name", given.items.empty() ? given.name : given.items[i]),
                      status, bytes_json_member("output", output));
    }
    return all;
}

// If the channel closes, the steps are abandoned.
CommandOutput carry_out_steps(
    const Workflow& workflow, bool is_parallel, const StepArguments& given,
    const CallChannel& channel) {
    auto steps = is_parallel ? workflow.begin_parallel(given.name, given.items, given.options)
                             : workflow.begin_step(given.name, given.options);
    for (std::size_t running = 0;; --running) {
        CallChannel::Message report;
        try {
            for (; running < given.options.concurrency; ++running) {
                const auto index = steps.next();
                if (!index) break;
                channel.send({std::to_string(*index)});
            }
            if (running == 0) break;
            report = channel.receive(max_call_bytes);
        } catch (const std::runtime_error&) {
            return job_is_gone();
        }
        store_attempt(workflow, steps, std::move(report));
    }
    return output_of_steps(given, steps.end());
}

CommandOutput carry_out_wait(
    const Workflow& workflow, const std::string& name, const CallChannel::Message& arguments) {
    const auto& first = arguments.at(0);
    if (name == "sleep") {
        workflow.sleep(first, parse_duration("rowq job sleep", arguments.at(1)));
        return {};
    }
    if (name == "wait-for-jobs")
        return result_output(
            workflow.wait_for_jobs(std::vector<Id>(arguments.begin() + 1, arguments.end())),
            result_format_named(first));
    if (name == "wait-for-job-group")
        return {workflow.wait_for_job_group(first).succeeded() ? job_done : job_dead};
    if (name.starts_with("wait-for-")) {
        Workflow::Timeout timeout;
        if (arguments.at(1) != "never") timeout = parse_duration("--timeout", arguments[1]);
        if (name == "wait-for-any") return wait_for_any(workflow, arguments, timeout);
        const auto value = name == "wait-for-event" ? workflow.wait_for_event(first, timeout)
                                                    : workflow.wait_for_signal(first, timeout);
        return {value ? job_done : job_pending, value.value_or("")};
    }
    throw std::runtime_error("the command uses a newer rowq than its worker: restart the worker");
}

} // namespace

std::string unguessable_name() {
    std::array<unsigned char, 16> random{};
    if (!platform::fill_with_random_bytes(std::as_writable_bytes(std::span(random))))
        throw HandlerNotStarted("a command cannot be started: the system has no random numbers");
    return fmt::format("{:02x}", fmt::join(random, ""));
}

// One run of a command. A background process can make it outlive its deliveries.
class CallServer::Caller {
public:
    Caller(std::span<const Delivery> jobs, bool is_batch) : jobs_(jobs), is_batch_(is_batch) {}

    KillSwitch kill_switch;

    // If the call throws, the command is killed before it gets a reply. So it never sees a wait return early.
    CommandOutput answer(CallChannel::Message call, const CallChannel& channel) {
        if (!begin_call(channel)) return job_is_gone();
        CommandOutput reply = job_is_gone();
        std::exception_ptr thrown;
        try {
            reply = carry_out(std::move(call), channel);
        } catch (...) {
            thrown = std::current_exception();
        }
        end_call(channel, thrown);
        return reply;
    }

    // See Command::end_calls.
    bool end_calls() {
        const std::lock_guard lock(mutex_);
        is_ending_ = true;
        return !calls_.empty();
    }

    // Returns the exception that killed the command, if any.
    std::exception_ptr close() {
        std::unique_lock lock(mutex_);
        is_ending_ = true;
        for (const auto* channel : calls_) channel->interrupt();
        call_ended_.wait(lock, [&] { return calls_.empty(); });
        workflow_.reset();
        return thrown_;
    }

private:
    // A script may have killed a step and gone on. The workflow must learn of the first before the second.
    bool begin_call(const CallChannel& channel) {
        std::unique_lock lock(mutex_);
        call_ended_.wait(lock, [&] { return std::ranges::none_of(calls_, &CallChannel::closed); });
        return !is_ending_ && calls_.insert(&channel).second;
    }

    void end_call(const CallChannel& channel, const std::exception_ptr& thrown) {
        const std::lock_guard lock(mutex_);
        calls_.erase(&channel);
        call_ended_.notify_all();
        if (!thrown) return;
        if (!std::exchange(is_ending_, true)) thrown_ = thrown;
        kill_switch.kill();
    }

    CommandOutput carry_out(CallChannel::Message call, const CallChannel& channel) {
        const auto name = call.at(1);
        call.erase(call.begin(), call.begin() + 2);
        if (name == "mistake") throw JobFailure(call.at(0), dead_letter());
        if (name == "progress") return report_progress(call.at(0), call.at(1));
        if (is_batch_)
            throw std::runtime_error(
                "with --batch, a command can use neither steps nor waits, and gets its parents "
                "through --with-parents");
        if (name == "parents") return parents(result_format_named(call.at(0)));
        if (name == "added") return {workflow().added(call.at(0), call.at(1)) ? 0 : 1};
        if (name == "removed")
            return {0, workflow().removed(call.at(0), call.at(1)) ? "done\n" : ""};
        if (name == "step" || name == "each")
            return carry_out_steps(workflow(), name == "each", StepArguments(call), channel);
        return carry_out_wait(workflow(), name, call);
    }

    Workflow workflow() {
        const std::lock_guard lock(mutex_);
        if (!workflow_) workflow_.emplace(jobs_.front());
        return *workflow_;
    }

    CommandOutput report_progress(const std::string& fraction, const std::string& message) const {
        for (const auto& job : jobs_)
            job.set_progress(parse_number<double>(fraction).value(), message);
        return {};
    }

    // A failed parent is no error, because the job has asked to run anyway. A missing value is,
    // because the script would go on with incomplete input.
    CommandOutput parents(ResultFormat format) {
        const auto results = workflow().parents();
        auto output = result_output(results, format);
        output.status = format != ResultFormat::json && std::ranges::any_of(results, was_omitted)
                            ? job_dead
                            : job_done;
        return output;
    }

    const std::span<const Delivery> jobs_; // valid during a call
    const bool is_batch_;
    std::mutex mutex_; // guards what follows
    std::condition_variable call_ended_;
    bool is_ending_ = false;             // no further call is made
    std::set<const CallChannel*> calls_; // in progress
    std::optional<Workflow> workflow_;
    std::exception_ptr thrown_;
};

CallServer::Registration::Registration(
    CallServer& server, Command& command, std::span<const Delivery> jobs, bool is_batch)
    : server_(server), caller_(std::make_shared<Caller>(jobs, is_batch)) {
    command.environment[worker_socket_variable] = server.listener_.name();
    command.environment[job_secret_variable] = secret_;
    command.kill_switch = &caller_->kill_switch;
    command.end_calls = std::bind_front(&Caller::end_calls, caller_);
    const std::lock_guard lock(server_.mutex_);
    server_.callers_.emplace(secret_, caller_);
}

CallServer::Registration::~Registration() {
    caller_->close();
    const std::lock_guard lock(server_.mutex_);
    server_.callers_.erase(secret_);
}

void CallServer::Registration::finish() const {
    if (const auto thrown = caller_->close()) std::rethrow_exception(thrown);
}

CallServer::CallServer() {
    const auto admit = [](platform::Descriptor accepted, auto&) -> std::shared_ptr<CallChannel> {
        try {
            return std::make_shared<CallChannel>(std::move(accepted));
        } catch (const std::runtime_error&) {
            return nullptr; // another user, who sees the connection closed
        }
    };
    if (const auto& socket = listener_.socket())
        acceptor_.emplace(socket.get(), admit, std::bind_front(&CallServer::serve, this));
}

void CallServer::serve(const std::shared_ptr<CallChannel>& channel) {
    auto call = channel->receive(max_call_bytes);
    std::shared_ptr<Caller> caller;
    if (const std::lock_guard lock(mutex_); callers_.contains(call.at(0)))
        caller = callers_[call[0]];
    auto reply = caller ? caller->answer(std::move(call), *channel) : job_is_gone();
    channel->send({std::to_string(reply.status), std::move(reply.out), std::move(reply.err)});
}

} // namespace rowq::cli
