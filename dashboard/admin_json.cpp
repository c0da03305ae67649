#include "dashboard/admin_json.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace rowq::dashboard {

namespace {

using nlohmann::json;

void put_count(json& object, const std::string& name, const Count& count) {
    object[name] = count.value;
    if (count.accuracy == Count::Accuracy::exact) return;
    object["accuracy"][name] =
        count.accuracy == Count::Accuracy::at_least ? "at_least" : "estimate";
}

void put_text(json& object, const char* name, const std::string& text) {
    if (!text.empty()) object[name] = text;
}

json json_array(const auto& elements, const auto& convert) {
    json array = json::array();
    for (const auto& element : elements) array.push_back(convert(element));
    return array;
}

// An array, because the order matters and a name may repeat.
json evidence_json(const Evidence& evidence) {
    return json_array(evidence, [](const auto& fact) {
        return json{{"name", fact.first}, {"value", fact.second}};
    });
}

double in_seconds(std::chrono::microseconds duration) {
    return std::chrono::duration<double>(duration).count();
}

json progress_json(const JobProgress& progress) {
    return {{"fraction", progress.fraction}, {"message", progress.message}};
}

json node_json(const WorkflowNode& node) {
    const auto type =
        node.type == WorkflowNode::Type::job_group ? "job_group" : to_string(node.type);
    json object{{"type", type}, {"name", node.name}, {"state", node.state}};
    put_text(object, "kind", node.kind);
    if (node.job_group) object["job_group"] = AdminJson::of(*node.job_group);
    return object;
}

json graph_json(const WorkflowGraph& graph) {
    const auto edge_json = [](const WorkflowGraph::Edge& edge) {
        return json{{"from", edge.from}, {"to", edge.to}, {"relation", to_string(edge.relation)}};
    };
    return {
        {"nodes", json_array(graph.nodes, node_json)},
        {"edges", json_array(graph.edges, edge_json)},
        {"truncated", graph.truncated}};
}

json wait_json(const JobWait& wait) {
    json object{{"target", node_json(wait.target)}, {"ended", wait.ended}, {"failed", wait.failed}};
    if (wait.suffices) object["suffices"] = true;
    if (wait.deadline) object["deadline"] = time_text(*wait.deadline);
    return object;
}

json step_json(const StepInfo& step) {
    json object{
        {"name", step.name},
        {"type", step.type},
        {"state", step.state},
        {"recorded_at", time_text(step.recorded_at)}};
    if (step.value) object["value"] = value_text(*step.value);
    if (step.value_truncated) object["value_truncated"] = true;
    if (step.failed_attempts > 0) object["failed_attempts"] = step.failed_attempts;
    if (step.permanent) object["permanent"] = true;
    if (step.deadline) object["deadline"] = time_text(*step.deadline);
    return object;
}

} // namespace

std::string time_text(Timestamp time) { return format_timestamp(time) + "Z"; }

std::string value_text(const Value& value) {
    if (const auto* time = std::get_if<Timestamp>(&value)) return time_text(*time);
    auto text = as_text(value).value_or("NULL");
    if (is_utf8(text) && text.find('\0') == std::string::npos) return text;
    std::string hex = "\\x";
    for (const char byte : text) hex += fmt::format("{:02x}", static_cast<unsigned char>(byte));
    return hex;
}

json AdminJson::id(const Id& id) const { return column(id.to_value()); }

json AdminJson::column(const Value& value) const {
    if (std::holds_alternative<Null>(value)) return nullptr;
    if (const auto* flag = std::get_if<bool>(&value)) return *flag;
    if (const auto* real = std::get_if<double>(&value)) return *real;
    const auto* integer = std::get_if<std::int64_t>(&value);
    if (integer != nullptr && integers_ == Integers::as_numbers) return *integer;
    return value_text(value);
}

json AdminJson::of(const JobInfo& job) const {
    json object{{"id", nullptr}, {"queue", job.queue}, {"state", to_string(job.state)}};
    if (job.id) object["id"] = id(*job.id);
    put_text(object, "kind", job.kind);
    if (job.partition_key) object["partition_key"] = *job.partition_key;
    if (job.attempt) object["attempt"] = *job.attempt;
    if (job.due_at) object["due_at"] = time_text(*job.due_at);
    if (job.failed_at) object["failed_at"] = time_text(*job.failed_at);
    if (job.worker) object["worker"] = *job.worker;
    if (job.last_error) object["last_error"] = *job.last_error;
    if (job.last_error) object["error_summary"] = error_summary(*job.last_error);
    if (job.payload) object["payload"] = *job.payload;
    if (job.payload_truncated) object["payload_truncated"] = true;
    return object;
}

