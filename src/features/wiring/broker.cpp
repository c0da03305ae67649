// Implements rowq::Broker by forwarding to BrokerCore, and plugs in what is built on the core.
#include "engine/broker/broker_core.hpp"
#include "features/workflow/effects.hpp"
#include "features/workflow/workflow.hpp"
#include "foundation/runtime/deadline.hpp"
#include "storage/query/server_clock.hpp"

#include <rowq/broker.hpp>

#include <utility>

namespace rowq {

namespace {

detail::BrokerCore& owned_core(detail::BrokerCore& core) {
    core.process().check("broker");
    return core;
}

} // namespace

Broker::Broker(std::string_view url, const BrokerOptions& options)
    : core_(std::make_unique<detail::BrokerCore>(url, detail::Access::config(options))) {
    core_->set_component(detail::workflow::make_component(*core_));
}
Broker::Broker(Broker&&) noexcept = default;
Broker& Broker::operator=(Broker&& other) noexcept {
    Broker previous(std::move(other));
    core_.swap(previous.core_);
    return *this;
}
Broker::~Broker() {
    if (!core_) return;
    if (!core_->process().is_current()) {
        detail::db::leak_inherited(core_);
    } else if (core_->is_called_by_handler()) {
        // A handler has called exit(), and cannot wait for itself. The other threads still need the core.
        core_.release()->stop_in_background();
    }
}

void Broker::schedule(const AnyTable& table, const Schedule& schedule) {
    owned_core(*core_).declare(detail::TableSpec(detail::Access::description(table)), schedule);
}

void Broker::check() { owned_core(*core_).check(); }
void Broker::start() { owned_core(*core_).start(); }
void Broker::run() { owned_core(*core_).run(); }
void Broker::stop() {
    if (core_->process().is_current()) core_->stop();
}
void Broker::abort_database_calls() {
    if (core_->process().is_current())
        core_->database()->set_shutdown_deadline(detail::runtime::Deadline::after({}).time());
}
void Broker::request_stop() noexcept {
    if (core_->process().is_current()) core_->request_stop();
}
std::uint64_t Broker::conflicts() const noexcept { return core_->database()->conflicts(); }
Health Broker::health() const { return owned_core(*core_).health(); }
void Broker::wake(std::string_view table, std::string_view queue) {
    if (core_->process().is_current()) core_->wake(table, queue);
}

Subscription Broker::add(
    const detail::Description& table, std::string queue, bool row_mode, detail::Handler handler) {
    auto options = std::make_shared<detail::SubscriptionOptions>();
    owned_core(*core_).add(
        {detail::TableSpec(table), std::move(queue), row_mode, std::move(handler), options});
    return detail::Access::make<Subscription>(std::move(options));
}

Subscription Broker::add_all_fifo_groups(
    const detail::Description& description, bool row_mode, detail::Handler handler) {
    auto options = std::make_shared<detail::SubscriptionOptions>();
    detail::TableSpec table(description);
    table.read_all_fifo_groups();
    owned_core(*core_).add({std::move(table), {}, row_mode, std::move(handler), options});
    return detail::Access::make<Subscription>(std::move(options));
}

namespace detail {
std::weak_ptr<db::Database> database_of(Broker& broker) {
    return owned_core(detail::Access::core(broker)).database();
}
std::shared_ptr<const Clock> clock_of(Broker& broker) {
    return detail::Access::core(broker).clock();
}
std::weak_ptr<notify::Notifier> notifier_of(Broker& broker) {
    return detail::Access::core(broker).notifier();
}
std::weak_ptr<Observer> observer_of(Broker& broker) {
    return detail::Access::core(broker).observer();
}
const std::vector<std::shared_ptr<Middleware>>& middleware_of(Broker& broker) {
    return detail::Access::core(broker).middleware();
}
PushEffectsByTable push_effects_of(BrokerCore& core) {
    return [database = std::weak_ptr(core.database()),
            clock = query::estimated_clock(*core.database()), broker_clock = core.clock(),
            notifier = std::weak_ptr(core.notifier())](const TableSpec& table) {
        return workflow::push_effects(
            std::make_shared<workflow::Store>(database, clock, notifier, table, broker_clock));
    };
}
PushEffectsByTable push_effects_of(Broker& broker) {
    return push_effects_of(owned_core(Access::core(broker)));
}
control::TransitionEffects control::transition_effects_of(Broker& broker, const TableSpec& table) {
    return workflow::transition_effects(std::make_shared<workflow::Store>(broker, table));
}
} // namespace detail

} // namespace rowq
