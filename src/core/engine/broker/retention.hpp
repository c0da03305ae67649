// Deletes the done and dead jobs of a broker's subscriptions once they are old enough.
#pragma once

#include "core/engine/broker/idle_poller.hpp"
#include "core/foundation/runtime/service.hpp"

#include <memory>
#include <vector>

namespace rowq::detail::broker {

// One service takes turns among the subscriptions that set keep_done() or keep_dead(), and rests
// after each step so that it never keeps the database busy. It skips the tables that another process maintains.
class Retention {
public:
    // Throws `invalid_config` if a subscription cannot prune the jobs that it asks to. The consumers
    // must outlive this object.
    Retention(
        const runtime::Runtime& runtime, const Consumers& consumers,
        const notify::TablePolls& polls);
    ~Retention();
    Retention(const Retention&) = delete;
    Retention& operator=(const Retention&) = delete;

    [[nodiscard]] bool has_work() const noexcept { return !pruners_.empty(); }
    [[nodiscard]] runtime::Service& service() noexcept { return service_; }

private:
    class Pruner;

    [[nodiscard]] runtime::Time step(runtime::Time now);
    // Returns when to go on.
    [[nodiscard]] runtime::Time prune(Pruner& pruner, runtime::Time started) const;

    std::vector<std::unique_ptr<Pruner>> pruners_;
    runtime::Service service_;
};

} // namespace rowq::detail::broker
