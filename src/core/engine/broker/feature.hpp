// How a feature takes part in the life of a broker. The core knows its features only through this class, and
// through the interfaces that they put into a SubscriptionConfig or into PushHooks.
#pragma once

#include "core/engine/consume/loops/consumer.hpp"
#include "core/engine/publish/push_hooks.hpp"

#include <memory>
#include <string>
#include <vector>

namespace rowq::detail::broker {

using Consumers = std::vector<std::unique_ptr<consume::Consumer>>;

// The broker calls its features in the order in which they were installed. Each call does nothing by default.
// A feature outlives the broker's consumers.
class Feature {
public:
    virtual ~Feature() = default;

    // The checks, which Broker::check() and each try of start() repeat. They throw Error to refuse.
    // prepare() precedes the core's checks of a subscription, and extend() follows them.
    virtual void prepare(consume::SubscriptionConfig& /*config*/) {}
    virtual void extend(consume::SubscriptionConfig& /*config*/, const sql::Catalog& /*catalog*/) {}
    virtual void check(const Consumers& /*consumers*/) {}

    // The start. open() may write to the database, and no job has been claimed yet. If any feature's open()
    // throws, all are told to withdraw() what they have done, and the start may be tried again.
    virtual void open(const Consumers& /*consumers*/) {}
    virtual void withdraw() {}
    virtual void start() {} // starts its services; the consumers are running

    // The shutdown. announce_shutdown() precedes the grace period, and sign_off() follows the last settlement.
    // Neither blocks. wait() returns false if a service still uses the database at the deadline.
    virtual void announce_shutdown() noexcept {}
    virtual void sign_off() {}
    [[nodiscard]] virtual bool wait(runtime::Deadline /*deadline*/) { return true; }
    virtual void stop() noexcept {} // waits for its services; may be repeated, or be the only call

    // These may be called on any thread. The last two are called only after the start.
    virtual void hook_into_pushes(PushHooks& /*hooks*/, const TableSpec& /*table*/) const {}
    virtual void add_problems(std::vector<std::string>& /*problems*/) const {} // for Health
    // Does on the calling thread the work that could make more jobs due now.
    virtual void catch_up() {}
};

// Calls BrokerCore::install() for each feature. rowq::rowq has this function in src/features/install.cpp, and
// rowq::core in core_only.cpp.
void install_features(BrokerCore& core);

} // namespace rowq::detail::broker
