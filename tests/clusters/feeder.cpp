// The publisher's thread.
#include "feeder.hpp"

#include "support/job_table.hpp"

#include <rowq/publisher.hpp>

#include <chrono>
#include <cstdint>
#include <set>

namespace rowq::test::clusters {

using namespace std::chrono_literals;

Feeder::Feeder(const std::string& url, const std::string& history_file, int keys)
    : log_(history_file),
      keys_(keys),
      thread_([this, url](const std::stop_token& stop) { feed(url, stop); }) {}

void Feeder::stop() {
    thread_.request_stop();
    thread_.join();
}

void Feeder::log_unconfirmed(const History& history) {
    std::set<std::string> logged;
    for (const HistoryLine& line : history.all("pushed")) logged.insert(line.row);
    for (const HistoryLine& line : history.all("start")) {
        if (logged.insert(line.row).second)
            log_.line("pushed", line.row, 1, key_of(std::stoll(line.row)) + " 0");
    }
}

void Feeder::feed(const std::string& url, const std::stop_token& stop) {
    Broker broker(url);
    Publisher<std::string> publisher(broker, describe(ClaimStrategy::lease), "q");
    // The history checker expects jobs in the order of their ids, and retried jobs after them.
    const Timestamp long_ago(24h);
    for (std::int64_t id = 1; !stop.stop_requested(); ++id) {
        const auto next = std::chrono::steady_clock::now() + 250ms;
        try {
            publisher.push(
                "work", {.due_at = long_ago, .columns = {{"id", id}, {"account", key_of(id)}}});
            log_.line("pushed", std::to_string(id), 1, key_of(id) + " 0");
        } catch (const Error& error) {
            log_.line("error", "-", 0, error.what());
        }
        std::this_thread::sleep_until(next);
    }
}

} // namespace rowq::test::clusters
