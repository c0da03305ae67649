#include "dashboard/operations.hpp"

#include "dashboard/admin_json.hpp"
#include "dashboard/api_error.hpp"
#include "dashboard/job_runs.hpp"
#include "handlers/usage_error.hpp"

#include <rowq/config.hpp>
#include <rowq/internal/text.hpp>

#include <nlohmann/json.hpp>

#include <map>
#include <stdexcept>
#include <utility>

namespace rowq::dashboard {

namespace {

using nlohmann::json;

// These keep responses small, whatever a row holds.
constexpr std::size_t max_preview_bytes = 256;
constexpr std::size_t max_shown_bytes = 64 * 1024;

json to_api(const auto& result) { return AdminJson(AdminJson::Integers::as_strings).of(result); }

json to_api_array(const auto& results) {
    json array = json::array();
    for (const auto& result : results) array.push_back(to_api(result));
    return array;
}

std::optional<std::string> text_of(const json& arguments, const char* name) {
    if (!arguments.contains(name)) return std::nullopt;
    return arguments.at(name).get<std::string>();
}

Id id_of(const json& arguments) { return arguments.at("id").get<std::string>(); }

JobFilter filter_of(const json& arguments) {
    JobFilter filter{
        .state = parse_job_state(text_of(arguments, "state").value_or("")),
        .queue = text_of(arguments, "queue"),
        .error = text_of(arguments, "error"),
        .search = text_of(arguments, "search"),
        .kind = text_of(arguments, "kind"),
        .fingerprint = text_of(arguments, "fingerprint"),
        .partition_key = text_of(arguments, "partition_key")};
    if (arguments.contains("ids")) {
        const auto ids = arguments.at("ids").get<std::vector<std::string>>();
        filter.ids = std::vector<Id>(ids.begin(), ids.end());
    }
    return filter;
}

// Performs a bulk action. A dry run also lists the first jobs that it has counted, for the client to confirm.
json in_bulk(const json& arguments, const std::function<std::int64_t(const BulkOptions&)>& action) {
    constexpr std::size_t max_listed = 100'000;
    BulkOptions options{.dry_run = arguments.value("dry_run", false)};
    if (arguments.contains("limit")) options.limit = arguments.at("limit").get<std::int64_t>();
    json ids = json::array();
    options.counted = [&](const Id& id) {
        if (ids.size() < max_listed)
            ids.push_back(AdminJson(AdminJson::Integers::as_strings).id(id));
    };
    json result{{"count", action(options)}};
    if (options.dry_run) result["ids"] = std::move(ids);
    return result;
}

void shorten_texts(JobInfo& job, std::size_t max_bytes) {
    job.kind = shortened(job.kind, max_bytes);
    if (job.last_error) job.last_error = shortened_error(*job.last_error, max_bytes);
    for (auto& failure : job.errors) failure.message = shortened(failure.message, max_bytes);
}

// Like value_text(), but cuts a long value before converting it.
std::string bounded_text(std::string_view bytes) {
    return value_text(shortened(bytes, max_shown_bytes));
}

// A request must not hold a connection for long, so a search pauses. Its client goes on at the cursor.
class SearchDeadline {
public:
    [[nodiscard]] bool has_passed() const { return std::chrono::steady_clock::now() >= end_; }

private:
    std::chrono::steady_clock::time_point end_ =
        std::chrono::steady_clock::now() + std::chrono::milliseconds(300);
};

// Redaction needs whole payloads, so this comes after it.
void cut_payloads(json& objects) {
    for (auto& object : objects) {
        const auto payload = object.value("payload", "");
        if (payload.size() <= max_preview_bytes) continue;
        const auto preview = shortened(payload, max_preview_bytes);
        object["payload"] = preview.substr(0, preview.rfind("..."));
        object["payload_truncated"] = true;
    }
}

json get_info(const Admin& admin, const json&) { return to_api(admin.info()); }

json list_queues(const Admin& admin, const json&) {
    const auto stats = admin.stats();
    json queues = json::array();
    for (const auto& queue : stats.queues) queues.push_back(AdminJson::of(queue, stats.now));
    return {
        {"now", time_text(stats.now)},
        {"paused", stats.paused},
        {"more_queues", stats.more_queues},
        {"queues", std::move(queues)}};
}

json list_keys(const Admin& admin, const json& arguments) {
    const auto report = admin.keys({text_of(arguments, "queue"), 20});
    return {
        {"now", time_text(report.now)},
        {"largest", to_api_array(report.largest)},
        {"held", to_api_array(report.held)},
        {"more_held", report.more_held}};
}

json get_activity(const Admin& admin, const json& arguments) {
    const std::chrono::minutes period(arguments.value("minutes", 60));
    return {{"minutes", to_api_array(admin.activity(text_of(arguments, "queue"), period))}};
}

json list_jobs(const Admin& admin, const json& arguments, Redaction& redaction) {
    const SearchDeadline deadline;
    std::int64_t searched_rows = 0;
    auto page = admin.list(
        {.filter = filter_of(arguments),
         .limit = static_cast<std::size_t>(arguments.value("limit", 20)),
         .cursor = text_of(arguments, "cursor").value_or(""),
         .payload_bytes = redaction.is_on() ? max_shown_bytes : max_preview_bytes,
         .progress =
             [&](std::int64_t rows) {
                 searched_rows = rows;
                 return !deadline.has_passed();
             },
         .highest_ids_first = true});
    for (auto& job : page.jobs) shorten_texts(job, max_preview_bytes);
    json result{{"now", time_text(page.now)}, {"jobs", to_api_array(page.jobs)}};
    if (!page.next_cursor.empty()) result["next_cursor"] = page.next_cursor;
    if (searched_rows > 0) result["searched_rows"] = searched_rows;
    redaction.apply(result);
    cut_payloads(result["jobs"]);
    return result;
}

std::optional<Timestamp> time_argument(const json& arguments, const char* name) {
    const auto text = text_of(arguments, name);
    if (!text) return std::nullopt;
    if (const auto time = parse_timestamp(*text)) return time;
    throw invalid_request(std::string(name) + " must be a time such as 2026-11-30T15:04:05Z");
}

RunFilter run_filter_argument(const json& arguments) {
    RunFilter filter{
        .job = text_of(arguments, "job"),
        .queue = text_of(arguments, "queue"),
        .kind = text_of(arguments, "kind"),
        .key = text_of(arguments, "key"),
        .host = text_of(arguments, "host"),
        .search = text_of(arguments, "search"),
        .since = time_argument(arguments, "since"),
        .until = time_argument(arguments, "until")};
    if (const auto names = text_of(arguments, "outcome"))
        filter.outcomes = parse_run_outcomes(*names);
    return filter;
}

json bounded_runs(std::vector<RunRecord> runs, std::size_t max_bytes) {
    for (auto& run : runs) {
        run.error = shortened_error(run.error, max_bytes);
        run.headers = shortened(run.headers, max_bytes);
        if (run.log.size() > max_bytes) run.log.replace(0, run.log.size() - max_bytes, "...");
        if (!run.payload || run.payload->size() <= max_shown_bytes) continue;
        run.payload = shortened(*run.payload, max_shown_bytes);
        run.payload_truncated = true;
    }
    return to_api_array(runs);
}

json list_runs(const Admin& admin, const json& arguments, Redaction& redaction) {
    const SearchDeadline deadline;
    json result;
    auto page = admin.history(
        {.filter = run_filter_argument(arguments),
         .limit = static_cast<std::size_t>(arguments.value("limit", 20)),
         .cursor = text_of(arguments, "cursor").value_or(""),
         .progress = [&](Timestamp time) {
             result["searched_to"] = time_text(time);
             return !deadline.has_passed();
         }});
    result["now"] = time_text(page.now);
    result["runs"] = bounded_runs(std::move(page.runs), max_preview_bytes);
    if (page.searched_cut_payloads) result["searched_cut_payloads"] = true;
    if (page.oldest) result["oldest"] = time_text(*page.oldest);
    if (!page.next_cursor.empty()) result["next_cursor"] = page.next_cursor;
    redaction.apply(result);
    cut_payloads(result["runs"]);
    return result;
}

json get_history_settings(const Admin& admin, const json&) {
    return {{"settings", to_api_array(admin.history_settings())}};
}

json get_job_runs(const Admin& admin, const json& arguments) {
    auto row = admin.show(id_of(arguments));
    if (row) shorten_texts(row->job, max_shown_bytes);
    const auto past = read_job_runs(admin, id_of(arguments), row);
    json result{
        {"runs", bounded_runs(past.runs, max_shown_bytes)},
        {"more", past.more},
        {"failures", to_api_array(past.failures)}};
    if (!row && !past.runs.empty()) result["state"] = past.final_state();
    if (past.oldest) result["oldest"] = time_text(*past.oldest);
    if (!past.error.empty()) result["error"] = past.error;
    return result;
}

json get_job(const Admin& admin, const json& arguments) {
    auto details = admin.show(id_of(arguments));
    if (!details) throw ApiError(404, "not_found", "there is no job with this id");
    auto& job = details->job;
    if (job.payload) {
        if (job.payload->size() > max_shown_bytes) job.payload_truncated = true;
        job.payload = bounded_text(*job.payload);
    }
    shorten_texts(job, max_shown_bytes);
    for (auto& column : details->columns) {
        if (const auto* text = std::get_if<std::string>(&column.second))
            column.second = bounded_text(*text);
        else if (const auto* bytes = std::get_if<Bytes>(&column.second))
            column.second =
                bounded_text({reinterpret_cast<const char*>(bytes->data()), bytes->size()});
    }
    return to_api(*details);
}

json explain_job(const Admin& admin, const json& arguments) {
    auto explanation = admin.explain(id_of(arguments));
    explanation.job.reset(); // get_job() returns it, with bounded sizes
    return to_api(explanation);
}

json get_workflow(const Admin& admin, const json& arguments) {
    return to_api(admin.workflow(id_of(arguments)).value_or(JobWorkflow()));
}

json list_job_groups(const Admin& admin, const json& arguments) {
    const auto page = admin.job_groups(text_of(arguments, "after").value_or(""), 50);
    return {{"job_groups", to_api_array(page.job_groups)}, {"more", page.more}};
}

json get_job_group(const Admin& admin, const json& arguments) {
    const auto details = admin.show_job_group(arguments.at("name").get<std::string>());
    if (!details) throw ApiError(404, "not_found", "there is no job group with this name");
    return to_api(*details);
}

json cancel_job_group(const Admin& admin, const json& arguments) {
    return to_api(admin.cancel_job_group(arguments.at("name").get<std::string>()));
}

json remove_from_job_group(const Admin& admin, const json& arguments) {
    admin.remove_from_job_group(arguments.at("name").get<std::string>(), id_of(arguments));
    return {{"count", 1}};
}

json cancel_with_children(const Admin& admin, const json& arguments) {
    return to_api(admin.cancel_with_children(id_of(arguments)));
}

// Returns no names, because redaction may hide them.
json redrive_from_step(const Admin& admin, const json& arguments) {
    const auto step = arguments.at("step").get<std::string>();
    return {
        {"count", admin.redrive_from_step(id_of(arguments), step, arguments.value("dry_run", false))
                      .size()}};
}

json list_errors(const Admin& admin, const json& arguments) {
    constexpr std::size_t max_groups = 200;
    auto groups = admin.error_groups(filter_of(arguments));
    const bool more = groups.size() > max_groups;
    if (more) groups.resize(max_groups);
    return {{"error_groups", to_api_array(groups)}, {"more", more}};
}

json get_run_stats(const Admin& admin, const json& arguments) {
    RunStatsQuery query{.filter = run_filter_argument(arguments)};
    query.filter.since = admin.info().now - std::chrono::minutes(arguments.value("minutes", 60));
    if (arguments.contains("interval_seconds")) {
        query.interval = std::chrono::seconds(arguments.at("interval_seconds").get<std::int64_t>());
        query.by_queue = query.by_kind = false;
    }
    const auto report = admin.run_stats(query);
    return {
        {"now", time_text(report.now)},
        {"since", time_text(report.since)},
        {"truncated", report.since > query.filter.since},
        {"run_stats", to_api_array(report.stats)}};
}

json list_workers(const Admin& admin, const json&) {
    return {
        {"workers", to_api_array(admin.workers())}, {"lost", to_api_array(admin.lost_workers())}};
}

// The latest run of each schedule among those that the filter selects. Reads only one page of the history.
std::map<std::string, RunRecord> latest_scheduled_runs(const Admin& admin, RunFilter filter) {
    std::map<std::string, RunRecord> latest;
    const auto stop = [](Timestamp) { return false; };
    for (auto& run :
         admin.history({.filter = std::move(filter), .limit = 100, .progress = stop}).runs) {
        if (const auto of = ScheduledRun::from_headers(run.headers))
            latest.try_emplace(of->schedule, std::move(run));
    }
    return latest;
}

// For a schedule whose last job has not ended yet, or has left the table.
void add_dead_runs(const Admin& admin, json& schedules) try {
    const auto dead = latest_scheduled_runs(admin, {.outcomes = {RunOutcome::dead}});
    for (auto& one : schedules) {
        const auto found = dead.find(one.at("name").get<std::string>());
        if (found == dead.end() || one.contains("failed_job")) continue;
        const auto& [name, run] = *found;
        const RunFilter later{
            .queue = run.queue,
            .kind = run.kind,
            .outcomes = {RunOutcome::succeeded},
            .since = run.ended_at};
        if (!latest_scheduled_runs(admin, later).contains(name))
            one["failed_job"] = {{"state", "dead"}};
    }
} catch (const Error& error) {
    if (error.cause() != ErrorCause::permission_denied) throw;
}

// Enqueueing can work while every job dies.
void add_failed_jobs(const Admin& admin, json& schedules) {
    std::vector<Id> ids;
    for (const auto& one : schedules) {
        if (one.contains("last_job")) ids.emplace_back(one.at("last_job").get<std::string>());
    }
    if (ids.empty()) return;
    const auto page = admin.list({.filter = {.ids = ids}, .limit = ids.size()});
    for (const auto& job : page.jobs) {
        const bool has_failed =
            job.state == JobState::dead || job.state == JobState::retrying ||
            (job.last_error && job.state != JobState::done && job.state != JobState::cancelled);
        for (auto& one : schedules) {
            if (has_failed && job.id && one.value("last_job", "") == to_string(*job.id))
                one["failed_job"] = {{"state", to_string(job.state)}};
        }
    }
    add_dead_runs(admin, schedules);
}

json list_schedules(const Admin& admin, const json& arguments) {
    auto page = admin.schedules(text_of(arguments, "after").value_or(""), 100);
    for (auto& info : page.schedules)
        info.schedule.payload = shortened(info.schedule.payload, max_preview_bytes);
    auto schedules = to_api_array(page.schedules);
    add_failed_jobs(admin, schedules);
    return {{"now", time_text(page.now)}, {"schedules", std::move(schedules)}, {"more", page.more}};
}

json pause_schedule(const Admin& admin, const json& arguments) {
    return {{"changed", admin.pause_schedule(arguments.at("name").get<std::string>())}};
}

json resume_schedule(const Admin& admin, const json& arguments) {
    return {{"changed", admin.resume_schedule(arguments.at("name").get<std::string>())}};
}

json run_schedule(const Admin& admin, const json& arguments) {
    const auto id = admin.run_schedule(arguments.at("name").get<std::string>());
    return id ? json{{"id", to_string(*id)}} : json::object();
}

json run_doctor(const Admin& admin, const json&) { return to_api(admin.doctor()); }

json pause_queue(const Admin& admin, const json& arguments) try {
    PauseOptions options{.partition_key = text_of(arguments, "partition_key")};
    if (const auto length = text_of(arguments, "for"))
        options.duration = std::chrono::ceil<std::chrono::milliseconds>(
            handlers::parse_option("for", parse_duration, *length));
    return {{"changed", admin.pause(text_of(arguments, "queue"), options)}};
} catch (const handlers::UsageError& error) {
    throw invalid_request(error.what());
}

json resume_queue(const Admin& admin, const json& arguments) {
    return {
        {"changed",
         admin.resume(text_of(arguments, "queue"), text_of(arguments, "partition_key"))}};
}

// Thousands of keys may have their own limit, so the list has only the first, unless it is asked for one.
json list_limits(const Admin& admin, const json& arguments) {
    constexpr std::size_t max_keys = 100;
    const auto wanted = text_of(arguments, "partition_key");
    json limits = json::array();
    std::size_t keys = 0;
    for (const auto& status : admin.limits()) {
        const auto& key = status.limit.partition_key;
        if (wanted ? key == wanted : !key || ++keys <= max_keys)
            limits.push_back(limit_json(status));
    }
    json result{{"limits", std::move(limits)}};
    if (keys > max_keys) result["more_keys"] = true;
    return result;
}

json set_limit(const Admin& admin, const json& arguments) try {
    Limit limit{
        text_of(arguments, "queue").value_or(""), arguments.value("per_partition_key", false)};
    limit.partition_key = text_of(arguments, "partition_key");
    if (arguments.contains("concurrency"))
        limit.concurrency = arguments.at("concurrency").get<std::int64_t>();
    if (const auto rate = text_of(arguments, "rate"))
        limit.rate = handlers::parse_option("rate", parse_rate, *rate);
    if (arguments.contains("burst")) {
        if (!limit.rate) throw invalid_request("a burst needs a rate");
        limit.rate->burst = arguments.at("burst").get<std::int64_t>();
    }
    admin.set_limit(limit);
    return limit_json(limit);
} catch (const handlers::UsageError& error) {
    throw invalid_request(error.what());
}

json delete_limit(const Admin& admin, const json& arguments) {
    const auto queue = text_of(arguments, "queue").value_or("");
    return {
        {"changed", admin.delete_limit(
                        queue, arguments.value("per_partition_key", false),
                        text_of(arguments, "partition_key"))}};
}

json cancel_job(const Admin& admin, const json& arguments) {
    return {{"result", to_string(admin.cancel(id_of(arguments)))}};
}

json delete_job(const Admin& admin, const json& arguments) {
    return {{"result", to_string(admin.delete_job(id_of(arguments)))}};
}

json retry_jobs(const Admin& admin, const json& arguments) {
    const auto filter = filter_of(arguments.at("filter"));
    return in_bulk(
        arguments, [&](const auto& options) { return admin.retry_now(filter, options); });
}

json redrive_jobs(const Admin& admin, const json& arguments) {
    if (!arguments.contains("filter") && !arguments.contains("from"))
        throw invalid_request("body.filter or body.from is required");
    const auto filter = filter_of(arguments.value("filter", json::object()));
    const auto from = text_of(arguments, "from"), to = text_of(arguments, "to");
    return in_bulk(arguments, [&](const auto& options) {
        return from ? admin.redrive_from(*from, filter, options, to)
                    : admin.redrive(filter, options, to);
    });
}

json cancel_jobs(const Admin& admin, const json& arguments) {
    const auto filter = filter_of(arguments.at("filter"));
    return in_bulk(
        arguments, [&](const auto& options) { return admin.cancel_all(filter, options); });
}

json delete_jobs(const Admin& admin, const json& arguments) {
    const auto filter = filter_of(arguments.at("filter"));
    return in_bulk(
        arguments, [&](const auto& options) { return admin.delete_all(filter, options); });
}

} // namespace

json run_operation(std::string_view id, LazyAdmin& source, json arguments, Redaction& redaction) {
    using Operation = json (*)(const Admin&, const json&);
    static constexpr std::pair<std::string_view, Operation> operations[] = {
        {"getInfo", get_info},
        {"listQueues", list_queues},
        {"listKeys", list_keys},
        {"getActivity", get_activity},
        {"getRunStats", get_run_stats},
        {"getJob", get_job},
        {"getJobRuns", get_job_runs},
        {"getHistorySettings", get_history_settings},
        {"explainJob", explain_job},
        {"getWorkflow", get_workflow},
        {"listJobGroups", list_job_groups},
        {"getJobGroup", get_job_group},
        {"cancelJobGroup", cancel_job_group},
        {"removeFromJobGroup", remove_from_job_group},
        {"cancelJobWithChildren", cancel_with_children},
        {"redriveJobFromStep", redrive_from_step},
        {"listErrors", list_errors},
        {"listWorkers", list_workers},
        {"runDoctor", run_doctor},
        {"pause", pause_queue},
        {"resume", resume_queue},
        {"cancelJob", cancel_job},
        {"deleteJob", delete_job},
        {"retryJobs", retry_jobs},
        {"redriveJobs", redrive_jobs},
        {"listLimits", list_limits},
        {"setLimit", set_limit},
        {"deleteLimit", delete_limit},
        {"cancelJobs", cancel_jobs},
        {"deleteJobs", delete_jobs},
        {"listSchedules", list_schedules},
        {"pauseSchedule", pause_schedule},
        {"resumeSchedule", resume_schedule},
        {"runSchedule", run_schedule}};
    redaction.admit(arguments);
    const Admin admin = source.get();
    const LazyAdmin::Permit permit(source);
    if (id == "pushJobAgain") return to_api(source.push_again(id_of(arguments)));
    if (id == "listRuns") return list_runs(admin, arguments, redaction);
    if (id == "listJobs") return list_jobs(admin, arguments, redaction);
    for (const auto& operation : operations) {
        if (operation.first != id) continue;
        auto result = operation.second(admin, arguments);
        redaction.apply(result);
        return result;
    }
    throw std::logic_error("the API has no operation " + std::string(id));
}

} // namespace rowq::dashboard
