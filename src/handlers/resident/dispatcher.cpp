#include "handlers/resident/dispatcher.hpp"

#include <rowq/internal/text.hpp>
#include <rowq/json.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::handlers::resident {

namespace {

using std::chrono::milliseconds;

std::optional<milliseconds> rounded_up(std::optional<std::chrono::microseconds> duration) {
    return duration ? std::optional(std::chrono::ceil<milliseconds>(*duration)) : std::nullopt;
}

std::vector<Id> read_ids(const Members& call, const std::string& name) {
    const auto texts = call.texts(name);
    return {texts.begin(), texts.end()};
}

StepOptions read_step_options(const Members& call) {
    StepOptions options{
        .key = call.text("key").value_or(""),
        .backoff = rounded_up(call.duration("backoff")),
        .max_backoff = rounded_up(call.duration("max_backoff"))};
    const auto bounded = [](std::int64_t count) {
        return static_cast<int>(std::clamp<std::int64_t>(count, 0, INT32_MAX));
    };
    if (const auto count = call.integer("max_attempts")) options.max_attempts = bounded(*count);
    options.concurrency =
        static_cast<std::size_t>(bounded(call.integer("concurrency").value_or(1)));
    return options;
}

std::optional<OnConflict> read_conflict_policy(const Members& job) {
    const auto name = job.text("on_conflict");
    if (!name) return std::nullopt;
    if (*name == "keep") return OnConflict::keep;
    if (*name == "replace") return OnConflict::replace;
    if (*name == "follow") return OnConflict::follow;
    Members::reject("on_conflict", "keep, replace or follow");
}

NewJob<std::string> read_new_job(const Members& job, const AnyTable& table) {
    PushOptions options{
        .queue = job.text("queue").value_or(table.has(Role::queue) ? "default" : ""),
        .delay = job.time_left("delay"),
        .priority = job.integer("priority"),
        .unique_key = job.text("unique_key"),
        .on_conflict = read_conflict_policy(job),
        .unique_window = job.duration("unique_window"),
        .keep_result = rounded_up(job.duration("keep_result")),
        .expires = rounded_up(job.time_left("expires")),
        .kind = job.text("kind"),
        .trace = {job.text("traceparent").value_or(""), job.text("tracestate").value_or("")},
        .job_group = job.text("job_group"),
        .after = read_ids(job, "after"),
        .after_job_group = job.text("after_job_group"),
        .run_anyway = job.flag("run_anyway")};
    if (const auto since_1970 = job.duration("due_at")) options.due_at = Timestamp(*since_1970);
    if (const auto headers = job.text("headers")) options.headers.emplace(*headers);
    if (const auto key = job.text("partition_key")) options.partition_key = *key;
    for (const auto& [name, value] : job.named_texts("columns")) options.columns[name] = value;
    return {job.bytes("payload").value_or(""), std::move(options)};
}

Json described(const JobResult& result) {
    Json json{
        {"id", to_string(result.id)},
        {"has_integer_id", result.id.is_integer()},
        {"state", to_string(result.state)},
        {"error", result.error}};
    if (result.value) put_bytes(json, "value", *result.value);
    if (result.ended_at)
        json["ended_at"] = static_cast<double>(result.ended_at->time_since_epoch().count()) / 1e3;
    return json;
}

Json described(const StepFailed& failure) {
    return {
        {"code", failure.code()},
        {"message", failure.what()},
        {"details", failure.details()},
        {"trace", failure.trace()},
        {"step", failure.step()}};
}

Json described(const StepResult& result) {
    if (result.failure) return {{"failure", described(*result.failure)}};
    Json json;
    put_bytes(json, "value", result.value);
    return json;
}

Json described(const StepStatement& statement) {
    return {{"sql", statement.sql}, {"needs_row", statement.needs_row}};
}

Json described(const Id& id) { return to_string(id); }

template <class T>
Json described(const std::vector<T>& all) {
    auto json = Json::array();
    for (const auto& one : all) json.push_back(described(one));
    return json;
}

Json value_or_timeout(const std::optional<std::string>& value) {
    Json json{{"timed_out", !value}};
    if (value) put_bytes(json, "value", *value);
    return json;
}

Json wait_for_any(const Workflow& workflow, const Members& call) {
    std::vector<WaitTarget> targets;
    for (const auto& one : call.texts("events")) targets.push_back(WaitTarget::event(one));
    for (const auto& one : call.texts("signals")) targets.push_back(WaitTarget::signal(one));
    for (const auto& one : call.texts("jobs")) targets.push_back(WaitTarget::job(one));
    const auto winner = workflow.wait_for_any(
        call.required_text("name"), targets, rounded_up(call.time_left("timeout")));
    if (!winner) return value_or_timeout(std::nullopt);
    auto json = value_or_timeout(winner->value);
    using enum WaitTarget::Type;
    const auto type = winner->target.type;
    json["winner"] = type == event ? "event" : type == signal ? "signal" : "job";
    json["name"] = winner->target.name;
    if (winner->job) json["result"] = described(*winner->job);
    return json;
}

[[noreturn]] void reject_unknown_call(std::string_view type) {
    throw ProtocolError(fmt::format(
        R"(the message "{}" is not one that rowq takes during a job)",
        printable(shortened(type, 40))));
}

} // namespace

