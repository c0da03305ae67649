// Builds a command's input and environment, and maps its exit status to an outcome.
#include "exec/shell_handler.hpp"

#include "base/json_object.hpp"

#include <rowq/schedule.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <condition_variable>
#include <csignal>
#include <mutex>
#include <new>
#include <system_error>

namespace rowq::cli {

namespace {

// Exit codes of a command, after sysexits.h: EX_DATAERR drops, EX_TEMPFAIL retries.
constexpr int drop_code = 65;
constexpr int retry_code = 75;

// True if the system ran out of descriptors, memory, disk space or processes, or if the watchdog
// was killed (broken pipe).
bool is_host_failure(const std::error_code& code) {
    return code == std::errc::too_many_files_open ||
           code == std::errc::too_many_files_open_in_system ||
           code == std::errc::not_enough_memory || code == std::errc::no_space_on_device ||
           code == std::errc::resource_unavailable_try_again || code == std::errc::broken_pipe;
}

// True if the command was terminated because rowq is shutting down. A service manager may signal
// the command before rowq, so this waits briefly for rowq's own signal. Reading the stop token also
// tells a stopping broker to release the job instead of treating it as failed.
bool ended_by_shutdown(const CommandResult& end, const Delivery& delivery) {
    constexpr int shell_sigterm_status = 128 + SIGTERM;
    constexpr std::chrono::milliseconds max_signal_delay{500};
    const bool terminated =
        end.terminated || end.signal == SIGTERM || end.exit_code == shell_sigterm_status;
    if (!terminated || end.timed_out || delivery.maybe_lost()) return false;
    const auto stop = delivery.stop_token();
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any().wait_for(lock, stop, max_signal_delay, [] { return false; });
    return stop.stop_requested();
}

// Passes on the trace context that all jobs have in common, and never the worker's own.
void set_trace_variables(Command& command, std::span<const Delivery> deliveries) {
    auto trace = deliveries.front().trace();
    const auto differs = [&](const Delivery& delivery) { return delivery.trace() != trace; };
    if (std::ranges::any_of(deliveries.subspan(1), differs)) trace = {};
    const auto unless_empty = [](const std::string& value) {
        return value.empty() ? std::nullopt : std::optional(value);
    };
    command.environment.emplace_back("TRACEPARENT", unless_empty(trace.traceparent));
    command.environment.emplace_back("TRACESTATE", unless_empty(trace.tracestate));
}

void set_schedule_variables(Command& command, const Delivery& delivery) {
    const auto run = ScheduledRun::from_headers(delivery.headers());
    std::optional<std::string> name, time; // empty: removed from the environment
    if (run) {
        name = run->schedule;
        time = run->time_text();
    }
    command.environment.emplace_back("ROWQ_SCHEDULE", name);
    command.environment.emplace_back("ROWQ_SCHEDULED_AT", time);
}

} // namespace

Outcome ShellHandler::run(const Payload& payload, const Delivery& delivery) const {
    Command command = this->command(payload.value_or(""), delivery);
    if (options_.row_json) command.input += '\n';
    command.environment.emplace_back("ROWQ_ID", to_string(delivery.id()));
    command.environment.emplace_back("ROWQ_ATTEMPT", std::to_string(delivery.attempt()));
    command.environment.emplace_back("ROWQ_HEADERS", delivery.headers());
    command.environment.emplace_back("ROWQ_PARTITION_KEY", delivery.partition_key());
    set_trace_variables(command, std::span(&delivery, 1));
    set_schedule_variables(command, delivery);
    return run(command, std::span(&delivery, 1));
}

Outcome ShellHandler::run_batch(
    std::span<const Payload> payloads, std::span<const Delivery> deliveries) const {
    using detail::quote_json;
    std::string lines;
    for (std::size_t i = 0; i < payloads.size(); ++i) {
        const auto& delivery = deliveries[i];
        auto headers = delivery.headers();
        if (const auto members = detail::split_json_object(headers))
            headers = detail::join_json_object(*members);
        const auto id = to_string(delivery.id());
        detail::JsonMembers job{
            {"id", std::holds_alternative<std::string>(delivery.id()) ? quote_json(id) : id},
            {"attempt", std::to_string(delivery.attempt())},
            {"queue", quote_json(delivery.queue())},
            {"headers", detail::is_valid_json(headers) ? headers : quote_json(headers)}};
        if (const auto& key = delivery.partition_key())
            job.push_back({"partition_key", quote_json(*key)});
        if (options_.row_json)
            job.push_back({"row", payloads[i].value()});
        else
            job.push_back({"payload", payloads[i] ? quote_json(*payloads[i]) : "null"});
        lines.append(detail::join_json_object(job)).append("\n");
    }
    Command command = this->command(std::move(lines), deliveries.front());
    command.environment.emplace_back("ROWQ_JOBS", std::to_string(payloads.size()));
    set_trace_variables(command, deliveries);
    return run(command, deliveries);
}

Command ShellHandler::command(std::string input, const Delivery& first) const {
    Command made{options_.text,    std::move(input),          {{"ROWQ_QUEUE", first.queue()}},
                 options_.timeout, options_.stdout_to_stderr, options_.captures_stderr};
    for (const auto& name : options_.hidden_variables)
        made.environment.emplace_back(name, std::nullopt);
    return made;
}

// Terminates the command on timeout, after the grace period, if all its jobs may have lost their
// claims, or if one is cancelled.
Outcome ShellHandler::run(const Command& command, std::span<const Delivery> deliveries) const try {
    std::optional<std::chrono::steady_clock::time_point> grace_deadline;
    const auto cancelled = [&] { return std::ranges::find_if(deliveries, &Delivery::cancelled); };
    const auto end = run_command(watchdog_, command, [&] {
        if (std::ranges::all_of(deliveries, &Delivery::maybe_lost)) return true;
        if (cancelled() != deliveries.end()) return true;
        const auto now = std::chrono::steady_clock::now();
        if (!grace_deadline && options_.is_stopping()) grace_deadline = now + options_.grace;
        return grace_deadline && now >= *grace_deadline;
    });
    // A command may catch SIGTERM and exit with 0, although it has not done the work. Reading the
    // stop token makes the broker release the other jobs of a batch without using their attempts.
    if (end.terminated && cancelled() != deliveries.end() &&
        cancelled()->stop_token().stop_requested())
        return retry();
    // Reading the stop tokens likewise saves the attempts of jobs whose leases expired in an outage.
    if (end.terminated && !end.timed_out &&
        std::ranges::all_of(deliveries, &Delivery::maybe_lost)) {
        for (const auto& delivery : deliveries) static_cast<void>(delivery.stop_token());
    }
    if (ended_by_shutdown(end, deliveries.front()))
        throw std::runtime_error("interrupted by shutdown");
    return outcome_of(end, deliveries);
} catch (const std::system_error& error) {
    if (is_host_failure(error.code())) throw detail::HandlerNotStarted(error.what());
    throw;
} catch (const std::bad_alloc&) {
    throw detail::HandlerNotStarted("a command cannot be started: out of memory");
}

// The exception omits standard error, which the log already shows.
Outcome ShellHandler::outcome_of(
    const CommandResult& end, std::span<const Delivery> deliveries) const {
    const bool exited = !end.timed_out && !end.terminated && end.signal == 0;
    if (exited && end.exit_code == 0) return ack();
    if (exited && end.exit_code == drop_code) return drop();
    const auto reason = failure_reason(end);
    const auto message = end.stderr_tail.empty() ? reason : reason + ": " + end.stderr_tail;
    for (const auto& delivery : deliveries)
        detail::Access::state(delivery).failure_message = message;
    if (exited && end.exit_code == retry_code) return retry();
    throw std::runtime_error(reason);
}

std::string ShellHandler::failure_reason(const CommandResult& end) const {
    if (end.timed_out) return fmt::format("timed out after {} ms", options_.timeout->count());
    if (end.terminated) return "the command was terminated before it finished";
    if (end.signal != 0) return fmt::format("killed by signal {}", end.signal);
    return fmt::format("exit status {}", end.exit_code);
}

std::string Utf8Text::decode(std::string_view payload) const {
    try {
        static_cast<void>(nlohmann::json(payload).dump());
    } catch (const nlohmann::json::type_error&) {
        throw std::runtime_error(
            "the payload is not UTF-8 text; use a worker without --batch for binary payloads");
    }
    return std::string(payload);
}

} // namespace rowq::cli
