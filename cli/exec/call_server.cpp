#include "exec/call_server.hpp"

#include "duration.hpp"
#include "parsing.hpp"
#include "result_output.hpp"

#include <rowq/failure.hpp>
#include <rowq/workflow.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <exception>
#include <optional>
#include <shared_mutex>
#include <stdexcept>

namespace rowq::cli {

namespace {

constexpr std::size_t max_call_bytes = 16 * max_value_bytes; // more than a command line can hold

CommandOutput job_is_gone() { return {1, "", "rowq: the job of this command is not running\n"}; }

ResultFormat result_format_named(std::string_view name) {
    if (name == "json") return ResultFormat::json;
    return name == "raw" ? ResultFormat::raw : ResultFormat::lines;
}

CommandOutput carry_out_wait(
    const Workflow& workflow, const std::string& name, const CallChannel::Message& arguments) {
    const auto& first = arguments.at(0);
    if (name == "sleep") {
        workflow.sleep(first, parse_duration("rowq job sleep", arguments.at(1)));
        return {};
    }
    if (name == "wait-for-event") {
        std::optional<std::chrono::milliseconds> timeout;
        if (arguments.size() > 1) timeout = parse_duration("--timeout", arguments[1]);
        const auto value = workflow.wait_for_event(first, timeout);
        return {value ? job_done : job_pending, value.value_or("")};
    }
    if (name == "await")
        return result_output(
            workflow.await(std::vector<Id>(arguments.begin() + 1, arguments.end())),
            result_format_named(first));
    if (name == "await-group")
        return {workflow.await_group(first).succeeded() ? job_done : job_dead};
    throw std::runtime_error("the command uses a newer rowq than its worker: restart the worker");
}

} // namespace

std::string unguessable_name() {
    std::array<unsigned char, 16> random{};
    if (getentropy(random.data(), random.size()) != 0)
        throw HandlerNotStarted("a command cannot be started: the system has no random numbers");
    return fmt::format("{:02x}", fmt::join(random, ""));
}

// One run of a command. A background process can make it outlive its deliveries.
class CallServer::Caller {
public:
    Caller(std::span<const Delivery> jobs, bool is_batch) : jobs_(jobs), is_batch_(is_batch) {}

    KillSwitch kill_switch;

    CommandOutput answer(CallChannel::Message call, const std::shared_ptr<CallChannel>& channel) {
        const bool in_step = !call.at(1).empty();
        const auto name = call.at(2);
        call.erase(call.begin(), call.begin() + 3);
        auto reply = guarded(*channel, [&]() -> std::optional<CommandOutput> {
            if (name == "progress") return report_progress(call.at(0), call.at(1));
            if (is_batch_)
                throw std::runtime_error(
                    "with --batch, a command can use neither steps nor waits, and gets its parents "
                    "through --with-parents");
            if (name == "parents") return parents(result_format_named(call.at(0)));
            if (in_step)
                throw std::runtime_error("a step cannot contain a step or a wait: move it outside");
            if (name == "step") return begin_step(call.at(0), channel);
            return carry_out_wait(workflow(), name, call);
        });
        if (reply) return std::move(*reply);
        channel->send({});
        const auto value = channel->receive(max_call_bytes).at(0); // throws if the step has failed
        return guarded(*channel, [&] { return end_step(call[0], value); }).value();
    }

    // Returns the exception that killed the command, if any.
    std::exception_ptr close() {
        closing_ = true;
        const std::lock_guard no_calls(jobs_mutex_);
        jobs_ = {};
        workflow_.reset();
        return thrown_;
    }

private:
    // The command is killed before it gets a reply, so it never sees a wait return early.
    std::optional<CommandOutput> guarded(
        const CallChannel& channel, const std::function<std::optional<CommandOutput>()>& call) {
        const std::shared_lock in_use(jobs_mutex_);
        try {
            if (!jobs_.empty()) return call();
        } catch (const Suspended&) {
            while (waits_for_other_steps(channel))
                std::this_thread::sleep_for(std::chrono::milliseconds(10));
            kill_for_current_exception();
        } catch (...) {
            kill_for_current_exception();
        }
        return job_is_gone();
    }

    void kill_for_current_exception() {
        if (const std::lock_guard lock(mutex_); !thrown_) thrown_ = std::current_exception();
        kill_switch.kill();
    }

    // A job begins to wait only when its parallel steps have ended, or it would have to repeat them.
    bool waits_for_other_steps(const CallChannel& own) {
        const std::lock_guard lock(mutex_);
        std::erase_if(steps_, [&](const auto& step) {
            const auto channel = step.second.lock();
            return !channel || channel.get() == &own || channel->closed();
        });
        return !steps_.empty() && !closing_;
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

    // The uses of one name are told apart by their order, which parallel steps do not have.
    std::optional<CommandOutput> begin_step(
        const std::string& name, const std::shared_ptr<CallChannel>& channel) {
        {
            const std::lock_guard lock(mutex_);
            if (const auto other = steps_[name].lock(); other && !other->closed())
                throw JobFailure(
                    "two steps run at once under one name: give each its own", dead_letter(),
                    "step " + name);
            steps_[name] = channel;
        }
        auto value = workflow().find_step(name);
        if (!value) return std::nullopt;
        return CommandOutput{0, std::move(*value)};
    }

    // `rowq step` stops reading at the limit, so the full size of a longer value is unknown.
    CommandOutput end_step(const std::string& name, const std::string& value) {
        if (value.size() > max_value_bytes)
            throw JobFailure(
                "a step's output exceeds the limit of 1 MiB: print the location of large data instead",
                dead_letter(), "step " + name);
        return {0, workflow().store_step(name, value)};
    }

    std::shared_mutex jobs_mutex_;   // held shared during a call
    std::span<const Delivery> jobs_; // empty once closed
    bool is_batch_;
    std::atomic<bool> closing_ = false;
    std::mutex mutex_; // guards what follows against parallel calls
    std::optional<Workflow> workflow_;
    std::map<std::string, std::weak_ptr<CallChannel>> steps_; // the latest caller of each name
    std::exception_ptr thrown_;
};

CallServer::Registration::Registration(
    CallServer& server, Command& command, std::span<const Delivery> jobs, bool is_batch)
    : server_(server), caller_(std::make_shared<Caller>(jobs, is_batch)) {
    command.environment[worker_socket_variable] = server.name_;
    command.environment[job_secret_variable] = secret_;
    command.environment[step_variable].reset();
    command.kill_switch = &caller_->kill_switch;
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
    const auto admit = [](Descriptor accepted, auto&) -> std::shared_ptr<CallChannel> {
        try {
            return std::make_shared<CallChannel>(std::move(accepted));
        } catch (const std::runtime_error&) {
            return nullptr; // another user, who sees the connection closed
        }
    };
    if (listener_)
        acceptor_.emplace(listener_.get(), 0, admit, std::bind_front(&CallServer::serve, this));
}

void CallServer::serve(const std::shared_ptr<CallChannel>& channel) {
    auto call = channel->receive(max_call_bytes);
    std::shared_ptr<Caller> caller;
    if (const std::lock_guard lock(mutex_); callers_.contains(call.at(0)))
        caller = callers_[call[0]];
    auto reply = caller ? caller->answer(std::move(call), channel) : job_is_gone();
    channel->send({std::to_string(reply.status), std::move(reply.out), std::move(reply.err)});
}

} // namespace rowq::cli
