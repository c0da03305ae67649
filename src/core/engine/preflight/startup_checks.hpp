// Validates a subscription against the database before its first claim.
#pragma once

#include "core/engine/preflight/config_checks.hpp"
#include "core/engine/preflight/topology.hpp"
#include "core/storage/query/bind.hpp"

#include <rowq/clock.hpp>

#include <span>
#include <string_view>
#include <utility>

namespace rowq::detail::preflight {

// The clock skew tolerated for tables without leases, where skew only shifts due times.
inline constexpr std::chrono::milliseconds max_clock_skew{10'000};

// The checks run in two steps, because statements can be generated only for a valid table. A check
// is skipped if one that it depends on has failed. Database errors are returned as findings too.
class StartupChecks {
public:
    StartupChecks(db::Database& database, const sql::Dialect& dialect, const Request& request)
        : database_(database), dialect_(dialect), request_(request) {}

    // Step 1: checks options, names, server, table, topology and columns; fills catalog() and
    // topology(). Never warns.
    [[nodiscard]] Findings check_table();
    [[nodiscard]] const sql::Catalog& catalog() const noexcept { return catalog_; }
    [[nodiscard]] const Topology& topology() const noexcept { return topology_; }

    // Step 2: statements, privileges, clock, session timeouts and indexes. `table` is the
    // description that the statements were generated from.
    [[nodiscard]] Findings check_operation(
        const TableSpec& table, std::span<const sql::NamedStatement> statements,
        const Clock& clock);

    // The parts of step 2, for callers that report them separately. They throw database errors.
    [[nodiscard]] Findings check_access(
        const TableSpec& table, std::span<const sql::NamedStatement> statements);
    [[nodiscard]] Findings check_clock(const Clock& clock) const;
    [[nodiscard]] Findings check_session_timeouts() const;
    [[nodiscard]] Findings schema_warnings(const TableSpec& table) const;

private:
    [[nodiscard]] db::Result read(const std::optional<sql::Statement>& statement) const;
    [[nodiscard]] Findings reference_warnings(const TableSpec& table) const;
    void check_server_and_cluster();
    void read_catalog();
    void check_table_topology();
    void check_statements(std::span<const sql::NamedStatement> statements);
    void check_dead_letter_columns();
    void check_dead_letter_is_elsewhere();
    void check_privileges();
    void add_missing_privileges(const std::vector<std::string>& missing);

    db::Database& database_;
    const sql::Dialect& dialect_;
    const Request& request_;
    sql::Catalog catalog_;
    Topology topology_;
    Findings findings_; // collected by the running check_table() or check_access()
};

} // namespace rowq::detail::preflight
