// Applies limits and fairness to a broker's subscriptions. See README.md.
#pragma once

#include "features/control/feature.hpp"
#include "features/limits/holder_locks.hpp"

#include <rowq/limit.hpp>

namespace rowq::detail::limits {

// Gives each subscription a LimitGate, and each table's agent the work of passing the stored limits on.
class Feature final : public broker::Feature {
public:
    Feature(BrokerCore& core, control::Feature& control_tables);

    void declare(const TableSpec& table, const Limit& limit); // see Broker::limit()

    void prepare(consume::SubscriptionConfig& config) override;
    // Throws `invalid_config` if a subscription could not enforce one of the declared limits.
    void check(const broker::Consumers& consumers) override;

private:
    struct DeclaredLimits final : control::Declared {
        [[nodiscard]] control::DigestsBySubject digests() const override;
        [[nodiscard]] std::string_view command_to_end_override() const noexcept override {
            return "limit --delete --queue QUEUE";
        }
        void store(control::SharedState& tables, const Subjects& subjects) override;

        std::map<std::string, Limit> by_subject;
        // These may be thousands, so no heartbeat lists them. They are stored once, at the start.
        std::map<std::pair<std::string, std::string>, Limit> of_keys; // by queue and key
        bool has_stored_keys = false;
    };

    static void warn_about_misspelt_queues(
        const broker::Consumers& consumers, const std::string& table,
        const DeclaredLimits& declared);

    BrokerCore& core_;
    control::Feature& control_tables_;
    HolderLocks holder_locks_;
    std::map<std::string, DeclaredLimits> declared_; // by table
};

} // namespace rowq::detail::limits
