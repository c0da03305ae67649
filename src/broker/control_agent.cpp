#include "broker/control_agent.hpp"

#include <algorithm>
#include <exception>
#include <map>
#include <string_view>
#include <utility>

namespace rowq::detail::broker {

ControlAgent::ControlAgent(
    db::Database& database, const Consumers& consumers, std::list<cron::ScheduleRunner>& runners)
    : database_(database), runners_(runners) {
    std::map<std::string_view, std::vector<consume::Consumer*>> by_table;
    for (const auto& consumer : consumers)
        by_table[consumer->config().table.name()].push_back(consumer.get());
    for (auto& [name, subscribers] : by_table) try {
            tables_.emplace_back(std::move(subscribers))
                .read_directives(EventFd::Time::clock::now());
            tables_.back().check_limits();
        } catch (const Error& error) {
            throw error.at(name, "");
        }
}

void ControlAgent::start() {
    if (!tables_.empty() || !runners_.empty())
        thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

void ControlAgent::stop() {
    constexpr std::chrono::seconds sign_off_timeout{1};
    if (!thread_.joinable()) return;
    thread_.request_stop();
    stopped_.set();
    if (finished_.get_future().wait_for(sign_off_timeout) == std::future_status::timeout) {
        database_.set_shutdown_deadline(EventFd::Time::clock::now());
        database_.close();
    }
    thread_.join();
}

void ControlAgent::run(const std::stop_token& stop) {
    auto now = EventFd::Time::clock::now();
    for (auto& table : tables_) table.write_state(now, false); // the directives are fresh
    poll_schedules(now);
    for (;;) {
        stopped_.wait(-1, now + control::sync_interval);
        if (stop.stop_requested()) break;
        now = EventFd::Time::clock::now();
        synchronize();
        poll_schedules(now);
    }
    for (auto& table : tables_) table.sign_off();
    finished_.set_value();
}

// Reads before it writes, because directives are urgent and writes can wait for locks.
void ControlAgent::synchronize() {
    const auto now = EventFd::Time::clock::now();
    std::string error;
    for (auto& table : tables_) try {
            table.read_directives(now);
        } catch (const std::exception& failure) {
            error = failure.what();
        }
    error_.set(error);
    for (auto& table : tables_) table.write_state(now, stopping_);
}

// Sends nothing for a table that is known to have no control tables.
void ControlAgent::poll_schedules(EventFd::Time now) {
    for (auto& runner : runners_) {
        const auto table = std::ranges::find(tables_, runner.table_name(), &TableAgent::table_name);
        if (table == tables_.end() || table->has_control_tables()) runner.poll(now);
    }
}

} // namespace rowq::detail::broker
