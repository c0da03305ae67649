// rowq stats: shows the size and age of each queue's backlog.
#include "admin/checked_table.hpp"
#include "admin/stats_and_list.hpp"
#include "commands/commands.hpp"

#include <rowq/clock.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <chrono>
#include <map>
#include <memory>
#include <thread>

namespace rowq::cli {

namespace {

using Queues = std::vector<detail::admin::QueueStats>;

std::int64_t waiting(const detail::admin::QueueStats& queue) {
    return queue.due + queue.delayed + queue.running.value_or(0);
}

// `before` holds the backlog sizes of a second ago, for the growth rate. It is null the first time.
void print_queues(
    const Queues& queues, const std::map<std::string, std::int64_t>* before, bool json,
    Timestamp now) {
    std::vector<std::vector<std::string>> cells;
    for (const auto& queue : queues) {
        const std::string running = queue.running ? std::to_string(*queue.running) : "-";
        const auto age = queue.oldest_due ? now - *queue.oldest_due : std::chrono::microseconds{0};
        std::string rate = "-";
        if (before != nullptr && before->contains(queue.queue))
            rate = fmt::format("{:+}", waiting(queue) - before->at(queue.queue));
        if (json) {
            nlohmann::json object{
                {"queue", queue.queue},
                {"due", queue.due},
                {"delayed", queue.delayed},
                {"done", queue.done},
                {"dead", queue.dead}};
            if (queue.running) object["running"] = *queue.running;
            if (queue.oldest_due)
                object["oldest_due_seconds"] = std::chrono::duration<double>(age).count();
            print_json(object);
            continue;
        }
        cells.push_back(
            {queue.queue.empty() ? "-" : queue.queue, std::to_string(queue.due),
             std::to_string(queue.delayed), running, std::to_string(queue.done),
             std::to_string(queue.dead), queue.oldest_due ? format_relative_time(-age) : "-"});
        if (before != nullptr) cells.back().push_back(rate);
    }
    if (json) return;
    std::vector<std::string> head{"QUEUE", "DUE",  "DELAYED",   "RUNNING",
                                  "DONE",  "DEAD", "OLDEST DUE"};
    if (before != nullptr) head.emplace_back("CHANGE/S");
    print_table(head, std::move(cells));
}

void run(const GlobalOptions& globals, bool watch) {
    const auto description = describe(globals);
    const auto database = open_database(globals);
    const auto table = detail::admin::checked_table(*database, detail::Table(description));
    detail::admin::StatsReader reader(*database, table);
    std::map<std::string, std::int64_t> before;
    for (bool first = true;; first = false) {
        const auto now = database_time(database);
        const auto queues = reader.read(now);
        print_queues(queues, watch && !first ? &before : nullptr, globals.json, now);
        flush_output();
        if (!watch) return;
        before.clear();
        for (const auto& queue : queues) before[queue.queue] = waiting(queue);
        std::this_thread::sleep_for(std::chrono::seconds(1));
    }
}

} // namespace

void add_stats(CLI::App& app, const GlobalOptions& globals) {
    const auto watch = std::make_shared<bool>(false);
    auto* stats = app.add_subcommand(
        "stats",
        "Count due, delayed, running, done and dead jobs per queue; show the oldest due job's age");
    stats->footer("Example:\n  rowq stats --watch");
    stats->add_flag(
        "--watch", *watch, "Refresh every second and show the backlog's change, until interrupted");
    stats->callback([&globals, watch] { run(globals, *watch); });
}

} // namespace rowq::cli
