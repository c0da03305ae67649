// The implementation of rowq::Broker. Owns the database and starts and stops the subscriptions.
#pragma once

#include "core/engine/broker/broker_declarations.hpp"
#include "features/unique/key_upkeep.hpp"
#include "core/engine/broker/retention.hpp"
#include "features/control/table_agent.hpp"
#include "core/engine/broker/wake_router.hpp"
#include "core/engine/claim/settle/group_commit_settler.hpp"
#include "core/engine/consume/consumer.hpp"
#include "features/control/registry.hpp"
#include "core/engine/notify/notifier.hpp"
#include "core/foundation/runtime/service.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/db/fork.hpp"

#include <rowq/broker.hpp>

#include <atomic>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq::detail {

namespace broker {

// A feature that is built on the core, which knows it only through this interface.
class Component {
public:
    virtual ~Component() = default;
    // Called in this order when a subscription is checked or started.
    [[nodiscard]] virtual control::DeathHooks death_hooks_of(
        const consume::SubscriptionConfig& config) = 0;
    [[nodiscard]] virtual consume::Attach attach_to(const consume::SubscriptionConfig& config) = 0;
    [[nodiscard]] virtual control::TransitionEffects effects_for(const TableSpec& table) = 0;
    virtual void record_in(const TableSpec& table, std::shared_ptr<history::Recorder> recorder) = 0;
    [[nodiscard]] virtual consume::RecallAttempts recall_for(
        const consume::SubscriptionConfig& config) = 0;
    // Withdraws the stored death hooks of the kinds that the subscriptions handle without one.
    virtual void withdraw_old_death_hooks() = 0;
    virtual void replay_after_steps(bool enabled) = 0; // see TestBroker; thread safe
    // The broker starts these with its own, and stops them after the last settlement.
    [[nodiscard]] virtual std::vector<runtime::Service*> services() = 0;
    // Does the services' work on the calling thread.
    virtual void catch_up() = 0;
    // When the services have work again, as far as the last catch_up() has seen.
    [[nodiscard]] virtual std::vector<Timestamp> due_times() const = 0;
};

// Lets a reader of the broker's health outlive it. Thread safe.
class HealthSource {
public:
    explicit HealthSource(const BrokerCore& core) noexcept : core_(&core) {}

    [[nodiscard]] Health read() const;
    void detach(); // from now on, read() returns the last state

private:
    mutable std::mutex mutex_;
    const BrokerCore* core_;
    Health last_;
};

} // namespace broker

class BrokerCore {
public:
    BrokerCore(std::string_view url, const BrokerConfig& options);
    ~BrokerCore();
    BrokerCore(const BrokerCore&) = delete;
    BrokerCore& operator=(const BrokerCore&) = delete;

    void add(consume::SubscriptionConfig config);
    void declare(const TableSpec& table, const broker::Declaration& declaration);
    [[nodiscard]] std::shared_ptr<consume::WorkerLimit> worker_limit_of(
        const SubscriptionOptions& options);
    void check();
    void start();
    void run();
    void wait_until_stopped();
    void stop();
    void stop_in_background() { stopper_.start(); }
    [[nodiscard]] bool is_called_by_handler() const;
    void request_stop() noexcept;
    void wake(std::string_view table, std::string_view queue);
    [[nodiscard]] Health health() const;
    [[nodiscard]] const auto& health_source() const noexcept { return health_source_; }

    // For TestBroker. All but state() are for the time after start().
    [[nodiscard]] Health::State state() const noexcept { return state_; }
    // Has the services do the work that the database holds for them now. Returns false at the deadline.
    [[nodiscard]] bool catch_up(runtime::Deadline deadline);
    [[nodiscard]] std::vector<runtime::Time> next_scheduled_runs(); // of each table; may be `never`
    [[nodiscard]] broker::Component& component() const noexcept { return *component_; }

    [[nodiscard]] const db::OwningProcess& process() const noexcept { return process_; }

    // For Broker::run_job(). The first two are for the time before start(), consumers() for after.
    [[nodiscard]] std::deque<consume::SubscriptionConfig> subscriptions();
    void keep_only(consume::SubscriptionConfig config, std::shared_ptr<Observer> observer);
    [[nodiscard]] const broker::Consumers& consumers() const noexcept { return consumers_; }
    [[nodiscard]] const platform::PollableFlag& stop_requested() const noexcept {
        return stop_requested_;
    }