json AdminJson::of(const WorkerProblem& problem) const {
    json object{{"code", problem.code}, {"message", problem.message}};
    put_text(object, "queue", problem.queue.value_or(""));
    put_text(object, "worker", problem.worker);
    if (problem.job) object["job"] = id(*problem.job);
    return object;
}

json AdminJson::of(const JobDetails& details) const {
    auto object = of(details.job);
    if (details.progress) object["progress"] = progress_json(*details.progress);
    put_text(object, "wait_mark_column", details.wait_mark_column);
    if (details.unique_key) object["unique_key"] = *details.unique_key;
    for (const auto& problem : details.problems) object["problems"].push_back(of(problem));
    for (const auto& [name, value] : details.columns) object["columns"][name] = column(value);
    object["errors"] =
        json_array(details.job.errors, [](const RecordedFailure& one) { return of(one); });
    return object;
}

json AdminJson::of(const RecordedFailure& failure) {
    json object{{"time", failure.time}, {"worker", failure.worker}, {"message", failure.message}};
    if (failure.attempt) object["attempt"] = *failure.attempt;
    put_text(object, "queue", failure.queue);
    return object;
}

json AdminJson::of(const RunRecord& run) const {
    json object{
        {"job", id(run.job)},
        {"queue", run.queue},
        {"outcome", to_string(run.outcome)},
        {"ended_at", time_text(run.ended_at)}};
    put_text(object, "kind", run.kind);
    if (run.partition_key) object["partition_key"] = *run.partition_key;
    if (run.unique_key) object["unique_key"] = *run.unique_key;
    if (run.priority) object["priority"] = *run.priority;
    if (run.attempt > 0) object["attempt"] = run.attempt;
    put_text(object, "worker", run.worker);
    if (const auto start = run.started_at()) object["started_at"] = time_text(*start);
    if (run.run_time) object["run_seconds"] = in_seconds(*run.run_time);
    if (run.wait_time) object["wait_seconds"] = in_seconds(*run.wait_time);
    put_text(object, "error", run.error);
    put_text(object, "error_summary", error_summary(run.error));
    put_text(object, "log", run.log);
    if (run.payload) object["payload"] = value_text(*run.payload);
    if (run.payload_truncated) object["payload_truncated"] = true;
    if (run.headers != "{}") put_text(object, "headers", run.headers);
    return object;
}

json AdminJson::of(const EraseReport& report) const {
    json object{
        {"erased", json::array()},
        {"skipped", json::array()},
        {"remaining", report.remaining},
        {"notes", report.notes}};
    for (const auto& job : report.erased) object["erased"].push_back(id(job));
    for (const auto& job : report.skipped)
        object["skipped"].push_back({{"id", id(job.id)}, {"reason", job.reason}});
    return object;
}

json AdminJson::of(const PushResult& pushed) const {
    return {{"id", id(pushed.id)}, {"outcome", to_string(pushed.outcome)}};
}

json AdminJson::of(const HistorySettings& settings) {
    json object{
        {"enabled", settings.enabled.value()},
        {"payload_bytes", settings.payload_bytes.value()},
        {"log_bytes", settings.log_bytes.value()},
        {"max_age_seconds", settings.max_age.value().count()},
        {"max_bytes", settings.max_bytes.value()}};
    put_text(object, "queue", settings.queue);
    return object;
}

json AdminJson::of(const ErrorGroup& group) const {
    json object{
        {"fingerprint", group.fingerprint}, {"summary", group.summary}, {"queues", group.queues}};
    put_text(object, "kind", group.kind);
    put_count(object, "dead", group.dead);
    put_count(object, "retrying", group.retrying);
    if (group.first_seen) object["first_seen"] = time_text(*group.first_seen);
    if (group.last_seen) object["last_seen"] = time_text(*group.last_seen);
    if (group.example) object["example"] = id(*group.example);
    for (const auto& one : group.variants)
        object["variants"].push_back(
            {{"fingerprint", one.fingerprint}, {"summary", one.summary}, {"jobs", one.jobs}});
    return object;
}

