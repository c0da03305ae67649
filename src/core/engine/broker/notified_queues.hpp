// Turns a broker's notifications into claims, where it is this process's turn; see notify::Rota.
#pragma once

#include "core/engine/consume/loops/consumer.hpp"
#include "core/engine/notify/notifier.hpp"
#include "core/engine/notify/rota.hpp"
#include "core/foundation/runtime/timeline.hpp"

#include <map>
#include <mutex>
#include <span>

namespace rowq::detail::broker {

// Thread safe.
class NotifiedQueues {
public:
    // The consumers and the notifier must outlive this object.
    NotifiedQueues(
        runtime::Timeline timeline, std::span<const std::unique_ptr<consume::Consumer>> consumers,
        notify::Notifier& notifier);

    // The listener calls these three, one at a time; see Listener::Callbacks.
    [[nodiscard]] std::size_t receive(std::span<const db::Notification> notifications);
    void pause();
    void resume();
    // Leaves the consumer's due jobs to other processes. May be called under its mutex.
    void withdraw(consume::Consumer& consumer) { announce(consumer, false); }

private:
    struct Subscriber {
        std::optional<std::uint64_t> rota_id; // empty: it answers every notification
        notify::Rota rota;
    };

    void start_afresh();
    void announce(consume::Consumer& consumer, bool is_free);

    const runtime::Timeline timeline_;
    notify::Notifier& notifier_;
    const std::uint64_t member_id_;
    const bool may_pause_;
    bool is_paused_ = false;
    std::mutex mutex_; // guards the rotas, and is never held during a call to a consumer
    std::map<consume::Consumer*, Subscriber> subscribers_;
};

} // namespace rowq::detail::broker
