#include "control/heartbeat.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rowq::detail::control {

namespace {

using nlohmann::json;

json id_to_json(const Id& id) {
    return std::visit([](const auto& key) { return json(key); }, id);
}

Id id_from_json(const json& id) {
    return id.is_string() ? Id(id.get<std::string>()) : Id(id.get<std::int64_t>());
}

std::int64_t age_in_ms(Timestamp time, Timestamp now) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(now - time).count();
}

Timestamp time_of_age(const json& object, Timestamp now) {
    constexpr std::int64_t century_in_ms = 3'155'760'000'000;
    const auto age = object.value("age_ms", std::int64_t{0});
    return now - std::chrono::milliseconds(std::clamp<std::int64_t>(age, 0, century_in_ms));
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
    put("fifo_order", one.fifo_order);
    put("ordered_by_key", one.ordered_by_key);
    put("unordered_keys", one.unordered_keys);
    put("fair", one.fair);
    put("dead_letter", one.dead_letter);
    put("filter", one.filter);
    put("error", one.error);
    for (const auto& id : one.undecodable) object["undecodable"].push_back(id_to_json(id));
    for (const auto& job : one.running) {
        json entry{{"id", id_to_json(job.id)}, {"age_ms", age_in_ms(job.started_at, now)}};
        if (job.queue != one.queue) entry["queue"] = job.queue;
        if (job.stuck) entry["stuck"] = true;
        object["running"].push_back(std::move(entry));
    }
    return object;
}

WorkerSubscription subscription_from_json(const json& object, Timestamp now) {
    WorkerSubscription one;
    const auto get = [&](const char* key, auto& value) { value = object.value(key, value); };
    get("queue", one.queue);
    get("all_queues", one.all_queues);
    get("workers", one.workers);
    get("busy", one.busy);
    get("worker_pool", one.worker_pool);
    get("paused", one.paused);
    get("fifo_order", one.fifo_order);
    get("ordered_by_key", one.ordered_by_key);
    get("unordered_keys", one.unordered_keys);
    get("fair", one.fair);
    get("dead_letter", one.dead_letter);
    get("filter", one.filter);
    get("error", one.error);
    for (const auto& id : object.value("undecodable", json::array()))
        one.undecodable.push_back(id_from_json(id));
    for (const auto& job : object.value("running", json::array()))
        one.running.push_back(
            {id_from_json(job.at("id")), job.value("queue", one.queue), time_of_age(job, now),
             job.value("stuck", false)});
    return one;
}

} // namespace

std::string encode_status(const WorkerInfo& worker) {
    json status{
        {"age_ms", age_in_ms(worker.started_at, worker.heartbeat_at)},
        {"stopping", worker.stopping}};
    for (const auto& one : worker.subscriptions)
        status["subscriptions"].push_back(subscription_to_json(one, worker.heartbeat_at));
    return status.dump(-1, ' ', true, json::error_handler_t::replace);
}

void decode_status(std::string_view status, WorkerInfo& worker) try {
    worker.started_at = worker.heartbeat_at;
    const auto object = json::parse(status);
    worker.started_at = time_of_age(object, worker.heartbeat_at);
    worker.stopping = object.value("stopping", false);
    for (const auto& one : object.value("subscriptions", json::array()))
        worker.subscriptions.push_back(subscription_from_json(one, worker.heartbeat_at));
} catch (const json::exception&) {
    return;
}

} // namespace rowq::detail::control