json AdminJson::of(const WorkerInfo& worker) const {
    const auto running_json = [&](const RunningJob& job) {
        json entry{
            {"id", id(job.id)},
            {"queue", job.queue},
            {"started_at", time_text(job.started_at)},
            {"stuck", job.stuck}};
        if (job.progress) entry["progress"] = progress_json(*job.progress);
        return entry;
    };
    const auto subscription_json = [&](const WorkerSubscription& one) {
        json entry{{"queue", one.queue},     {"all_queues", one.all_queues},
                   {"workers", one.workers}, {"busy", one.busy},
                   {"paused", one.paused},   {"running", json_array(one.running, running_json)}};
        if (!one.kinds.empty()) entry["kinds"] = one.kinds;
        if (one.fair) entry["fair"] = true;
        if (const auto time = one.outcomes.succeeded_at) entry["succeeded_at"] = time_text(*time);
        if (one.outcomes.failures > 0) entry["failures"] = one.outcomes.failures;
        put_text(entry, "error", one.error);
        put_text(entry, "worker_pool", one.worker_pool);
        return entry;
    };
    json object{
        {"id", worker.id},
        {"name", worker.name},
        {"version", worker.version},
        {"started_at", time_text(worker.started_at)},
        {"heartbeat_at", time_text(worker.heartbeat_at)},
        {"stopping", worker.stopping},
        {"subscriptions", json_array(worker.subscriptions, subscription_json)}};
    put_text(object, "error", worker.error);
    if (worker.unresponsive) object["unresponsive"] = true;
    for (const auto& problem : worker.problems) object["problems"].push_back(of(problem));
    return object;
}

json AdminJson::of(const Explanation& explanation) const {
    json object{{"notes", explanation.notes}};
    if (explanation.job) object["job"] = of(*explanation.job);
    object["reasons"] = json_array(explanation.reasons, [&](const Reason& reason) {
        json entry{
            {"code", reason.code},
            {"message", reason.message},
            {"evidence", evidence_json(reason.evidence)}};
        put_text(entry, "fix", reason.fix);
        if (reason.blocking_job) entry["blocking_job"] = id(*reason.blocking_job);
        return entry;
    });
    return object;
}

json AdminJson::of(const JobResult& result) const {
    json object{{"id", id(result.id)}, {"state", to_string(result.state)}};
    if (result.value) object["value"] = value_text(*result.value);
    put_text(object, "error", result.error);
    if (result.ended_at) object["ended_at"] = time_text(*result.ended_at);
    return object;
}

json AdminJson::of(const JobWorkflow& workflow) const {
    json object{
        {"waits", json_array(workflow.waits, wait_json)},
        {"steps", json_array(workflow.steps, step_json)},
        {"graph", graph_json(workflow.graph)}};
    if (workflow.result) object["result"] = of(*workflow.result);
    if (workflow.result_truncated) object["result"]["value_truncated"] = true;
    if (workflow.job_group) object["job_group"] = of(*workflow.job_group);
    if (workflow.more_steps) object["more_steps"] = true;
    return object;
}

json AdminJson::of(const JobGroupStatus& group) {
    return {{"name", group.name},           {"state", job_group_state(group)},
            {"complete", group.complete()}, {"pending", group.pending},
            {"done", group.done},           {"failed", group.failed}};
}

json AdminJson::of(const JobGroupDetails& details) {
    auto object = of(details.job_group);
    object["graph"] = graph_json(details.graph);
    return object;
}

json AdminJson::of(const CancelCounts& result) {
    return {{"cancelled", result.cancelled}, {"requested", result.requested}};
}

json AdminJson::of(const QueueStats& queue, Timestamp now) {
    json object{{"queue", queue.queue}, {"paused", queue.paused}};
    for (const JobState state : counted_states) {
        if (const auto count = queue.count(state))
            put_count(object, std::string(to_string(state)), *count);
    }
    for (const auto& kind : queue.kinds) {
        json entry{{"kind", kind.kind}};
        for (const auto& [state, count] : kind.jobs)
            put_count(entry, std::string(to_string(state)), count);
        if (kind.oldest_due) entry["oldest_due_seconds"] = in_seconds(now - *kind.oldest_due);
        object["kinds"].push_back(std::move(entry));
    }
    if (queue.oldest_due) object["oldest_due_seconds"] = in_seconds(now - *queue.oldest_due);
    if (queue.workers) object["workers"] = *queue.workers;
    if (queue.held.value > 0) put_count(object, "held", queue.held);
    return object;
}

json AdminJson::of(const KeyStats& key) {
    json object{{"queue", key.queue}, {"partition_key", key.partition_key}};
    put_count(object, "jobs", key.jobs);
    if (key.hold) object["hold"] = to_string(*key.hold);
    if (key.paused_in_all_queues) object["paused_in_all_queues"] = true;
    if (key.since) object["since"] = time_text(*key.since);
    if (key.until) object["until"] = time_text(*key.until);
    return object;
}

