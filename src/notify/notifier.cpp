// The Notifier's background thread, which coalesces and sends notifications.
#include "notify/notifier.hpp"

#include "sql/dialect.hpp"

#include <chrono>
#include <utility>
#include <vector>

namespace rowq::detail::notify {

namespace {

using namespace std::chrono_literals;

// Minimum interval between sends. Limits the notification rate of a busy publisher.
constexpr auto min_send_interval = 5ms;

// Limits on the number of pending queues and on the length of a queue name. Beyond either, the
// notification wakes all queues of the table.
constexpr std::size_t max_queues = 100;
constexpr std::size_t max_queue_name = 100;

} // namespace

std::string channel_of(std::string_view table) {
    const auto dot = table.rfind('.');
    return std::string(dot == std::string_view::npos ? table : table.substr(dot + 1));
}

Notifier::Notifier(db::Database& database, bool enabled)
    : database_(database),
      statement_(enabled ? sql::dialect_for(database.kind()).notify() : std::nullopt) {}

void Notifier::finish() {
    {
        const std::lock_guard lock(mutex_);
        if (std::exchange(finished_, true)) return;
    }
    thread_.request_stop();
    if (thread_.joinable()) thread_.join();
}

void Notifier::schedule(std::string_view table, std::string_view queue) {
    if (!statement_) return;
    const std::lock_guard lock(mutex_);
    if (finished_) return;
    const bool all = queue.size() > max_queue_name || pending_.size() >= max_queues;
    pending_.emplace(channel_of(table), all ? "" : queue);
    if (!thread_.joinable())
        thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
    arrived_.notify_one();
}

std::optional<db::Call> Notifier::transactional_call(
    std::string_view table, std::string_view queue) const {
    if (!statement_) return std::nullopt;
    return call(channel_of(table), std::string(queue.size() > max_queue_name ? "" : queue));
}

db::Call Notifier::call(const std::string& channel, const std::string& queue) const {
    return query::bind(statement_.value(), {.queue = queue, .channel = channel});
}

void Notifier::run(const std::stop_token& stop) {
    std::unique_lock lock(mutex_);
    while (arrived_.wait(lock, stop, [this] { return !pending_.empty(); })) {
        const Queues queues = std::exchange(pending_, {});
        lock.unlock();
        send(queues);
        lock.lock();
        arrived_.wait_for(lock, stop, min_send_interval, [] { return false; });
    }
}

void Notifier::send(const Queues& queues) noexcept try {
    std::vector<db::Call> calls;
    for (const auto& [channel, queue] : queues) calls.push_back(call(channel, queue));
    static_cast<void>(database_.write(calls));
} catch (...) {
    return;
}

} // namespace rowq::detail::notify
