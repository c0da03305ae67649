// Chooses between notifications and polling, and finds the consumers that a wake-up concerns.
#include "core/engine/broker/wake_router.hpp"

#include "core/engine/notify/notifier.hpp"
#include "core/storage/db/fork.hpp"

#include <rowq/broker.hpp>

#include <algorithm>

namespace rowq::detail {

namespace {

// Publishing through one broker also wakes the others in this process. A broker on another database
// may be woken needlessly, which costs one claim.
struct ActiveRouters {
    std::mutex mutex;
    std::vector<const broker::WakeRouter*> routers;
};

} // namespace

void wake_process(std::string_view table, std::string_view queue) {
    auto& active = db::process_local<ActiveRouters>();
    const std::lock_guard lock(active.mutex);
    for (const auto* router : active.routers) router->wake(table, queue);
}

namespace broker {

void wake_keys_in_process(std::string_view table, const consume::ChangedKeys& keys) {
    auto& active = db::process_local<ActiveRouters>();
    const std::lock_guard lock(active.mutex);
    for (const auto* router : active.routers) router->wake_keys(table, keys);
}

void WakeRouter::wake_keys(std::string_view table, const consume::ChangedKeys& keys) const {
    for (const auto& consumer : consumers_) {
        if (consumer->config().table.name() == table) consumer->wakeups().wake_keys(keys);
    }
}

WakeRouter::WakeRouter(
    const runtime::Runtime& runtime, db::Database& database, Observer& observer,
    const Consumers& consumers, notify::Notifier& notifier)
    : database_(database),
      observer_(observer),
      consumers_(consumers),
      has_notifications_(notifier.is_enabled()),
      notified_(runtime.timeline(), consumers, notifier),
      poller_(runtime, database, observer, consumers) {
    for (const auto& consumer : consumers_)
        queues_[{consumer->config().table.name(), consumer->config().queue}] = consumer.get();
}

void WakeRouter::listen() {
    if (consumers_.empty()) return;
    {
        auto& active = db::process_local<ActiveRouters>();
        const std::lock_guard lock(active.mutex);
        active.routers.push_back(this);
    }
    if (!has_notifications_) return watch_changes();
    if (database_.server().shares_sessions) return fall_back_to_polling(notify::poll_only_warning);
    // A notification stays on the Citus node that the publisher is connected to.
    const auto is_distributed = [](const auto& one) { return one->queue().table.is_distributed(); };
    if (std::ranges::any_of(consumers_, is_distributed)) return fall_back_to_polling({});
    std::set<std::string> channels{std::string(notify::rota_channel)};
    auto interval = std::chrono::milliseconds::max();
    for (const auto& consumer : consumers_) {
        channels.insert(consumer->queue().channel);
        channels.emplace(consumer->queue().table.relation());
        interval = std::min(interval, consumer->config().options->poll_interval);
    }
    const auto report = [this](const Error& error) {
        observer_.on({.type = BrokerEvent::Type::error, .text = error.what(), .error = &error});
    };
    listener_ = std::make_unique<notify::Listener>(
        database_, channels, interval,
        notify::Listener::Callbacks{
            .received = [this](auto notifications) { return notified_.receive(notifications); },
            .paused = [this] { notified_.pause(); },
            .resumed = [this] { notified_.resume(); },
            .lost = report,
            .poll_only = [this] { fall_back_to_polling(notify::poll_only_warning); }});
}

void WakeRouter::watch_changes() try {
    changes_ = database_.watch_commits();
    if (!changes_) fall_back_to_polling({});
} catch (const Error& error) {
    fall_back_to_polling(error.what());
}

void WakeRouter::fall_back_to_polling(std::string_view warning) const {
    if (!warning.empty()) observer_.on({.type = BrokerEvent::Type::warning, .text = warning});
    for (const auto& consumer : consumers_)
        consumer->wakeups().set_notifications(consume::QueuePacer::Notifications::are_missing);
}

void WakeRouter::start_polling(const notify::TablePolls& tables) {
    poller_.start(tables, std::move(changes_));
}

void WakeRouter::stop() {
    poller_.stop();
    listener_.reset();
    auto& active = db::process_local<ActiveRouters>();
    const std::lock_guard lock(active.mutex);
    std::erase(active.routers, this);
}

void WakeRouter::wake(std::string_view table, std::string_view queue) const {
    const std::pair<std::string_view, std::string_view> all(table, ""), first(table, queue);
    if (const auto found = queues_.find(all); found != queues_.end() && !queue.empty())
        found->second->wakeups().wake();
    for (auto found = queues_.lower_bound(first); found != queues_.end(); ++found) {
        if (found->first.first != table) return;
        if (!queue.empty() && found->first.second != queue) return;
        found->second->wakeups().wake();
    }
}

} // namespace broker

} // namespace rowq::detail