Publisher<std::string> JobTable::publisher() {
    const std::lock_guard lock(mutex_);
    if (!publisher_) publisher_.emplace(broker_, description);
    return *publisher_;
}

Outcome read_outcome(const Members& message) {
    const auto name = message.required_text("outcome");
    if (name == "ack") return ack();
    if (name == "drop") return drop();
    if (name == "retry") return retry();
    if (name == "dead_letter") return dead_letter();
    if (name != "retry_after" && name != "snooze")
        Members::reject("outcome", "ack, drop, retry, retry_after, snooze or dead_letter");
    const auto delay = message.time_left("delay");
    if (!delay) Members::reject("delay", "given for this outcome");
    const auto pause = parse_pause_scope(message.text("pause").value_or("none"));
    if (!pause || (pause != PauseScope::none && name != "snooze"))
        Members::reject("pause", "key or queue, and given only for a snooze");
    return name == "snooze" ? snooze(*delay, *pause) : retry_after(*delay);
}

Json Dispatcher::call(const Json& message) {
    auto reply = carry_out(message.at("type").get<std::string>(), Members(message));
    reply["type"] = "reply";
    return reply;
}

Json Dispatcher::carry_out(std::string_view type, const Members& call) {
    const auto name = [&] { return call.required_text("name"); };
    const auto key = [&] { return call.text("key").value_or(""); };
    const auto value = [&] { return call.bytes("value").value_or(""); };
    const auto& workflows = table_.workflows;
    if (type == "step") return begin_steps(call);
    if (type.starts_with("step_")) return continue_step(type, call);
    if (type == "sleep" || type.starts_with("wait_for_")) return wait(type, call);
    if (type == "push") return push(call);
    if (type == "parents") return {{"results", described(workflow_.parents())}};
    if (type == "added") return {{"applies", workflow_.added(name(), key())}};
    if (type == "removed") return {{"was_done", workflow_.removed(name(), key())}};
    if (type == "send_event")
        return {
            {"is_new", workflows.send_event(name(), value(), rounded_up(call.duration("keep")))}};
    if (type == "send_signal")
        workflows.send_signal(call.required_text("job"), name(), value());
    else if (type == "open_job_group")
        workflows.open_job_group(name());
    else if (type == "close_job_group")
        workflows.close_job_group(name());
    else if (type == "halt")
        halt(call);
    else if (type == "abandon_step")
        steps_.reset();
    else if (type == "end_calls")
        workflow_.close();
    else
        reject_unknown_call(type);
    return {};
}

void Dispatcher::halt(const Members& call) {
    const auto error = call.text("error");
    if (!error) return interrupt();
    workflow_.halt(
        JobFailure(*error, call.flag("dead") ? std::optional(dead_letter()) : std::nullopt));
}

void Dispatcher::obey_timeout() {
    if (has_timed_out_()) interrupt();
}

void Dispatcher::interrupt() {
    workflow_.halt();
    has_interrupted_ = true;
}

// If a call is open already, the workflow refuses this one, and the open one stays.
Json Dispatcher::begin_steps(const Members& call) {
    obey_timeout();
    const auto name = call.required_text("name");
    const auto options = read_step_options(call);
    const auto members = call.texts("parallel");
    const bool is_parallel = call.has("parallel");
    steps_ = is_parallel ? workflow_.begin_parallel(name, members, options)
                         : workflow_.begin_step(name, options);
    attempted_.clear();
    unstarted_ = is_parallel ? members.size() : 1;
    concurrency_ = options.concurrency;
    is_parallel_ = is_parallel;
    transaction_ = Transaction::none;
    return next_steps();
}

