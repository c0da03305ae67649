// Builds a command's input and environment, and maps its exit status to an outcome.
#include "handlers/exec/shell_handler.hpp"

#include "handlers/parsing.hpp"
#include "handlers/result_json.hpp"

#include <rowq/config.hpp>
#include <rowq/internal/database.hpp>
#include <rowq/internal/input.hpp>
#include <rowq/internal/text.hpp>
#include <rowq/schedule.hpp>

#include <fcntl.h>
#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <sys/stat.h>
#include <sysexits.h>

#include <algorithm>
#include <array>
#include <condition_variable>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <mutex>
#include <new>
#include <sstream>
#include <system_error>

namespace rowq::handlers {

namespace {

// True if the system ran out of descriptors, memory, disk space or processes, if the watchdog
// was killed (broken pipe), or if the working directory cannot be entered.
bool is_host_failure(const std::error_code& code) {
    return code == std::errc::too_many_files_open ||
           code == std::errc::too_many_files_open_in_system ||
           code == std::errc::not_enough_memory || code == std::errc::no_space_on_device ||
           code == std::errc::resource_unavailable_try_again || code == std::errc::broken_pipe ||
           code == std::errc::no_such_file_or_directory || code == std::errc::not_a_directory ||
           code == std::errc::permission_denied;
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
    command.environment["TRACEPARENT"] = unless_empty(trace.traceparent);
    command.environment["TRACESTATE"] = unless_empty(trace.tracestate);
}

void set_schedule_variables(Command& command, const Delivery& delivery) {
    const auto run = ScheduledRun::from_headers(delivery.headers());
    std::optional<std::string> name, time; // empty: removed from the environment
    if (run) {
        name = run->schedule;
        time = run->time_text();
    }
    command.environment["ROWQ_SCHEDULE"] = name;
    command.environment["ROWQ_SCHEDULED_AT"] = time;
}

// All jobs of a batch get the same log. Its lines name the first job and the number of others.
void attribute_output(Command& command, std::span<const Delivery> jobs) {
    constexpr std::size_t max_id_bytes = 64;
    command.line_prefix = fmt::format(
        "[job {}{}] ",
        printable(on_one_line(shortened(to_string(jobs.front().id()), max_id_bytes))),
        jobs.size() > 1 ? fmt::format(" +{}", jobs.size() - 1) : "");
    if (std::ranges::none_of(jobs, [](const Delivery& job) { return job.log_limit() > 0; })) return;
    command.log = [jobs](std::string_view lines) {
        for (const auto& job : jobs) job.log(lines);
    };
}

// Removes the whitespace between tokens. Parsing the text would round its numbers.
std::string compact_json(std::string_view valid) {
    std::string compact;
    bool in_string = false, escaped = false;
    for (const char c : valid) {
        if (in_string || c > ' ') compact += c;
        if (c == '"' && !escaped) in_string = !in_string;
        escaped = c == '\\' && !escaped;
    }
    return compact;
}

std::string batch_line(
    const ShellHandler::Payload& payload, const Delivery& job,
    const ShellHandler::Options& options) {
    const auto id = to_string(job.id());
    const auto& headers = job.headers();
    auto line = fmt::format(
        R"({{"id":{},"attempt":{},"queue":{},"headers":{})",
        job.id().is_integer() ? id : quote_json(id), job.attempt(), quote_json(job.queue()),
        is_valid_json(headers) ? compact_json(headers) : quote_json(headers));
    if (!job.kind().empty()) line += R"(,"kind":)" + quote_json(job.kind());
    if (const auto& key = job.partition_key()) line += R"(,"partition_key":)" + quote_json(*key);
    if (options.with_parents) line += ',' + parents_json_member(job);
    if (options.row_json) return line + R"(,"row":)" + payload.value() + "}\n";
    return line + R"(,"payload":)" + (payload ? quote_json(*payload) : "null") + "}\n";
}

std::string long_output_text(std::size_t jobs) {
    return fmt::format(
        "the command's standard output exceeds the limit of 1 MiB for a result{}: print the "
        "location of large data instead, and log to standard error",
        jobs > 1 ? ", or of 64 MiB for a batch" : "");
}

// Throws if one of the jobs requires its result. In a batch, the fault may lie with another job, so the
// jobs are retried.
void omit_results(std::span<const Delivery> jobs, const std::string& reason, bool is_in_batch) {
    for (const auto& job : jobs) {
        if (is_in_batch && job.requires_result()) throw JobFailure(reason);
        job.omit_result(reason);
    }
}

// The output is empty, or has a line for each job.
void set_batch_results(const std::string& output, std::span<const Delivery> jobs) {
    if (output.empty()) return;
    const auto count = std::ranges::count(output, '\n') + (output.ends_with('\n') ? 0 : 1);
    if (count != std::ssize(jobs)) {
        const auto reason = fmt::format(
            "the command printed {} lines for {} jobs; if a job of a batch keeps its result, print "
            "one line for each job or nothing, and log to standard error",
            count, jobs.size());
        return omit_results(jobs, reason, true);
    }
    std::istringstream lines(output);
    for (const auto& job : jobs) {
        std::string line;
        std::getline(lines, line);
        if (line.size() > max_value_bytes)
            omit_results({&job, 1}, long_output_text(jobs.size()), jobs.size() > 1);
        else
            job.set_result(line);
    }
}

} // namespace

// The file in which a command may ask for an outcome. Only the command creates it, so that other
// commands need no writable folder. Its name cannot be guessed, and is never used again.
class OutcomeFile {
public:
    OutcomeFile()
        : path_(
              std::filesystem::absolute(writable_folder()) /
              ("rowq-outcome." + unguessable_name())) {}
    ~OutcomeFile() { unlink(path_.c_str()); }
    OutcomeFile(const OutcomeFile&) = delete;
    OutcomeFile& operator=(const OutcomeFile&) = delete;

