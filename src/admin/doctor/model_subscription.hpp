// A subscription with default options that never starts. It stands in for the table's workers.
#pragma once

#include "admin/source.hpp"
#include "claim/open_queue.hpp"
#include "preflight/startup_checks.hpp"
#include "sql/doctor.hpp"

#include <optional>
#include <string>

namespace rowq::detail::admin {

// `target` must outlive this object.
class ModelSubscription {
public:
    // Runs the first step of the startup checks, and generates the statements if it finds nothing.
    explicit ModelSubscription(const Target& target);
    ModelSubscription(const ModelSubscription&) = delete;
    ModelSubscription& operator=(const ModelSubscription&) = delete;

    [[nodiscard]] const preflight::Findings& table_errors() const noexcept { return table_errors_; }
    [[nodiscard]] preflight::StartupChecks& checks() noexcept { return checks_; }

    // These throw the table_errors(), if there are any.
    [[nodiscard]] const claim::Planned& planned() const;
    [[nodiscard]] sql::TableSql table_sql() const;

    // Asks the database how it would run one of the statements for a queue, if one is known.
    // Empty if that kind of statement has no plan.
    [[nodiscard]] std::optional<sql::ReadPlan> explain(
        const sql::Statement& statement, const std::optional<std::string>& queue) const;

private:
    const Target& target_;
    std::string queue_; // empty: the startup checks do not depend on it
    SubscriptionOptions options_;
    preflight::Request request_;
    preflight::StartupChecks checks_;
    preflight::Findings table_errors_;
    std::optional<claim::Planned> planned_;
};

} // namespace rowq::detail::admin
