// Gives the jobs of a broker results, dependencies, steps, deadlines and death hooks. See README.md.
#pragma once

#include "features/control/feature.hpp"
#include "features/workflow/resolver.hpp"
#include "features/workflow/stored_hooks.hpp"

namespace rowq::detail::workflow {

class StepConnections;

// Attaches a Run to the deliveries that need one, and runs a Resolver for each job table.
class Feature final : public broker::Feature {
public:
    Feature(BrokerCore& core, control::Feature& control_tables);
    ~Feature() override;

    // For TestBroker.
    void replay_after_steps(bool enabled) { *replays_ = enabled; } // thread safe
    // When the resolvers have work again, as far as the last catch_up() has seen.
    [[nodiscard]] std::vector<Timestamp> due_times() const;

    void prepare(consume::SubscriptionConfig& config) override;
    void extend(consume::SubscriptionConfig& config, const sql::Catalog& catalog) override;
    void open(const broker::Consumers& consumers) override;
    void start() override;
    void sign_off() override;
    [[nodiscard]] bool wait(runtime::Deadline deadline) override;
    void stop() noexcept override;
    void hook_into_pushes(PushHooks& hooks, const TableSpec& table) const override;
    void catch_up() override;

private:
    struct JobTable {
        std::shared_ptr<Store> store;
        std::shared_ptr<Resolver> resolver;
        std::set<sql::HookedKind> kinds_without_hook;
    };
    struct DeclaredHooks final : control::Declared {
        [[nodiscard]] control::DigestsBySubject digests() const override;
        void store(control::SharedState& tables, const Subjects& subjects) override;

        DeathHooks hooks;
    };

    [[nodiscard]] std::shared_ptr<Store> make_store(const TableSpec& table) const;
    [[nodiscard]] JobTable& table_for(const TableSpec& described);
    [[nodiscard]] consume::Attach attach_to(
        const consume::SubscriptionConfig& config, DeathHooks hooks);
    [[nodiscard]] consume::RecallAttempts recall_for(const consume::SubscriptionConfig& config);

    BrokerCore& core_;
    control::Feature& control_tables_;
    const std::shared_ptr<StepConnections> connections_;
    const std::shared_ptr<std::atomic<bool>> replays_ = std::make_shared<std::atomic<bool>>();
    std::map<std::tuple<std::string, std::set<Role>, Ordering>, JobTable> tables_;
    std::vector<runtime::Service*> services_;       // of all resolvers
    std::map<std::string, DeclaredHooks> declared_; // by table
};

} // namespace rowq::detail::workflow
