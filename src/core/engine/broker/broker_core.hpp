// The implementation of rowq::Broker. Owns the database and starts and stops the subscriptions.
#pragma once

#include "core/engine/broker/feature.hpp"
#include "core/engine/broker/retention.hpp"
#include "core/engine/broker/wake_router.hpp"
#include "core/engine/claim/settle/group_commit_settler.hpp"
#include "core/engine/consume/loops/consumer_factory.hpp"
#include "core/engine/notify/notifier.hpp"
#include "core/engine/preflight/registration_check.hpp"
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
    void abort_database_calls() noexcept;
    void wake(std::string_view table, std::string_view queue);
    [[nodiscard]] Health health() const;
    [[nodiscard]] const auto& health_source() const noexcept { return health_source_; }

    // For TestBroker. All but state() are for the time after start().
    [[nodiscard]] Health::State state() const noexcept { return state_; }
    // Has the services do the work that the database holds for them now. Returns false at the deadline.
    [[nodiscard]] bool catch_up(runtime::Deadline deadline);

    [[nodiscard]] const db::OwningProcess& process() const noexcept { return process_; }

    // For Broker::run_job(). The first two are for the time before start(), consumers() for after.
    [[nodiscard]] std::deque<consume::SubscriptionConfig> subscriptions();
    void keep_only(consume::SubscriptionConfig config, std::shared_ptr<Observer> observer);
    [[nodiscard]] const broker::Consumers& consumers() const noexcept { return consumers_; }
    [[nodiscard]] const platform::PollableFlag& stop_requested() const noexcept {
        return stop_requested_;
    }

    // For install_features(), which the constructor calls. The feature's constructor gets this broker first.
    template <class F, class... Arguments>
    F& install(Arguments&&... arguments) {
        features_.push_back(std::make_unique<F>(*this, std::forward<Arguments>(arguments)...));
        return static_cast<F&>(*features_.back());
    }
    template <class F>
    [[nodiscard]] F& feature() const {
        for (const auto& one : features_) {
            if (auto* found = dynamic_cast<F*>(one.get())) return *found;
        }
        throw Error(
            ErrorCode::invalid_config,
            "the program links both rowq::core and rowq::rowq: link only the second");
    }

    // For the features.
    // Calls `change` under the broker's mutex, and gives the table a poll. Throws `closed` with the hint if the
    // broker has started.
    void before_start(
        const std::string& table, std::string_view hint, const std::function<void()>& change);
    [[nodiscard]] const BrokerConfig& options() const noexcept { return options_; }
    [[nodiscard]] const runtime::Runtime& shared_runtime() const noexcept { return runtime_; }
    // Of the tables with a subscription, and of those named in before_start().
    [[nodiscard]] const notify::TablePolls& polls() const noexcept { return polls_; }
    void add_held_connections(std::size_t count);

    // Resources that publishers share with the broker.
    [[nodiscard]] const std::shared_ptr<db::Database>& database() noexcept { return database_; }
    [[nodiscard]] const std::shared_ptr<const Clock>& clock() const noexcept {
        return options_.clock;
    }
    [[nodiscard]] const std::shared_ptr<notify::Notifier>& notifier() const noexcept {
        return notifier_;
    }
    [[nodiscard]] PushHooks push_hooks(const TableSpec& table) const;
    [[nodiscard]] DeclaredTypes& declared_types() const noexcept { return *declared_types_; }
    [[nodiscard]] const auto& observer() const noexcept { return options_.observer; }
    [[nodiscard]] const auto& middleware() const noexcept { return options_.middleware; }

private:
    using State = Health::State;

    [[nodiscard]] std::unique_ptr<consume::Consumer> open(
        consume::SubscriptionConfig& config, preflight::RegistrationCheck& registrations,
        consume::ConsumerFactory& factory);
    [[nodiscard]] broker::Consumers open_all();
    [[nodiscard]] consume::BrokerContext consumer_context();
    void open_services(const broker::Consumers& consumers);
    void stop_services();
    void watch_pool();
    void set_database_deadline(runtime::RealTime at) noexcept;
    void abandon_database_calls() noexcept;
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
    const std::shared_ptr<DeclaredTypes> declared_types_ = std::make_shared<DeclaredTypes>();
    platform::PollableFlag stop_requested_;         // ends run(); also set by a signal
    std::atomic<bool> must_stop_ = false;           // request_stop() has been called
    std::atomic<bool> aborts_calls_ = false;        // abort_database_calls() has been called
    std::atomic<bool> has_abandoned_calls_ = false; // the shutdown has
    const std::shared_ptr<broker::HealthSource> health_source_ =
        std::make_shared<broker::HealthSource>(*this);
    std::unique_ptr<claim::DisconnectMonitor> monitor_;
    std::unique_ptr<claim::Settler> settler_;
    std::mutex consumers_mutex_; // see consume::BrokerContext
    ThreadPool threads_{"rowq-worker"};
    ThreadPool round_threads_{"rowq-round"};
    std::atomic<std::size_t> idle_workers_ = 0;
    std::map<std::string, std::shared_ptr<claim::TableLockGate>> gates_;
    std::map<std::string, std::shared_ptr<claim::CrowdedPriorities>> priorities_;
    std::atomic<std::size_t> connections_ = 0; // that running jobs can hold
    std::atomic<runtime::Time> next_full_server_warning_{};
    std::mutex stop_mutex_; // makes a concurrent stop() wait until shutdown is complete
    std::mutex mutex_;      // guards changes of the members below
    std::atomic<State> state_ = State::starting; // health() reads it without the mutex
    std::atomic<bool> started_{false};           // consumers_ is complete
    std::deque<consume::SubscriptionConfig> subscriptions_;
    broker::Consumers consumers_;                                    // never changed once started
    std::set<std::pair<std::string_view, std::string_view>> queues_; // table and queue names
    std::optional<broker::WakeRouter> router_;                       // set before started_
    notify::TablePolls polls_;
    std::list<runtime::Service> timeouts_;
    std::optional<broker::Retention> retention_;
    std::vector<std::unique_ptr<broker::Feature>> features_; // never changed after the constructor
    runtime::Service stopper_; // performs a stop() that a callback asked for
    runtime::Service pool_upkeep_;
};

} // namespace rowq::detail
