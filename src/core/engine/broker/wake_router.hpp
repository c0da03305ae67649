// Wakes a broker's consumers when jobs may have become due.
#pragma once

#include "core/engine/broker/idle_poller.hpp"
#include "core/engine/broker/notified_queues.hpp"
#include "core/engine/notify/listener.hpp"

#include <map>
#include <memory>
#include <string_view>
#include <utility>

namespace rowq::detail::broker {

// Wake-ups come from publishers in this process, from the Listener and from the IdlePoller.
class WakeRouter {
public:
    WakeRouter(
        const runtime::Runtime& runtime, db::Database& database, Observer& observer,
        const Consumers& consumers, notify::Notifier& notifier);
    ~WakeRouter() { stop(); }

    // Call in this order. Listen before the first claim, so that a job inserted in between is not
    // missed. stop() must follow listen(), even if that throws.
    void listen();
    void start_polling(const notify::TablePolls& tables);
    void stop();

    // An empty `queue` means all queues of the table. Thread safe.
    void wake(std::string_view table, std::string_view queue) const;
    void wake_keys(std::string_view table, const consume::ChangedKeys& keys) const;
    [[nodiscard]] IdlePoller& poller() noexcept { return poller_; }
    [[nodiscard]] NotifiedQueues& notified() noexcept { return notified_; }

private:
    void watch_changes();
    void fall_back_to_polling(std::string_view warning) const;

    db::Database& database_;
    Observer& observer_;
    const Consumers& consumers_;
    const bool has_notifications_;
    NotifiedQueues notified_;
    // The consumers by table and queue name.
    std::map<std::pair<std::string_view, std::string_view>, consume::Consumer*> queues_;
    std::unique_ptr<db::CommitWatcher> changes_; // moved to poller_ by start_polling()
    IdlePoller poller_;
    std::unique_ptr<notify::Listener> listener_;
};

// Calls Wakeups::wake_keys() for the table's subscriptions in all brokers of this process.
void wake_keys_in_process(std::string_view table, const consume::ChangedKeys& keys);

} // namespace rowq::detail::broker