Json Dispatcher::continue_step(std::string_view type, const Members& call) {
    const auto index = static_cast<std::size_t>(call.integer("index").value_or(0));
    if (!steps_ || !attempted_.contains(index))
        throw ProtocolError("a message concerns a step that is not being attempted");
    const auto advance_transaction = [&](Transaction from) {
        if (is_parallel_ || transaction_ != from)
            throw ProtocolError("the messages of a step's transaction are out of order");
        transaction_ = from == Transaction::none ? Transaction::begun : Transaction::committing;
    };
    auto value = call.bytes("value").value_or("");
    if (type == "step_begin_transaction") {
        advance_transaction(Transaction::none);
        return {{"statements", described(steps_->first_statements())}};
    }
    if (type == "step_prepare_commit") {
        advance_transaction(Transaction::begun);
        return {{"statements", described(steps_->last_statements(std::move(value)))}};
    }
    if (type == "step_failed") {
        const StepFailed failure(StepFailed::Contents{
            call.text("code").value_or("error"), call.text("message").value_or(""),
            call.text("details").value_or("null"), call.text("trace").value_or("")});
        obey_timeout();
        steps_->fail(index, failure, call.has("outcome") ? read_outcome(call) : retry());
    } else if (type != "step_done") {
        reject_unknown_call(type);
    } else if (transaction_ == Transaction::none) {
        steps_->finish(index, std::move(value));
    } else {
        steps_->end_transaction();
    }
    attempted_.erase(index);
    if (unstarted_ > 0) obey_timeout();
    return next_steps();
}

Json Dispatcher::next_steps() {
    Json reply{{"attempt", Json::array()}};
    for (; unstarted_ > 0 && attempted_.size() < concurrency_; --unstarted_) {
        const auto index = steps_->next();
        if (!index) continue;
        attempted_.insert(*index);
        reply["attempt"].push_back(*index);
    }
    if (attempted_.empty()) reply["results"] = described(std::exchange(steps_, {})->end());
    return reply;
}

Json Dispatcher::wait(std::string_view type, const Members& call) {
    obey_timeout();
    if (type == "wait_for_any") return wait_for_any(workflow_, call);
    if (type == "wait_for_jobs")
        return {{"results", described(workflow_.wait_for_jobs(read_ids(call, "jobs")))}};
    const auto name = call.required_text("name");
    const auto timeout = rounded_up(call.time_left("timeout"));
    if (type == "wait_for_event") return value_or_timeout(workflow_.wait_for_event(name, timeout));
    if (type == "wait_for_signal")
        return value_or_timeout(workflow_.wait_for_signal(name, timeout));
    if (type == "wait_for_job_group") {
        const auto group = workflow_.wait_for_job_group(name);
        return {
            {"succeeded", group.succeeded()},
            {"cancelled", group.cancelled},
            {"done", group.done},
            {"failed", group.failed}};
    }
    if (type != "sleep") reject_unknown_call(type);
    const auto duration = rounded_up(call.time_left("duration"));
    if (!duration) Members::reject("duration", "given");
    workflow_.sleep(name, *duration);
    return {};
}

Json Dispatcher::push(const Members& call) {
    if (!call.has("jobs")) Members::reject("jobs", "an array of objects");
    std::vector<NewJob<std::string>> jobs;
    for (const auto& job : call.objects("jobs"))
        jobs.push_back(read_new_job(job, table_.description));
    const auto publisher = table_.publisher();
    const auto step = call.text("step");
    if (!step) {
        const auto pushed = publisher.push_many(jobs);
        Json reply{{"ids", described(pushed.ids)}, {"outcomes", Json::array()}};
        for (const auto outcome : pushed.outcomes) reply["outcomes"].push_back(to_string(outcome));
        return reply;
    }
    // Another attempt would not mend a job that is refused.
    const auto insert = [&](Tx& tx) {
        try {
            return publisher.push_many(tx, jobs).ids;
        } catch (const Error& error) {
            if (error.code() != ErrorCode::invalid_config && error.code() != ErrorCode::not_found)
                throw;
            throw StepFailed(std::string(to_string(error.code())), error.what());
        }
    };
    obey_timeout();
    try {
        return {{"ids", described(workflow_.step(*step, insert, read_step_options(call)))}};
    } catch (const StepFailed& failure) {
        return {{"failure", described(failure)}};
    }
}

} // namespace rowq::handlers::resident
