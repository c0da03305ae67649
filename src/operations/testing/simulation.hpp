// Moves the time of a test's database, and waits for its brokers.
//
// Going through a day second by second would take minutes, nearly all of it for polls that find nothing. So a test
// skips from one due time to the next. Polls, heartbeats and retention are overdue at each such stop, and run once.
#pragma once

#include "core/engine/broker/broker_core.hpp"
#include "core/foundation/runtime/timeline.hpp"

namespace rowq::detail::testing {

// add() is thread safe. Call the other methods from one thread. TestBroker documents them.
class Simulation {
public:
    using Time = runtime::Time;

    explicit Simulation(std::string name)
        : timeline_(runtime::Timeline::simulate(std::move(name))) {}

    // The broker takes part until the result, which does not own it, is destroyed.
    [[nodiscard]] std::shared_ptr<BrokerCore> add(BrokerCore& broker);

    void check_skip(std::chrono::microseconds by) const;
    void jump(std::chrono::microseconds by, std::chrono::milliseconds limit);
    void wait_until_quiet(std::chrono::milliseconds limit);
    // These return `never` if there is no such time.
    [[nodiscard]] Time next_due_time() const;
    [[nodiscard]] Time held_until() const;

private:
    [[nodiscard]] std::vector<BrokerCore*> running_brokers() const;
    [[nodiscard]] std::vector<consume::Consumer*> consumers() const;
    [[nodiscard]] std::size_t finished_deliveries() const;
    [[nodiscard]] bool run_due_work(runtime::Deadline deadline) const; // false at the deadline
    [[nodiscard]] std::vector<Time> due_times_of(BrokerCore& broker) const;
    void warn_about_server_clock(BrokerCore& broker);
    [[noreturn]] void throw_busy(std::chrono::milliseconds limit) const;

    const runtime::Timeline timeline_;
    Time done_until_ = timeline_.now(); // the brokers have done what was due until then
    std::size_t deliveries_when_quiet_ = 0;
    bool has_warned_ = false;
    mutable std::mutex mutex_; // guards brokers_
    std::vector<std::weak_ptr<BrokerCore>> brokers_;
};

// What the broker's clock shows at `time`. Empty for `never`.
[[nodiscard]] std::optional<Timestamp> by_clock_of(const BrokerCore& broker, runtime::Time time);

} // namespace rowq::detail::testing
