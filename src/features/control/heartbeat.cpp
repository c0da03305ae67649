#include "features/control/heartbeat.hpp"

#include "core/foundation/base/json_object.hpp"
#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/model/table/description.hpp"

#include <rowq/internal/database.hpp>
#include <rowq/internal/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <exception>
#include <type_traits>

namespace rowq::detail::control {

namespace {

using nlohmann::json;

json id_to_json(const Id& id) {
    return id.is_integer() ? json(id.integer()) : json(rowq::to_string(id));
}

struct MalformedStatus : std::exception {};

std::int64_t required_integer(
    const json& value, std::int64_t min = INT64_MIN, std::int64_t max = INT64_MAX) {
    const auto number = json_integer(value, min, max);
    if (!number) throw MalformedStatus();
    return *number;
}

// A missing array counts as empty.
const json::array_t& array_member(const json& object, const char* key) {
    static const auto& none = never_destroyed<json::array_t>();
    return object.contains(key) ? object[key].get_ref<const json::array_t&>() : none;
}

Id id_from_json(const json& id) {
    return id.is_string() ? Id(id.get<std::string>()) : Id(required_integer(id));
}

std::int64_t age_in_ms(Timestamp time, Timestamp now) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(now - time).count();
}

constexpr std::int64_t century_in_ms = 3'155'760'000'000;

Timestamp time_of_age(const json& object, Timestamp now) {
    const auto age = object.contains("age_ms") ? required_integer(object["age_ms"]) : 0;
    return now - std::chrono::milliseconds(std::clamp<std::int64_t>(age, 0, century_in_ms));
}

json outcomes_to_json(const RecentOutcomes& outcomes, Timestamp now) {
    json object;
    if (outcomes.succeeded_at)
        object["success"] = {
            {"age_ms", age_in_ms(*outcomes.succeeded_at, now)},
            {"longest_ms", outcomes.longest_run.count()}};
    if (outcomes.failed_job)
        object["failure"] = {
            {"age_ms", age_in_ms(outcomes.failed_at, now)},
            {"id", id_to_json(*outcomes.failed_job)},
            {"count", std::min<std::size_t>(outcomes.failures, INT32_MAX)}};
    return object;
}

RecentOutcomes outcomes_from_json(const json& object, Timestamp now) {
    RecentOutcomes outcomes;
    if (const auto success = object.find("success"); success != object.end()) {
        outcomes.succeeded_at = time_of_age(*success, now);
        outcomes.longest_run = std::chrono::milliseconds(
            required_integer(success->at("longest_ms"), 0, century_in_ms));
    }
    if (const auto failure = object.find("failure"); failure != object.end()) {
        outcomes.failed_at = time_of_age(*failure, now);
        outcomes.failed_job = id_from_json(failure->at("id"));
        outcomes.failures =
            static_cast<std::size_t>(required_integer(failure->at("count"), 0, INT32_MAX));
    }
    return outcomes;
}

// A heartbeat lists up to 1,000 jobs per subscription. NaN becomes 0.
JobProgress bounded_progress(double fraction, std::string_view message) {
    constexpr std::size_t max_bytes = 200;
    return {fraction > 0 ? std::min(fraction, 1.0) : 0, shortened(message, max_bytes)};
}

json progress_to_json(const JobProgress& reported) {
    const auto progress = bounded_progress(reported.fraction, reported.message);
    return {{"fraction", progress.fraction}, {"message", progress.message}};
}

std::optional<JobProgress> progress_from_json(const json& job) {
    const auto found = job.find("progress");
    if (found == job.end()) return std::nullopt;
    return bounded_progress(found->value("fraction", 0.0), found->value("message", ""));
}

json problem_to_json(const WorkerProblem& problem) {
    json object{{"code", problem.code}, {"message", mask_passwords(problem.message)}};
    if (problem.queue) object["queue"] = *problem.queue;
    if (problem.job) object["job"] = id_to_json(*problem.job);
    return object;
}

WorkerProblem problem_from_json(const json& object, const std::string& worker) {
    WorkerProblem problem{object.value("code", ""), object.value("message", ""), {}, {}, worker};
    if (object.contains("queue")) problem.queue = object["queue"].get<std::string>();
    if (object.contains("job")) problem.job = id_from_json(object["job"]);
    return problem;
}

// Leaves out default values, because a broker may have thousands of subscriptions.
json subscription_to_json(const WorkerSubscription& one, Timestamp now) {
    json object = json::object();
    const auto put = [&]<class T>(const char* key, const T& value) {
        if (value != T{}) object[key] = value;
    };
    put("queue", one.queue);
    put("all_queues", one.all_queues);
    put("workers", one.workers);
    put("busy", one.busy);
    put("worker_pool", one.worker_pool);
    put("paused", one.paused);
    if (has_groups(one.order)) put("order", to_string(one.order));
    put("fair", one.fair);
    put("has_keys", one.has_keys);
    put("dead_letter", one.dead_letter);
    put("filter", one.filter);
    put("kinds", one.kinds);
    put("error", mask_passwords(one.error));
    put("where", one.where);
    put("batch_wait_ms", one.batch_wait.count());
    put("outcomes", outcomes_to_json(one.outcomes, now));
    for (const auto& id : one.undecodable) object["undecodable"].push_back(id_to_json(id));
    for (const auto& job : one.running) {
        json entry{{"id", id_to_json(job.id)}, {"age_ms", age_in_ms(job.started_at, now)}};
        if (job.queue != one.queue) entry["queue"] = job.queue;
        if (job.stuck) entry["stuck"] = true;
        if (job.progress) entry["progress"] = progress_to_json(*job.progress);
        object["running"].push_back(std::move(entry));
    }
    return object;
}

WorkerSubscription subscription_from_json(const json& object, Timestamp now) {
    WorkerSubscription one;
    const auto get = [&]<class T>(const char* key, T& value) {
        if constexpr (!std::is_same_v<T, std::size_t>)
            value = object.value(key, value);
        else if (object.contains(key))
            value = static_cast<T>(required_integer(object[key], 0, INT32_MAX));
    };
    get("queue", one.queue);
    get("all_queues", one.all_queues);
    get("workers", one.workers);
    get("busy", one.busy);
    get("worker_pool", one.worker_pool);
    get("paused", one.paused);
    one.order = parse_ordering(object.value("order", "")).value_or(Ordering::none);
    get("fair", one.fair);
    get("has_keys", one.has_keys);
    get("dead_letter", one.dead_letter);
    get("filter", one.filter);
    get("kinds", one.kinds);
    get("error", one.error);
    get("where", one.where);
    if (const auto wait = object.find("batch_wait_ms"); wait != object.end())
        one.batch_wait = std::chrono::milliseconds(required_integer(*wait, 0, century_in_ms));
    if (object.contains("outcomes")) one.outcomes = outcomes_from_json(object["outcomes"], now);
    for (const auto& id : array_member(object, "undecodable"))
        one.undecodable.push_back(id_from_json(id));
    for (const auto& job : array_member(object, "running"))
        one.running.push_back(
            {id_from_json(job.at("id")), job.value("queue", one.queue), time_of_age(job, now),
             job.value("stuck", false), progress_from_json(job)});
    return one;
}

} // namespace

