#include "exec/call_server.hpp"

#include "duration.hpp"
#include "exec/script_branch.hpp"
#include "foundation/platform/system.hpp"
#include "parsing.hpp"
#include "result_output.hpp"

#include <rowq/failure.hpp>
#include <rowq/workflow.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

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

// False for Suspended, Interrupted and null.
bool is_std_exception(const std::exception_ptr& thrown) try {
    if (thrown) std::rethrow_exception(thrown);
    return false;
} catch (const std::exception&) {
    return true;
} catch (...) {
    return false;
}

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

StepOptions read_step_options(const CallChannel::Message& call) {
    const auto& backoff = call.at(3);
    const auto dots = backoff.find("..");
    if (dots == std::string::npos)
        throw std::runtime_error("--backoff: write the first and the longest delay, as in 1s..1h");
    return {
        parse_number<int>(call.at(2)).value_or(0),
        parse_duration("--backoff", backoff.substr(0, dots)),
        parse_duration("--backoff", backoff.substr(dots + 2)), call.at(1)};
}

// The type of a failure is its exit status. If the channel closes, the step is abandoned.
CommandOutput carry_out_step(
    const Workflow& workflow, const CallChannel::Message& call, const CallChannel& channel) try {
    auto step = workflow.begin_step(call.at(0), read_step_options(call));
    if (const auto& value = step.replayed()) return {0, *value};
    for (;;) {
        CallChannel::Message end;
        try {
            channel.send({});
            end = channel.receive(max_call_bytes);
        } catch (const std::runtime_error&) {
            return job_is_gone();
        }
        const int status = parse_number<int>(end.at(0)).value();
        // `rowq step` stops reading at the limit, so the full size of a longer value is unknown.
        if (end.at(1).size() > max_value_bytes)
            throw JobFailure(
                "a step's output exceeds the limit of 1 MiB: print the location of large data instead",
                dead_letter(), "step " + call[0]);
        if (status == 0) return {0, step.finish(std::move(end[1]))};
        const JobFailure failure(
            "exit status " + end[0], status == job_dead ? dead_letter() : retry());
        if (!step.fail({failure, end[0], end[1]})) return {status, std::move(end[1])};
    }
} catch (const StepFailed& replayed) {
    constexpr int abandoned = 124; // the status of timeout(1), which is the likely cause
    return {
        parse_number<int>(replayed.type()).value_or(abandoned), replayed.data(),
        replayed.details().empty() ? "" : fmt::format("rowq: {}\n", replayed.details())};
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
        ending_.request_stop();
        return !calls_.empty();
    }

    // Returns the exception that killed the command, if any.
    std::exception_ptr close() {
        std::unique_lock lock(mutex_);
        ending_.request_stop();
        for (const auto* channel : calls_) channel->interrupt();
        call_ended_.wait(lock, [&] { return calls_.empty(); });
        workflow_.reset();
        return thrown_;
    }

private:
    // A script may have killed a step and gone on. The workflow must learn of the first before the second.
    bool begin_call(const CallChannel& channel) {
        std::unique_lock lock(mutex_);
        call_ended_.wait(lock, [&] { return std::ranges::none_of(steps_, &CallChannel::closed); });
        if (!ending_.stop_requested()) return calls_.insert(&channel).second;
        if (thrown_) kill_after_steps(lock);
        return false;
    }

    void end_call(const CallChannel& channel, const std::exception_ptr& thrown) {
        std::unique_lock lock(mutex_);
        calls_.erase(&channel);
        steps_.erase(&channel);
        call_ended_.notify_all();
        if (!thrown) return;
        if (ending_.request_stop()) thrown_ = thrown;
        kill_after_steps(lock);
    }

    // Parallel steps may finish if the job will resume. After a mistake, they could be waiting for this call.
    void kill_after_steps(std::unique_lock<std::mutex>& lock) {
        if (!is_std_exception(thrown_)) call_ended_.wait(lock, [&] { return steps_.empty(); });
        kill_switch.kill();
    }

    CommandOutput carry_out(CallChannel::Message call, const CallChannel& channel) {
        const bool in_step = !call.at(1).empty();
        const Branch branch{
            .id = parse_number<std::uint64_t>(call.at(2)).value_or(0),
            .stop = ending_.get_token(),
            .others_are_busy = [this](std::size_t waits) {
                const auto all = callers();
                return all.size() > waits || script_is_busy(all);
            }};
        const auto name = call.at(3);
        call.erase(call.begin(), call.begin() + 4);
        if (name == "mistake") throw JobFailure(call.at(0), dead_letter());
        if (name == "progress") return report_progress(call.at(0), call.at(1));
        if (is_batch_)
            throw std::runtime_error(
                "with --batch, a command can use neither steps nor waits, and gets its parents "
                "through --with-parents");
        if (name == "parents") return parents(result_format_named(call.at(0)));
        if (in_step)
            throw std::runtime_error("a step cannot contain a step or a wait: move it outside");
        if (name != "step") return carry_out_wait(workflow().in_branch(branch), name, call);
        std::unique_lock lock(mutex_);
        steps_.insert(&channel);
        lock.unlock();
        return carry_out_step(workflow().in_branch(branch), call, channel);
    }

    std::set<pid_t> callers() {
        const std::lock_guard lock(mutex_);
        std::set<pid_t> processes;
        for (const auto* channel : calls_) processes.insert(channel->peer());
        return processes;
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
    std::stop_source ending_; // no further call is made, and waits give up
    std::mutex mutex_;        // guards what follows
    std::condition_variable call_ended_;
    std::set<const CallChannel*> calls_, steps_; // in progress; the second is part of the first
    std::optional<Workflow> workflow_;
    std::exception_ptr thrown_;
};

CallServer::Registration::Registration(
    CallServer& server, Command& command, std::span<const Delivery> jobs, bool is_batch)
    : server_(server), caller_(std::make_shared<Caller>(jobs, is_batch)) {
    command.environment[worker_socket_variable] = server.listener_.name();
    command.environment[job_secret_variable] = secret_;
    command.environment[step_variable].reset();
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