    // For the component. set_component() must be the first call.
    void set_component(std::unique_ptr<broker::Component> component) {
        component_ = std::move(component);
    }
    [[nodiscard]] const runtime::Runtime& shared_runtime() const noexcept { return runtime_; }
    // For a table with a subscription or a declaration.
    [[nodiscard]] const auto& poll_of(const std::string& table) const { return polls_.at(table); }
    [[nodiscard]] bool has_control_tables(std::string_view table) const; // after start()
    // Both are false if the broker does not look for them; see BrokerOptions::use_control_tables().
    [[nodiscard]] bool lacks_control_tables(std::string_view table) const;
    void add_held_connections(std::size_t count);

    // Resources that publishers share with the broker.
    [[nodiscard]] const std::shared_ptr<db::Database>& database() noexcept { return database_; }
    [[nodiscard]] const std::shared_ptr<const Clock>& clock() const noexcept {
        return options_.clock;
    }
    [[nodiscard]] const std::shared_ptr<notify::Notifier>& notifier() const noexcept {
        return notifier_;
    }
    [[nodiscard]] const auto& observer() const noexcept { return options_.observer; }
    [[nodiscard]] const auto& middleware() const noexcept { return options_.middleware; }

private:
    using State = Health::State;

    [[nodiscard]] std::unique_ptr<consume::Consumer> open(
        consume::SubscriptionConfig& config, control::RegistrationCheck& registrations,
        consume::SharedPools& pools);
    [[nodiscard]] broker::Consumers open_all(consume::SharedPools& pools);
    void open_services(const broker::Consumers& consumers);
    void stop_services();
    void warn_about_full_server(const Error& refusal);
    [[nodiscard]] bool start_when_server_has_room();
    void stop_and_wait();
    void freeze_options() noexcept;
    void close_inboxes();
    void stop_if_drained() noexcept;

    db::OwningProcess process_;
    const runtime::Runtime runtime_;
    BrokerConfig options_;
    std::shared_ptr<db::Database> database_; // shared with pushes in progress
    std::shared_ptr<notify::Notifier> notifier_;
    platform::PollableFlag stop_requested_; // ends run(); also set by a signal or a drain
    std::atomic<bool> must_stop_ = false;   // request_stop() has been called
    const std::shared_ptr<broker::HealthSource> health_source_ =
        std::make_shared<broker::HealthSource>(*this);
    std::unique_ptr<claim::DisconnectMonitor> monitor_;
    std::unique_ptr<claim::Settler> settler_;
    admission::HolderLocks holder_locks_;
    ThreadPool threads_{"rowq-worker"};
    std::atomic<std::size_t> idle_workers_ = 0;
    std::map<std::string, std::shared_ptr<claim::TableLockGate>> gates_;
    std::map<std::string, std::shared_ptr<history::Recorder>> recorders_; // by table
    std::atomic<std::size_t> connections_ = 0; // that running jobs can hold
    std::atomic<runtime::Time> next_full_server_warning_{};
    std::mutex stop_mutex_; // makes a concurrent stop() wait until shutdown is complete
    std::mutex mutex_;      // guards the members below
    std::atomic<State> state_ = State::starting; // health() reads it without the mutex
    std::atomic<bool> started_{false};           // consumers_ is complete
    std::deque<consume::SubscriptionConfig> subscriptions_;
    broker::Consumers consumers_;                                    // never changed once started
    std::set<std::pair<std::string_view, std::string_view>> queues_; // table and queue names
    std::optional<broker::WakeRouter> router_;                       // set before started_
    std::list<broker::TableAgent> agents_;                           // set before started_
    control::TablePolls polls_;
    broker::BrokerDeclarations declarations_;
    std::list<runtime::Service> timeouts_;
    std::list<broker::KeyUpkeep> key_upkeep_;
    std::optional<broker::Retention> retention_;
    std::unique_ptr<broker::Component> component_;
    runtime::Service stopper_; // performs a stop() that a callback asked for
    runtime::Service pool_upkeep_;
};

} // namespace rowq::detail
