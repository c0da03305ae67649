// Starts and stops the subscriptions of a broker.
#include "core/engine/broker/broker_core.hpp"

#include "core/engine/broker/repeated_errors.hpp"
#include "core/engine/broker/signal_guard.hpp"
#include "core/engine/claim/cancellation.hpp"
#include "core/engine/claim/open_queue.hpp"
#include "core/engine/claim/schema_tracker.hpp"
#include "core/engine/claim/session_claim.hpp"
#include "core/engine/consume/loops/inbox.hpp"
#include "core/foundation/platform/threads.hpp"
#include "core/storage/query/server_clock.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail {

namespace {

// At startup: how many subscriptions make their first claim concurrently, and how long a slow claim
// may delay the start of the next subscription.
constexpr std::size_t max_concurrent_starts = 32;
constexpr std::chrono::milliseconds first_claim_timeout{10};

// Time allowed after the grace period to release running jobs. Database calls are then aborted.
constexpr std::chrono::milliseconds release_timeout{3'000};

// Caps the grace period, so that computing the shutdown deadline cannot overflow.
constexpr std::chrono::milliseconds max_grace = std::chrono::hours(24 * 365);

constexpr std::chrono::seconds full_server_warning_interval{30};

// Makes the options agree with max_in_flight. Batch handlers prefetch nothing, so for them it is
// enough to divide it among the workers.
void apply_max_in_flight(const consume::SubscriptionConfig& config) {
    auto& options = *config.options;
    if (options.inbox && !options.max_in_flight)
        options.max_in_flight = config.table.strategy() == ClaimStrategy::lease ? 1'000 : 10;
    const std::size_t limit = options.max_in_flight.value_or(0);
    if (limit == 0 || options.workers == 0) return;
    if (options.inbox && options.workers == consume::Inbox::unknown_workers) return;
    options.workers = std::min(options.workers, limit);
    if (!config.handler.call_batch) return;
    options.batch = std::min(options.batch.value_or(default_batch_size), limit / options.workers);
}

// How many connections the running jobs of a subscription can hold on a server.
std::size_t held_connections(const consume::SubscriptionConfig& config) noexcept {
    constexpr std::size_t max_advisory_batch = 10; // each job of such a batch has a connection
    const ClaimStrategy strategy = config.table.strategy();
    if (strategy == ClaimStrategy::lease && !config.handler.writes) return 0;
    if (strategy == ClaimStrategy::advisory && config.handler.call_batch)
        return config.max_running() *
               std::min(config.options->batch.value_or(max_advisory_batch), max_advisory_batch);
    return config.reads_one_fifo_group() ? 1 : config.max_running();
}

// Marks calls to the user's observer as callbacks, so that a stop() from one does not block.
class ScopedObserver final : public Observer {
public:
    explicit ScopedObserver(std::shared_ptr<Observer> observer) : observer_(std::move(observer)) {}

    void on(const BrokerEvent& event) noexcept override {
        const claim::CallbackScope callback;
        observer_->on(event);
    }

private:
    std::shared_ptr<Observer> observer_;
};

BrokerConfig checked(BrokerConfig options, const runtime::Timeline& timeline) {
    using namespace std::chrono_literals;
    if (options.pool_size == 1)
        throw Error(
            ErrorCode::invalid_config,
            "pool_size cannot be 1, because claims and settlements each need a connection: "
            "use at least 2, or 0 (the default) to size the pool automatically");
    if (options.connect_timeout < 1ms || options.statement_timeout < 1ms)
        throw Error(
            ErrorCode::invalid_config,
            "connect_timeout and statement_timeout must be at least 1 ms");
    if (options.grace < 0ms)
        throw Error(ErrorCode::invalid_config, "a grace period cannot be negative");
    if (std::ranges::count(options.middleware, nullptr) > 0)
        throw Error(ErrorCode::invalid_config, "middleware cannot be null");
    options.observer = std::make_shared<broker::RepeatedErrors>(
        options.observer ? std::make_shared<ScopedObserver>(options.observer) : log_observer(),
        timeline);
    options.clock =
        timeline.apply_to(options.clock ? options.clock : std::make_shared<const Clock>());
    return options;
}

db::Options database_options(const BrokerConfig& options) {
    db::Options result;
    result.pool_size = options.pool_size;
    result.connect_timeout = options.connect_timeout;
    result.statement_timeout = options.statement_timeout;
    result.hooks = {options.on_connect, options.password};
    return result;
}

} // namespace

BrokerCore::BrokerCore(std::string_view url, const BrokerConfig& options)
    : runtime_(runtime::Timeline::of(url)),
      options_(checked(options, runtime_.timeline())),
      database_(db::open_database(url, database_options(options_))),
      notifier_(std::make_shared<notify::Notifier>(runtime_, *database_, options_.poll_only)),
      stopper_(
          runtime_,
          [this](auto) {
              stop_and_wait();
              return runtime::never;
          }),
      pool_upkeep_(runtime_, [this](auto now) {
          const auto upkeep =
              database_->pool()->close_idle(runtime_.timeline().deadline(now).time());
          if (upkeep.refusal) warn_about_full_server(*upkeep.refusal);
          return runtime_.timeline().from_real(upkeep.next);
      }) {
    watch_pool();
    if (options_.uses_database_clock) options_.clock = query::server_clock(database_, runtime_);
    broker::install_features(*this);
}

BrokerCore::~BrokerCore() {
    stop_and_wait();
    health_source_->detach();
    stopper_.stop();
    if (started_) {
        // What has outlasted the shutdown gets no more time.
        const auto patience = has_abandoned_calls_ ? std::chrono::seconds(0) : release_timeout;
        set_database_deadline(runtime::Deadline::after(patience).time());
        notifier_->finish();
        database_->close();
    }
    // These call into the consumers, so they must stop before the consumers are destroyed.
    timeouts_.clear();
    for (const auto& feature : features_) feature->stop();
    retention_.reset();
    if (monitor_) monitor_->stop();
    // Consumers wake each other, so join all of them before destroying any.
    for (const auto& consumer : consumers_) consumer->join();
    consumers_.clear();
    settler_.reset();
    monitor_.reset();
    notifier_->finish();
    database_->close();
    while (!features_.empty()) features_.pop_back(); // each may use those before it
}

void BrokerCore::watch_pool() {
    if (auto* pool = database_->pool()) pool->on_connecting([this] { pool_upkeep_.start(); });
}

void BrokerCore::add(consume::SubscriptionConfig config) {
    const std::lock_guard lock(mutex_);
    const auto& table = config.table.name();
    const auto reject = [&](std::string_view text, ErrorCode code = ErrorCode::invalid_config) {
        throw Error(code, text).at(table, config.name());
    };
    if (state_ != State::starting)
        reject("the broker has started or stopped: subscribe before start()", ErrorCode::closed);
    if (config.table.has(Role::queue) && config.queue.empty() && !config.table.all_fifo_groups())
        reject(
            "the table has a queue column: declare a JobType for the handler's parameter, or specify which queue to read");
    if (!config.table.has(Role::queue) && !config.queue.empty())
        reject("the table has no queue column: subscribe without a queue name");
    if (!config.row_mode && !config.table.row_json() && !config.table.has(Role::payload))
        reject("the handler takes a payload, but the table's description has no payload column");
    if (queues_.contains({table, config.queue}))
        reject(
            "this broker already subscribes to the queue: raise workers() instead, or pass the handlers of several kinds together, as rowq::Kinds{first, second}",
            ErrorCode::already_subscribed);
    declared_types_->add(table, config.queue, config.handler.type);
    for (const auto& kind : config.handler.kinds)
        declared_types_->add(table, config.queue, kind.type);
    if (!monitor_) monitor_ = std::make_unique<claim::DisconnectMonitor>();
    if (!settler_) settler_ = std::make_unique<claim::Settler>(*database_);
    polls_.try_emplace(table, std::make_shared<notify::TablePoll>(*database_));
    const auto& added = subscriptions_.emplace_back(std::move(config));
    queues_.emplace(added.table.name(), added.queue);
}

std::deque<consume::SubscriptionConfig> BrokerCore::subscriptions() {
    const std::lock_guard lock(mutex_);
    if (state_ != State::starting)
        throw Error(ErrorCode::closed, "the broker has started or stopped: make a new one");
    return subscriptions_;
}

std::shared_ptr<consume::WorkerLimit> BrokerCore::worker_limit_of(
    const SubscriptionOptions& options) {
    const std::lock_guard lock(mutex_);
    for (const auto& config : subscriptions_) {
        if (config.options.get() == &options) return config.worker_limit;
    }
    throw Error(ErrorCode::invalid_config, "the subscription belongs to another broker");
}

void BrokerCore::keep_only(consume::SubscriptionConfig config, std::shared_ptr<Observer> observer) {
    const std::lock_guard lock(mutex_);
    close_inboxes();
    queues_.clear();
    subscriptions_ = {std::move(config)};
    options_.observer = std::move(observer);
}

void BrokerCore::before_start(
    const std::string& table, std::string_view hint, const std::function<void()>& change) {
    const std::lock_guard lock(mutex_);
    if (state_ != State::starting)
        throw Error(ErrorCode::closed, fmt::format("the broker has started or stopped: {}", hint));
    polls_.try_emplace(table, std::make_shared<notify::TablePoll>(*database_));
    change();
}

PushHooks BrokerCore::push_hooks(const TableSpec& table) const {
    PushHooks hooks{.types = declared_types_};
    for (const auto& feature : features_) feature->hook_into_pushes(hooks, table);
    return hooks;
}

// Runs the startup checks of a subscription, throws their errors and reports their warnings.
std::unique_ptr<consume::Consumer> BrokerCore::open(
    consume::SubscriptionConfig& config, preflight::RegistrationCheck& registrations,
    consume::ConsumerFactory& factory) try {
    config.policies = {config.table, *config.options, config.handler, options_.middleware};
    for (const auto& feature : features_) feature->prepare(config);
    TableSpec claimed = config.table;
    claimed.set_attempt_limits(config.policies.attempt_limits());
    claimed.claim_kinds(config.policies.claimed_kinds());
    if (config.only_job) claimed.claim_only(*config.only_job);
    auto opened = claim::open_queue(
        *database_, *options_.clock, sql::dialect_for(database_->kind()),
        {.table = std::move(claimed),
         .queue = config.queue,
         .writes = config.handler.writes,
         .batches = bool(config.handler.call_batch),
         .routes_kinds = !config.handler.kinds.empty() || config.handler.type != nullptr,
         .options = *config.options,
         .lease = config.options->lease.value_or(
             config.table.declared_lease().value_or(options_.lease))});
    const auto catalog = opened.queue.schema->catalog();
    config.table.match_columns(catalog);
    for (const auto& feature : features_) feature->extend(config, catalog);
    TableSpec declared = config.table;
    declared.set_lease(opened.queue.lease);
    const auto findings = registrations.check(declared);
    preflight::throw_errors(findings);
    opened.warnings.insert(opened.warnings.end(), findings.begin(), findings.end());
    opened.queue.gate = gates_.try_emplace(config.table.name(), opened.queue.gate).first->second;
    opened.queue.priorities =
        priorities_.try_emplace(config.table.name(), opened.queue.priorities).first->second;
    auto consumer = factory.make(config, std::move(opened.queue));
    auto place = "in " + database_->name();
    if (const auto workers = config.options->workers; !config.options->inbox)
        place += fmt::format(" with {} worker{}", workers, workers == 1 ? "" : "s");
    consumer->reporter().report({.type = BrokerEvent::Type::opened, .text = place});
    for (const auto& warning : opened.warnings) consumer->reporter().warn(warning.text());
    return consumer;
} catch (const Error& error) {
    throw error.at(config.table.name(), config.name());
}

consume::BrokerContext BrokerCore::consumer_context() {
    return {
        .mutex = consumers_mutex_,
        .observer = *options_.observer,
        .monitor = *monitor_,
        .settler = *settler_,
        .runtime = runtime_,
        .threads = threads_,
        .idle_workers = idle_workers_,
        .on_drained = [this] { stop_if_drained(); },
        .wake = [this](std::string_view table, std::string_view queue) { wake(table, queue); },
        .on_full =
            [this](consume::Consumer& full) {
                if (started_) router_->notified().withdraw(full);
            },
        .on_claim = [this](const auto& poll) { router_->poller().claim_returned(poll); },
        .handler_signal_mask = platform::signal_mask()};
}

broker::Consumers BrokerCore::open_all() {
    if (state_ != State::starting)
        throw Error(
            ErrorCode::closed, state_ == State::running ? "the broker is already running"
                                                        : "the broker has stopped: make a new one");
    for (auto& config : subscriptions_) {
        if (config.options->order) config.table.set_ordering(*config.options->order);
        apply_max_in_flight(config);
    }
    connections_ = 0;
    for (const auto& config : subscriptions_) {
        add_held_connections(held_connections(config));
        if (auto* pool = database_->pool();
            pool != nullptr && config.table.strategy() == ClaimStrategy::lease)
            pool->expect_renewals();
    }
    broker::Consumers opened;
    preflight::RegistrationCheck registrations(*database_);
    std::optional<consume::ConsumerFactory>
        factory; // needs what the first subscription has created
    for (auto& config : subscriptions_) {
        if (!factory) factory.emplace(consumer_context(), round_threads_);
        config.table = preflight::with_registered_key(*database_, config.table);
        opened.push_back(open(config, registrations, *factory));
    }
    for (const auto& feature : features_) feature->check(opened);
    return opened;
}

void BrokerCore::check() {
    const std::lock_guard lock(mutex_);
    static_cast<void>(open_all());
}

void BrokerCore::start() {
    const std::lock_guard lock(mutex_);
    auto opened = open_all();
    open_services(opened);
    freeze_options();
    consumers_ = std::move(opened);
    router_.emplace(runtime_, *database_, *options_.observer, consumers_, *notifier_);
    started_ = true;
    try {
        stopper_.start(runtime::never); // starts the runtime's thread, so no later start can fail
        for (auto& service : timeouts_) service.start();
        router_->listen();
        for (std::size_t i = 0; i < consumers_.size(); ++i) {
            if (i >= max_concurrent_starts)
                consumers_[i - max_concurrent_starts]->wait_for_first_claim(first_claim_timeout);
            consumers_[i]->start();
        }
        router_->start_polling(polls_);
    } catch (...) {
        state_ = State::stopped;
        router_->stop();
        for (const auto& consumer : consumers_) consumer->stop_scheduling();
        options_.observer->on({.type = BrokerEvent::Type::stopping});
        for (const auto& consumer : consumers_) consumer->interrupt_handlers();
        throw;
    }
    state_ = State::running;
    for (const auto& feature : features_) feature->start();
    if (retention_->has_work()) retention_->service().start();
    if (must_stop_) stop_in_background();
}

void BrokerCore::freeze_options() noexcept {
    for (const auto& config : subscriptions_) config.options->is_final = true;
}

// Either this call sees that the broker is running, or start() sees the request.
void BrokerCore::request_stop() noexcept {
    must_stop_ = true;
    if (state_ == State::running)
        stop_in_background();
    else
        stop_requested_.set();
}

void BrokerCore::add_held_connections(std::size_t count) {
    if (options_.pool_size == 0) database_->reserve(connections_ += count);
}

void BrokerCore::warn_about_full_server(const Error& refusal) {
    const auto now = runtime_.timeline().now();
    if (now < next_full_server_warning_.load()) return;
    next_full_server_warning_ = now + full_server_warning_interval;
    const auto text = fmt::format(
        "waiting for a free connection: {}; raise that limit, set pool_size, or use fewer processes or a pooler",
        refusal.text());
    options_.observer->on({.type = BrokerEvent::Type::warning, .text = text});
}

// Returns false if a stop was requested first.
bool BrokerCore::start_when_server_has_room() {
    for (;;) try {
            start();
            return true;
        } catch (const Error& error) {
            if (error.cause() != ErrorCause::too_many_connections || state_ != State::starting)
                throw;
            warn_about_full_server(error);
            const auto retry_at = runtime::Deadline::after(std::chrono::seconds(1)).time();
            if (stop_requested_.wait(stop_requested_.descriptor(), retry_at) ||
                state_ != State::starting)
                return false;
        }
}

void BrokerCore::open_services(const broker::Consumers& consumers) try {
    retention_.emplace(runtime_, consumers, polls_);
    for (const auto& consumer : consumers) {
        if (!consumer->config().policies.shortest_timeout()) continue;
        timeouts_.emplace_back(runtime_, [&supervisor = consumer->supervisor()](auto now) {
            return supervisor.check_timeouts(now);
        });
    }
    for (const auto& feature : features_) feature->open(consumers);
} catch (...) {
    for (const auto& feature : features_) feature->withdraw();
    timeouts_.clear();
    throw;
}

// The second check sees a concurrent abort_database_calls().
void BrokerCore::set_database_deadline(runtime::RealTime at) noexcept {
    if (!aborts_calls_) database_->set_shutdown_deadline(at);
    if (aborts_calls_) database_->set_shutdown_deadline(runtime::Deadline::after({}).time());
}

void BrokerCore::abort_database_calls() noexcept {
    aborts_calls_ = true;
    set_database_deadline(runtime::Deadline::after({}).time());
}

// Fails all calls until the end of the shutdown, also those of the application.
void BrokerCore::abandon_database_calls() noexcept {
    has_abandoned_calls_ = true;
    set_database_deadline(runtime::Deadline::after({}).time());
    database_->close();
    // A waiting thread needs a moment to notice. A handler that ignores the shutdown may keep its connection.
    const auto patience = runtime::Deadline::after(std::chrono::seconds(1));
    const auto* pool = database_->pool();
    do runtime::pause(std::chrono::milliseconds(20));
    while (pool != nullptr && pool->waiting() + pool->in_use() > 0 && !patience.has_passed());
}

// Call it after everything else that the shutdown writes, because services that do not end soon are abandoned.
void BrokerCore::stop_services() {
    const auto deadline = runtime::Deadline::after(std::chrono::seconds(1));
    for (const auto& feature : features_) feature->sign_off();
    bool ended = retention_->service().wait(deadline);
    for (const auto& feature : features_) ended = ended && feature->wait(deadline);
    if (!ended) abandon_database_calls();
    retention_->service().stop();
    for (const auto& feature : features_) feature->stop();
}

void BrokerCore::run() {
    const broker::SignalGuard guard(stop_requested_);
    if (start_when_server_has_room()) stop_requested_.wait();
    stop();
}

void BrokerCore::wait_until_stopped() {
    stop_requested_.wait();
    stop();
}

void BrokerCore::stop() {
    if (!claim::CallbackScope::active()) return stop_and_wait();
    stop_in_background();
}

bool BrokerCore::is_called_by_handler() const {
    return started_ && std::ranges::any_of(consumers_, &consume::Consumer::is_worker_thread);
}

void BrokerCore::stop_and_wait() {
    if (is_called_by_handler())
        throw Error(
            ErrorCode::invalid_config,
            "a handler cannot call stop(), which waits for handlers: call request_stop(), or "
            "stop() from another thread");
    const std::lock_guard stopping(stop_mutex_);
    {
        const std::lock_guard lock(mutex_);
        const bool running = state_ == State::running;
        state_ = running ? State::stopping : State::stopped;
        if (!running && !started_) freeze_options();
        if (!running) return close_inboxes();
    }
    stop_requested_.set();
    for (const auto& feature : features_) feature->announce_shutdown();
    retention_->service().request_stop();
    for (const auto& consumer : consumers_) consumer->stop_scheduling();
    options_.observer->on({.type = BrokerEvent::Type::stopping});
    const auto deadline = runtime::Deadline::after(std::min(options_.grace, max_grace));
    set_database_deadline(deadline.time() + release_timeout);
    for (const auto& consumer : consumers_) consumer->interrupt_handlers();
    for (const auto& consumer : consumers_) consumer->release_unstarted();
    std::size_t released = 0;
    for (const auto& consumer : consumers_) {
        if (!consumer->wait_for_jobs(deadline))
            released += consumer->release_running(deadline + release_timeout);
    }
    bool claims_pending = false;
    for (const auto& consumer : consumers_)
        claims_pending |= !consumer->wait_for_claims(deadline + release_timeout);
    for (const auto& consumer : consumers_)
        consumer->wait_for_settlements(deadline + release_timeout);
    for (const auto& consumer : consumers_) {
        if (auto* gate = consumer->admission().gate()) gate->flush(deadline + release_timeout);
    }
    if (claims_pending || (deadline + release_timeout).has_passed()) abandon_database_calls();
    router_->stop();
    notifier_->flush();
    stop_services();
    // Publishers and other handles work until the broker is destroyed.
    database_->reopen();
    set_database_deadline(runtime::RealTime::max());
    watch_pool();
    close_inboxes();
    state_ = State::stopped;
    options_.observer->on({.type = BrokerEvent::Type::stopped, .count = released});
}

// Also ends the waits of receivers for a start that will not come.
void BrokerCore::close_inboxes() {
    for (const auto& config : subscriptions_) {
        if (config.options->inbox) config.options->inbox->close();
    }
}

void BrokerCore::wake(std::string_view table, std::string_view queue) {
    if (started_) router_->wake(table, queue); // every subscription claims at startup anyway
}

// A poll that is under way may have read too early, so it has to end first.
bool BrokerCore::catch_up(runtime::Deadline deadline) {
    if (!runtime_.wait_until_idle(deadline)) return false;
    for (const auto& [table, poll] : polls_) poll->send_all_questions();
    if (!runtime_.wait_until_idle(deadline)) return false;
    for (const auto& feature : features_) feature->catch_up();
    return true;
}

Health broker::HealthSource::read() const {
    const std::lock_guard lock(mutex_);
    if (core_ == nullptr) return last_;
    core_->process().check("broker");
    return core_->health();
}

void broker::HealthSource::detach() {
    const std::lock_guard lock(mutex_);
    last_ = std::exchange(core_, nullptr)->health();
}

Health BrokerCore::health() const {
    Health health{.state = state_};
    health.conflicts = database_->conflicts();
    if (const auto* pool = database_->pool())
        health.pool = {pool->size(), pool->in_use(), pool->waiting()};
    auto& problems = health.problems;
    health.live = health.state != Health::State::stopped;
    if (health.state != Health::State::running)
        problems.push_back(fmt::format("the broker is {}", to_string(health.state)));
    if (!started_) return health;
    std::vector<consume::SubscriptionStatus> consumers;
    for (const auto& consumer : consumers_) consumers.push_back(consumer->status());
    std::map<std::string_view, std::size_t> stuck_by_pool;
    for (const auto& status : consumers)
        stuck_by_pool[status.health.worker_pool] += status.stuck_workers;
    for (const auto& status : consumers) {
        const auto& one = health.subscriptions.emplace_back(status.health);
        if (status.blocked ||
            (status.pool_size > 0 && stuck_by_pool[one.worker_pool] >= status.pool_size)) {
            health.live = false;
            problems.push_back(
                fmt::format("{} is blocked by stuck jobs: restart the process", one.subscription));
        }
        if (!one.error.empty())
            problems.push_back(fmt::format("{} cannot claim: {}", one.subscription, one.error));
        if (!one.settlement_error.empty())
            problems.push_back(
                fmt::format("{} cannot settle: {}", one.subscription, one.settlement_error));
        if (!one.destination_error.empty())
            problems.push_back(
                fmt::format("{} cannot deliver: {}", one.subscription, one.destination_error));
    }
    for (const auto& feature : features_) feature->add_problems(problems);
    health.ready = problems.empty();
    return health;
}

// A feature may be about to revive dead jobs, which wakes their subscriptions.
void BrokerCore::stop_if_drained() noexcept {
    const auto all_drained = [this] {
        return std::ranges::all_of(consumers_, [](const auto& one) {
            return !one->config().options->drain || one->drained();
        });
    };
    if (!all_drained()) return;
    for (const auto& feature : features_)
        static_cast<void>(claim::failure_of([&] { feature->catch_up(); }));
    if (all_drained()) request_stop();
}

} // namespace rowq::detail