    [[nodiscard]] const std::string& path() const noexcept { return path_; }

    // Empty if there is no file. Throws JobFailure if it is unclear what the command asks for.
    [[nodiscard]] std::optional<Outcome> read() const {
        struct stat status {};
        if (lstat(path_.c_str(), &status) != 0) return std::nullopt;
        const platform::Descriptor file(
            open(path_.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
        std::array<char, 256> buffer{};
        const auto size = file ? ::read(file.get(), buffer.data(), buffer.size()) : -1;
        if (size < 0 || status.st_uid != geteuid())
            throw JobFailure("the file ROWQ_OUTCOME cannot be read, or belongs to another user");
        const std::string text(buffer.data(), static_cast<std::size_t>(size));
        if (const auto outcome = parse(text)) return outcome;
        throw JobFailure(
            R"(ROWQ_OUTCOME must hold "retry_after DURATION", "snooze DURATION [pause=key|queue]" or "drop")",
            std::nullopt, text);
    }

private:
    [[nodiscard]] static std::optional<Outcome> parse(const std::string& text) try {
        std::string name, delay, rest, more;
        std::istringstream(Input::of(text, "ROWQ_OUTCOME").text()) >> name >> delay >> rest >> more;
        if (name == "snooze" && rest.starts_with("pause=") && more.empty()) {
            if (const auto pause = parse_pause_scope(rest.substr(rest.find('=') + 1)))
                return snooze(rowq::parse_duration(delay), *pause);
        }
        if (name == "drop" && delay.empty()) return drop();
        if (name == "snooze" && rest.empty()) return snooze(rowq::parse_duration(delay));
        if (name == "retry_after" && rest.empty()) return retry_after(rowq::parse_duration(delay));
        return std::nullopt;
    } catch (const Error&) {
        return std::nullopt;
    }

    std::string path_;
};

Outcome ShellHandler::run(const Payload& payload, const Delivery& delivery) const {
    Command command = this->command(payload.value_or(""), delivery);
    if (options_.row_json) command.input += '\n';
    command.environment["ROWQ_ID"] = to_string(delivery.id());
    command.environment["ROWQ_ATTEMPT"] = std::to_string(delivery.attempt());
    command.environment["ROWQ_HEADERS"] = delivery.headers();
    command.environment["ROWQ_PARTITION_KEY"] = delivery.partition_key();
    command.environment["ROWQ_KIND"] = delivery.kind();
    if (auto& line = command.json_line) {
        line->fields.emplace_back("id", delivery.id());
        if (!delivery.kind().empty()) line->fields.emplace_back("kind", delivery.kind());
    }
    set_trace_variables(command, std::span(&delivery, 1));
    set_schedule_variables(command, delivery);
    if (delivery.keeps_result()) command.max_output = max_value_bytes;
    return run(std::move(command), std::span(&delivery, 1), false);
}

Outcome ShellHandler::run_batch(
    std::span<const Payload> payloads, std::span<const Delivery> deliveries) const {
    std::string lines;
    for (std::size_t i = 0; i < payloads.size(); ++i)
        lines += batch_line(payloads[i], deliveries[i], options_);
    Command command = this->command(std::move(lines), deliveries.front());
    command.environment["ROWQ_JOBS"] = std::to_string(payloads.size());
    if (auto& line = command.json_line)
        line->fields.emplace_back("first_id", deliveries.front().id());
    set_trace_variables(command, deliveries);
    if (std::ranges::any_of(deliveries, &Delivery::keeps_result))
        command.max_output = std::min<std::size_t>(deliveries.size(), 64) * (max_value_bytes + 1);
    return run(std::move(command), deliveries, true);
}

Command ShellHandler::command(std::string input, const Delivery& first) const {
    Command made = options_.command;
    made.input = std::move(input);
    made.environment["ROWQ_QUEUE"] = first.queue();
    if (made.json_line) made.json_line->fields.emplace_back("queue", first.queue());
    return made;
}

// Terminates the command on timeout, after the grace period, if all its jobs may have lost their
// claims, or if one is cancelled.
Outcome ShellHandler::run(
    Command command, std::span<const Delivery> deliveries, bool is_batch) const try {
    command.needs_all_output = std::ranges::any_of(deliveries, &Delivery::requires_result);
    attribute_output(command, deliveries);
    const OutcomeFile outcome_file;
    command.environment["ROWQ_OUTCOME"] = outcome_file.path();
    const CallServer::Registration calls(calls_, command, deliveries, is_batch, options_.table);
    std::optional<std::chrono::steady_clock::time_point> grace_deadline;
    const auto cancelled = [&] { return std::ranges::find_if(deliveries, &Delivery::cancelled); };
    const auto end = run_command(watchdog_, command, [&] {
        if (std::ranges::all_of(deliveries, &Delivery::maybe_lost)) return true;
        if (cancelled() != deliveries.end()) return true;
        const auto now = std::chrono::steady_clock::now();
        if (!grace_deadline && options_.is_stopping()) grace_deadline = now + options_.grace;
        return grace_deadline && now >= *grace_deadline;
    });
    if (!end.terminated && !end.timed_out) calls.finish();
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
    if (end.output_too_long)
        omit_results(deliveries, long_output_text(deliveries.size()), deliveries.size() > 1);
    const auto outcome = outcome_of(end, outcome_file);
    if (outcome != ack() || end.output_too_long) return outcome;
    if (is_batch)
        set_batch_results(end.output, deliveries);
    else
        deliveries.front().set_result(end.output);
    return outcome;
} catch (const std::system_error& error) {
    if (is_host_failure(error.code())) throw HandlerNotStarted(error.what());
    throw;
} catch (const std::bad_alloc&) {
    throw HandlerNotStarted("a command cannot be started: out of memory");
}

// Standard error goes into the failure's details, because the log already shows it.
Outcome ShellHandler::outcome_of(const CommandResult& end, const OutcomeFile& file) const {
    const auto reason = failure_reason(end);
    // Shortens the output once, rather than for each job of a batch.
    const auto details = [&] {
        constexpr std::size_t max_recorded_bytes = 2'000;
        const auto message =
            shortened_error(reason + ": " + mask_passwords(end.stderr_text), max_recorded_bytes);
        return message.substr(reason.size() + 2);
    };
    if (end.timed_out) throw JobTimeout(reason, std::nullopt, details());
    if (end.terminated || end.output_failed || end.signal != 0)
        throw JobFailure(reason, std::nullopt, details());
    auto outcome = file.read();
    if (outcome && outcome->type() != Outcome::Type::retry_after) return *outcome;
    if (!outcome && end.exit_code == EX_OK) return ack();
    if (!outcome && end.exit_code == EX_DATAERR) outcome = dead_letter();
    throw JobFailure(reason, outcome, details());
}

std::string ShellHandler::failure_reason(const CommandResult& end) const {
    if (end.timed_out)
        return fmt::format("timed out after {} ms", options_.command.timeout->count());
    if (end.terminated) return "the command was terminated before it finished";
    if (end.output_failed)
        return "the worker's standard output cannot be written (is it closed or full?)";
    if (end.signal != 0) return fmt::format("killed by signal {}", end.signal);
    if (end.exit_code == EX_OK) return "the command asked for a retry";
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

} // namespace rowq::handlers
