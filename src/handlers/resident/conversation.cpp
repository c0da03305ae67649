#include "handlers/resident/conversation.hpp"

#include <fmt/format.h>

#include <array>

namespace rowq::handlers::resident {

using namespace std::chrono_literals;

namespace {

// A process that has closed its connection is usually exiting, and its own status says more than a kill would.
constexpr auto exit_time = 1s;

Json error_reply(std::string_view code, const char* message, bool outcome_unknown = false) {
    return {
        {"type", "error"},
        {"code", code},
        {"message", message},
        {"outcome_unknown", outcome_unknown}};
}

} // namespace

Json describe_job(const Delivery& job, const JobSettings& settings) {
    return {{"id", to_string(job.id())},
            {"has_integer_id", job.id().is_integer()},
            {"kind", job.kind()},
            {"handler", settings.handler.empty() ? job.kind() : settings.handler},
            {"queue", job.queue()},
            {"attempt", job.attempt()}};
}

// The halt overrides the snooze, so that the history says `interrupted`.
Outcome release(const Delivery& job) {
    Workflow(job).halt();
    return snooze(0s);
}

void Conversation::talk(const std::optional<std::string>& payload) {
    auto message = describe_job(job_, settings_);
    message["type"] = "job";
    message["headers"] = job_.headers();
    message["keeps_result"] = job_.keeps_result();
    if (const auto& key = job_.partition_key()) message["partition_key"] = *key;
    try {
        worker_.channel.send(message, payload);
        was_sent_ = true;
        report_ = answer_calls();
    } catch (const ChannelClosed& closed) {
        was_undelivered_ = !was_sent_ && !closed.is_within_message;
        return wait_for_process(exit_time);
    } catch (
        const std::exception& error) { // also if memory has run out, as the handler must not go on
        violation_ = error.what();
        worker_.expel(ProtocolError(violation_));
        return wait_for_process(exit_time);
    }
    std::unique_lock lock(mutex_);
    has_ended_ = true;
    if (!was_signalled_) {
        kill_at_.reset();
        return;
    }
    // The signal may have left a thread or a child at work on this job.
    lock.unlock();
    worker_.channel.interrupt();
    wait_for_process(settings_.kill_after);
}

void Conversation::wait_for_process(std::chrono::milliseconds patience) {
    std::unique_lock lock(mutex_);
    has_ended_ = true;
    kill_at_ = std::min(kill_at_.value_or(Time::max()), Clock::now() + patience);
    lock.unlock();
    ending_ = worker_.process->wait_for_end();
}

Conversation::Report Conversation::answer_calls() {
    for (;;) {
        const auto message = worker_.channel.receive();
        const Members members(message);
        if (const auto& type = message.at("type"); type == "log") {
            job_.log(members.required_text("text"));
        } else if (type == "progress") {
            job_.set_progress(
                members.number("fraction").value_or(0), members.text("message").value_or(""));
        } else if (type != "outcome") {
            worker_.channel.send(answer(message));
        } else {
            if (members.flag("ready")) worker_.ready_since = Clock::now();
            const bool was_interrupted = members.text("outcome") == "interrupted";
            if (was_interrupted && dispatcher_ && was_asked_to_stop())
                static_cast<void>(dispatcher_->call({{"type", "halt"}}));
            return {
                .outcome = was_interrupted ? std::nullopt : std::optional(read_outcome(members)),
                .error = members.text("error"),
                .result = members.bytes("result"),
                .result_error = members.text("result_error"),
                .details = members.text("details").value_or("")};
        }
    }
}

Json Conversation::answer(const Json& call) try {
    if (!dispatcher_)
        dispatcher_.emplace(job_, *settings_.table, [this] { return cause_ == Cause::timed_out; });
    // Such a job would be given back for ever, and never use an attempt.
    if (call.at("type") == "halt" && !Members(call).has("error") && !was_asked_to_stop())
        return dispatcher_->call({{"type", "halt"}, {"error", "the handler has stopped unasked"}});
    return dispatcher_->call(call);
} catch (const Suspended&) {
    return error_reply("suspended", "the job has to wait");
} catch (const Interrupted&) {
    was_call_interrupted_ = true;
    return error_reply("interrupted", "the job has to stop");
} catch (const JobFailure& failure) {
    return error_reply("job_failure", failure.what());
} catch (const Error& error) {
    return error_reply(to_string(error.code()), error.what(), error.outcome_unknown());
}

bool Conversation::was_asked_to_stop() const {
    const std::lock_guard lock(mutex_);
    return cause_ != Cause::none || knows_of_shutdown_ || was_call_interrupted_;
}

Conversation::Cause Conversation::cause_to_stop(Time now, Shutdown shutdown) const {
    if (job_.cancelled()) return Cause::cancelled;
    if (settings_.timeout && now - started_at_ >= *settings_.timeout) return Cause::timed_out;
    if (job_.maybe_lost()) return Cause::lost;
    return shutdown == Shutdown::after_grace ? Cause::stopped : Cause::none;
}

void Conversation::watch(Time now, Shutdown shutdown) {
    const std::lock_guard lock(mutex_);
    if (kill_at_ && now >= *kill_at_) {
        kill_at_.reset();
        const auto id = to_string(job_.id());
        has_killed_ |= worker_.process->kill(
            cause_ == Cause::none ? "it has closed its connection during job " + id
                                  : "job " + id + " did not stop when it was asked to");
    }
    if (has_ended_) return;
    if (cause_ == Cause::none) {
        cause_ = cause_to_stop(now, shutdown);
        if (cause_ != Cause::none) kill_at_ = now + settings_.kill_after;
    }
    if (!was_sent_) return; // a worker ignores a request that precedes its job
    if (shutdown != Shutdown::none && !knows_of_shutdown_)
        knows_of_shutdown_ = worker_.channel.try_send({{"type", "stopping"}});
    if (cause_ == Cause::none || knows_cause_) return;
    constexpr std::array names{"", "timed_out", "cancelled", "lost", "stopped"};
    knows_cause_ = worker_.channel.try_send(
        {{"type", "stop"}, {"cause", names.at(static_cast<std::size_t>(cause_.load()))}});
    was_signalled_ = knows_cause_ && worker_.hello->stop_signal != 0;
    if (!was_signalled_) return;
    worker_.process->retire(fmt::format("job {} is interrupted", to_string(job_.id())));
    worker_.process->send_signal(worker_.pid, worker_.hello->stop_signal);
}

Outcome Conversation::conclude(bool is_stopping) try {
    const auto outcome = report_ ? conclude_from(*report_) : conclude_from(*ending_, is_stopping);
    dispatcher_.reset();
    return outcome;
} catch (const JobFailure& failure) {
    // Otherwise the job's error would only say that its step was abandoned.
    if (dispatcher_ && dispatcher_->has_open_step()) Workflow(job_).halt(failure);
    dispatcher_.reset();
    throw;
}

Outcome Conversation::conclude_from(const Report& report) const {
    const auto outcome = report.outcome.value_or(retry());
    const bool has_failed =
        outcome != ack() && outcome != drop() && outcome.type() != Outcome::Type::snooze;
    const auto chosen = has_failed && outcome != retry() ? std::optional(outcome) : std::nullopt;
    if (cause_ == Cause::timed_out &&
        (has_failed || (dispatcher_ && dispatcher_->has_interrupted())))
        throw timeout(report.error.value_or("the handler has stopped"), chosen, report.details);
    if (outcome == ack() && report.result_error) job_.omit_result(*report.result_error);
    if (outcome == ack() && report.result) job_.set_result(*report.result);
    if (!has_failed) return outcome;
    if (cause_ != Cause::none || (!report.outcome && was_asked_to_stop())) return release(job_);
    throw JobFailure(report.error.value_or("the handler has failed"), chosen, report.details);
}

// Which of a process's jobs has made it die is unknown, so all of them fail.
Outcome Conversation::conclude_from(const Process::Ending& ending, bool is_stopping) const {
    if (!violation_.empty()) throw JobFailure("the handler has broken the protocol: " + violation_);
    const auto how = "the handler's process " + ending.how;
    if (cause_ == Cause::timed_out) throw timeout(how, std::nullopt, ending.last_output);
    const bool was_bystander = ending.was_killed && !has_killed_;
    if (cause_ != Cause::none || was_bystander || was_undelivered_ ||
        (is_stopping && ending.was_terminated))
        return release(job_);
    throw JobFailure(how, std::nullopt, ending.last_output);
}

JobTimeout Conversation::timeout(
    const std::string& then, std::optional<Outcome> outcome, std::string details) const {
    return JobTimeout(
        fmt::format("timed out after {} ms: {}", settings_.timeout.value().count(), then), outcome,
        std::move(details));
}

} // namespace rowq::handlers::resident
