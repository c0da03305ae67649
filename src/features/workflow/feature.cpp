#include "features/workflow/feature.hpp"

#include "core/storage/query/server_clock.hpp"
#include "features/workflow/death_hooks.hpp"
#include "features/workflow/effects.hpp"
#include "features/workflow/push.hpp"
#include "features/workflow/run.hpp"
#include "features/workflow/run_traces.hpp"

#include <algorithm>

namespace rowq::detail::workflow {

// Grows the pool by the largest number of steps that have had a transaction open at once, so that they
// take no connection from claims. An owned delivery may outlive the broker. Thread safe.
class StepConnections : public std::enable_shared_from_this<StepConnections> {
public:
    explicit StepConnections(BrokerCore& core) : core_(&core) {}

    [[nodiscard]] std::shared_ptr<void> reserve() {
        const std::lock_guard lock(mutex_);
        if (++open_ > added_ && core_ != nullptr) {
            ++added_;
            core_->add_held_connections(1);
        }
        return {nullptr, [self = shared_from_this()](void*) { --self->open_; }};
    }
    void detach() {
        const std::lock_guard lock(mutex_);
        core_ = nullptr;
    }

private:
    std::mutex mutex_;
    BrokerCore* core_;
    std::atomic<std::size_t> open_ = 0;
    std::size_t added_ = 0;
};

namespace {

void require_deadlines(Store& store) {
    store.require_steps();
    if (!store.described().has(Role::due_at) && !store.described().has(Role::created_at))
        store.reject(
            "`expires` counts from a job's due time: describe a due_at or created_at column");
    if (store.described().has(Role::due_at) && !store.described().has(Role::attempt))
        store.reject(
            "`expires` counts from when a job's first attempt was due: describe an attempt column, or set the deadline in the push");
}

void add_kinds_without_hook(
    const consume::SubscriptionConfig& config, std::set<sql::HookedKind>& to) {
    if (const auto* type = config.handler.type) to.insert({config.queue, std::string(type->kind)});
    for (const auto& kind : config.handler.kinds) {
        for (const auto& name : kind.names) {
            if (!kind.death_hook_kind) to.insert({config.queue, name});
        }
    }
}

} // namespace

Feature::Feature(BrokerCore& core, control::Feature& control_tables)
    : core_(core),
      control_tables_(control_tables),
      connections_(std::make_shared<StepConnections>(core)) {}

Feature::~Feature() { connections_->detach(); }

std::shared_ptr<Store> Feature::make_store(const TableSpec& table) const {
    return std::make_shared<Store>(
        core_.database(), query::estimated_clock(*core_.database()), core_.notifier(), table,
        core_.clock());
}

// Subscriptions that describe the same roles and order share one.
Feature::JobTable& Feature::table_for(const TableSpec& described) {
    std::set<Role> roles;
    for (const auto& column : described.columns()) roles.insert(column.role);
    auto& table = tables_[{described.name(), roles, described.ordering()}];
    if (table.store) return table;
    table.store = make_store(described);
    table.resolver = std::make_shared<Resolver>(
        core_.shared_runtime(), core_.polls().at(described.name()), table.store,
        Resolver::Callbacks{
            [this, name = described.name()] { return control_tables_.has_control_tables(name); },
            [this](const BrokerEvent& event) { core_.observer()->on(event); }});
    std::ranges::copy(table.resolver->services(), std::back_inserter(services_));
    return table;
}

void Feature::hook_into_pushes(PushHooks& hooks, const TableSpec& table) const {
    hooks.effects = push_effects(make_store(table));
    hooks.transition_effects = transition_effects(make_store(table));
}

void Feature::prepare(consume::SubscriptionConfig& config) {
    const auto& store = table_for(config.table).store;
    auto hooks = death_hooks_of(*store, config);
    if (!hooks.empty()) {
        auto& declared = declared_[config.table.name()];
        declared.hooks.insert(hooks.begin(), hooks.end());
        control_tables_.declare(config.table.name(), declared);
    }
    config.attach = attach_to(config, std::move(hooks));
    config.effects = transition_effects(store);
    config.recall_attempts = recall_for(config);
}

void Feature::extend(consume::SubscriptionConfig& config, const sql::Catalog& catalog) {
    const auto& store = table_for(config.table).store;
    store->recorder = config.recorder;
    config.may_hide_earlier_run = [traces = RunTraces(config.table, catalog),
                                   policies = &config.policies](const Content& job) {
        return !traces.show_journal_of(job) && policies->of(job).takes_delivery;
    };
    config.earlier_run_query = [store](const Id& job) -> std::optional<claim::Effect> {
        if (!store->is_open() || !store->supports_steps()) return std::nullopt;
        try {
            return store->bound(store->select_any_record(job));
        } catch (const Error&) {
            return std::nullopt; // a job with this id can have no steps
        }
    };
}

consume::Attach Feature::attach_to(const consume::SubscriptionConfig& config, DeathHooks hooks) {
    auto& table = table_for(config.table);
    const auto& custom = config.options->custom;
    const auto context = std::make_shared<const RunContext>(RunContext{
        table.store, table.resolver, config.options->dead_letter, std::move(hooks),
        bool(config.handler.call_batch),
        config.table.keeps_done_jobs() || !custom.ack.empty() || !custom.drop.empty(),
        [connections = connections_] { return connections->reserve(); },
        std::make_shared<TestReplays>(replays_)});
    add_kinds_without_hook(config, table.kinds_without_hook);
    if (config.policies.has_deadlines()) require_deadlines(*table.store);
    return [context, policies = &config.policies](
               Content& job, bool is_asked_for) -> std::shared_ptr<consume::Attachment> {
        const auto& policy = policies->of(job);
        auto marker = is_asked_for ? Marker() : Marker::take_from(job.headers);
        if (marker) marker = marker->within(sql::lower(context->store->described().relation()));
        if (marker && !is_asked_for && marker->is_empty()) marker.reset();
        const bool has_hook = find_death_hook(context->death_hooks, job.queue, job.kind) != nullptr;
        if (!marker && (policy.expires || has_hook || context->replays->covers(job.id)))
            marker.emplace();
        return marker ? std::make_shared<Run>(context, job, std::move(*marker), policy) : nullptr;
    };
}

// A job without records stays a plain job, whose ack may wait for others.
consume::RecallAttempts Feature::recall_for(const consume::SubscriptionConfig& config) {
    if (config.handler.call_batch) return {};
    return [this, store = table_for(config.table).store](consume::Job& job, int attempt) {
        const auto* known = static_cast<Run*>(job.attachment());
        const bool is_marked = known != nullptr && known->marker.has_journal;
        const bool may_have_steps =
            store->is_open() || !control_tables_.lacks_control_tables(store->described().name());
        if (!is_marked && !(may_have_steps && store->has_records(job.id())))
            return job.renew_attempts(0);
        auto& run = static_cast<Run&>(*job.require_attachment());
        job.renew_attempts(run.recorder.renewed_attempts(attempt));
    };
}

// Withdraws the stored death hooks of the kinds that the subscriptions handle without one.
void Feature::open(const broker::Consumers&) {
    if (!core_.options().use_control_tables) return;
    for (const auto& [key, table] : tables_) {
        table.resolver->withdraw_hooks_of(table.kinds_without_hook);
        // Once row locks hold all connections of a pooler, it could not open.
        if (table.store->described().strategy() == ClaimStrategy::row_lock)
            table.resolver->open_store();
    }
}

void Feature::start() {
    for (auto* service : services_) service->start();
}

// The resolvers run through the grace period, because settlements leave work for them.
void Feature::sign_off() {
    for (auto* service : services_) service->request_stop();
}

bool Feature::wait(runtime::Deadline deadline) {
    return std::ranges::all_of(services_, [&](const auto* one) { return one->wait(deadline); });
}

void Feature::stop() noexcept {
    for (auto* service : services_) service->stop();
}

void Feature::catch_up() {
    for (const auto& [key, table] : tables_) table.resolver->catch_up();
}

std::vector<Timestamp> Feature::due_times() const {
    std::vector<Timestamp> all;
    for (const auto& [key, table] : tables_) all.push_back(table.resolver->next_due_time());
    return all;
}

control::DigestsBySubject Feature::DeclaredHooks::digests() const {
    control::DigestsBySubject all;
    for (const auto& [kind, hook] : hooks) all[hook_subject(kind)] = digest_of(hook);
    return all;
}

void Feature::DeclaredHooks::store(control::SharedState& tables, const Subjects& subjects) {
    auto& schema = tables.schema();
    for (const auto& [kind, hook] : hooks) {
        if (subjects.contains(hook_subject(kind)))
            schema.write(sql::set_death_hook(schema.statements(), kind, hook, digest_of(hook)));
    }
}

} // namespace rowq::detail::workflow