std::string encode_status(const WorkerInfo& worker) {
    json status{
        {"age_ms", age_in_ms(worker.started_at, worker.heartbeat_at)},
        {"stopping", worker.stopping},
        {"schema_version", worker.schema_version}};
    for (const auto& one : worker.subscriptions)
        status["subscriptions"].push_back(subscription_to_json(one, worker.heartbeat_at));
    for (const auto& one : worker.problems) status["problems"].push_back(problem_to_json(one));
    if (!worker.declarations.empty()) {
        status["declarations"] = worker.declarations;
        status["declared_us"] = worker.declared_at.time_since_epoch().count();
    }
    return status.dump(-1, ' ', true, json::error_handler_t::replace);
}

void decode_status(std::string_view status, WorkerInfo& worker) {
    const auto reject = [&] {
        worker.subscriptions.clear();
        worker.problems.clear();
        worker.declarations.clear();
        worker.error = "its status in rowq_workers is malformed, too large or nested too deeply";
    };
    worker.started_at = worker.heartbeat_at;
    const auto object = parse_json(status);
    if (!object) return reject();
    try {
        worker.started_at = time_of_age(*object, worker.heartbeat_at);
        worker.stopping = object->value("stopping", false);
        if (const auto version = object->find("schema_version"); version != object->end())
            worker.schema_version = static_cast<int>(required_integer(*version, 1, INT32_MAX));
        if (object->contains("declarations")) {
            object->at("declarations").get_to(worker.declarations);
            worker.declared_at = clamped_time<std::chrono::microseconds>(
                required_integer(object->at("declared_us")));
        }
        for (const auto& one : array_member(*object, "subscriptions"))
            worker.subscriptions.push_back(subscription_from_json(one, worker.heartbeat_at));
        for (const auto& one : array_member(*object, "problems"))
            worker.problems.push_back(problem_from_json(one, worker.name));
    } catch (const json::exception&) {
        reject();
    } catch (const MalformedStatus&) {
        reject();
    }
}

} // namespace rowq::detail::control