json AdminJson::of(const ScheduleInfo& info) {
    const auto& schedule = info.schedule;
    json object{
        {"name", schedule.name},
        {"queue", schedule.queue},
        {"payload", value_text(schedule.payload)},
        {"missed", to_string(schedule.missed)},
        {"overlap", to_string(schedule.overlap)},
        {"paused", info.paused()}};
    put_text(object, "kind", schedule.kind);
    put_text(object, "cron", schedule.cron);
    if (!schedule.cron.empty()) object["time_zone"] = schedule.time_zone;
    if (schedule.every) object["every_seconds"] = in_seconds(*schedule.every);
    if (schedule.missed == MissedRuns::all) object["max_missed"] = schedule.max_missed;
    if (schedule.expires) object["expires_seconds"] = in_seconds(*schedule.expires);
    if (schedule.priority) object["priority"] = *schedule.priority;
    if (schedule.partition_key) object["partition_key"] = *schedule.partition_key;
    if (schedule.headers != "{}") object["headers"] = json::parse(schedule.headers);
    if (!schedule.columns.empty()) object["columns"] = schedule.columns;
    if (info.declared) object["declared"] = true;
    if (info.retired) object["retired"] = true;
    if (info.next_run) object["next_run"] = time_text(*info.next_run);
    if (info.last_run) object["last_run"] = time_text(*info.last_run);
    if (info.last_job) object["last_job"] = *info.last_job;
    if (info.last_skipped) object["last_skipped"] = time_text(*info.last_skipped);
    put_text(object, "error", info.error);
    return object;
}

json AdminJson::of(const Activity& activity) {
    json object{{"minute", time_text(activity.minute)}, {"started", activity.started},
                {"succeeded", activity.succeeded},      {"dropped", activity.dropped},
                {"retried", activity.retried},          {"dead", activity.dead}};
    if (activity.mean_wait) object["mean_wait_seconds"] = in_seconds(*activity.mean_wait);
    if (activity.max_wait) object["max_wait_seconds"] = in_seconds(*activity.max_wait);
    return object;
}

json AdminJson::of(const RunStats& stats) {
    json object{
        {"queue", stats.queue},
        {"kind", stats.kind},
        {"runs", stats.runs},
        {"failed", stats.failed},
        {"mean_run_seconds", in_seconds(stats.mean_run_time)},
        {"max_run_seconds", in_seconds(stats.max_run_time)},
        {"mean_wait_seconds", in_seconds(stats.mean_wait_time)},
        {"max_wait_seconds", in_seconds(stats.max_wait_time)}};
    if (stats.period) object["period"] = time_text(*stats.period);
    return object;
}

json AdminJson::of(const TableInfo& table) {
    json object{
        {"table", table.table},
        {"database", table.database},
        {"server", table.server},
        {"claim", to_string(table.claim)},
        {"now", time_text(table.now)},
        {"has_queues", table.has_queues},
        {"has_kinds", table.has_kinds},
        {"has_partition_keys", table.has_partition_keys},
        {"has_unique_keys", table.has_unique_keys},
        {"has_due_times", table.has_due_times},
        {"has_dead_state", table.has_dead_state},
        {"keeps_done_jobs", table.keeps_done_jobs},
        {"records_errors", table.records_errors},
        {"has_control_tables", table.has_control_tables}};
    return object;
}

json AdminJson::of(const DoctorReport& report) {
    const auto finding_json = [](const Finding& finding) {
        return json{
            {"code", finding.code},
            {"severity", to_string(finding.severity)},
            {"message", finding.message},
            {"evidence", evidence_json(finding.evidence)},
            {"fix", finding.fix}};
    };
    const auto skipped_json = [](const SkippedCheck& check) {
        return json{{"check", check.check}, {"reason", check.reason}, {"fix", check.fix}};
    };
    return {
        {"healthy", report.healthy()},
        {"findings", json_array(report.findings, finding_json)},
        {"checks", report.checks},
        {"skipped", json_array(report.skipped, skipped_json)}};
}

nlohmann::json limit_json(const Limit& limit) {
    nlohmann::json object{{"queue", limit.queue}, {"per_partition_key", limit.per_partition_key}};
    if (limit.partition_key) object["partition_key"] = *limit.partition_key;
    if (limit.concurrency) object["concurrency"] = *limit.concurrency;
    if (!limit.rate) return object;
    object["rate"] = to_string(*limit.rate);
    object["effective_burst"] = limit.rate->effective_burst();
    if (limit.rate->burst) object["burst"] = *limit.rate->burst;
    return object;
}

nlohmann::json limit_json(const LimitStatus& status) {
    auto object = limit_json(status.limit);
    if (status.limit.concurrency) object["slots_in_use"] = status.slots_in_use;
    object["reached"] = status.reached;
    object["declared"] = status.declared;
    return object;
}

} // namespace rowq::dashboard
