// Runs the startup checks in order, and implements those that query the database.
#include "core/engine/preflight/startup_checks.hpp"

#include "core/engine/preflight/role_checks.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/schema/recommended_indexes.hpp"
#include "core/storage/sql/text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstdlib>

namespace rowq::detail::preflight {

Findings StartupChecks::check_table() {
    const TableSpec& table = request_.table;
    findings_ = check_options(request_, database_.kind());
    try {
        // quote() throws if a name is too long.
        for (const auto& column : table.columns()) static_cast<void>(dialect_.quote(column.name));
        if (!table.schema().empty()) static_cast<void>(dialect_.quote(table.schema()));
        static_cast<void>(dialect_.quote(table.relation()));
        if (findings_.empty()) check_server_and_cluster();
        if (findings_.empty()) read_catalog();
        if (findings_.empty()) check_table_topology();
        if (!findings_.empty()) return findings_;
        if (auto error = check_not_view(table.name(), catalog_)) return {std::move(*error)};
        findings_ = check_columns(request_, dialect_, catalog_);
        if (auto error = check_unique_id({dialect_, table, catalog_}))
            findings_.push_back(std::move(*error));
        const auto unsafe_settings =
            read(dialect_.unsafe_settings(table, dead_letter_destination(request_)));
        for (const auto& message : unsafe_settings.values)
            findings_.push_back({ErrorCode::schema, as_text(message).value_or("")});
    } catch (const Error& error) {
        findings_.push_back({error.code(), error.text(), {}, Severity::error, error.details()});
    }
    return findings_;
}

Findings StartupChecks::check_operation(
    const TableSpec& table, std::span<const sql::NamedStatement> statements, const Clock& clock) {
    Findings all;
    const auto add = [&](const Findings& more) { all.insert(all.end(), more.begin(), more.end()); };
    try {
        add(check_access(table, statements));
        add(check_clock(clock));
        add(check_session_timeouts());
        for (const auto& advice : sql::index_advice(dialect_, table, catalog_))
            all.push_back({ErrorCode::schema, advice.text(), {}, Severity::warning});
        add(schema_warnings(table));
    } catch (const Error& error) {
        all.push_back({error.code(), error.text(), {}, Severity::error, error.details()});
    }
    return all;
}

Findings StartupChecks::check_access(
    const TableSpec& table, std::span<const sql::NamedStatement> statements) {
    findings_.clear();
    check_dead_letter_columns();
    if (findings_.empty()) check_statements(statements);
    if (findings_.empty()) check_privileges();
    if (findings_.empty()) check_dead_letter_is_elsewhere();
    if (findings_.empty()) findings_ = check_content(database_, table, catalog_);
    return findings_;
}

Findings StartupChecks::schema_warnings(const TableSpec& table) const {
    Findings warnings;
    if (table.fifo_order() == FifoOrder::strict && !request_.options.dead_letter.empty())
        warnings.push_back(
            {ErrorCode::invalid_config,
             "a job that moves to the dead letter leaves its FIFO group, so later jobs continue",
             "to block the FIFO group, use the dead state without a dead-letter destination; "
             "otherwise choose the order key-skip-dead or queue-skip-dead",
             Severity::warning});
    for (auto& warning : role_warnings(table, catalog_)) warnings.push_back(std::move(warning));
    for (const auto& advice : dialect_.schema_warnings(table, catalog_))
        warnings.push_back({ErrorCode::schema, advice, {}, Severity::warning});
    if (auto warning = check_id_reuse({dialect_, table, catalog_}, database_.kind()))
        warnings.push_back(std::move(*warning));
    for (auto& warning : reference_warnings(table)) warnings.push_back(std::move(warning));
    if (auto ddl = cluster_index_ddl(database_, {dialect_, table, catalog_}))
        warnings.push_back(
            {ErrorCode::schema,
             "with this index of unique keys, Galera rolls back unrelated writes to a queue that "
             "come from different nodes, and their jobs may run again",
             std::move(*ddl), Severity::warning});
    return warnings;
}

// InnoDB has only shared and exclusive row locks, and a foreign key's shared lock excludes rowq's.
Findings StartupChecks::reference_warnings(const TableSpec& table) const {
    const bool holds_rows = table.strategy() == ClaimStrategy::row_lock && !request_.writes;
    if (!holds_rows) return {};
    std::vector<std::string> tables;
    for (const auto& name : read(dialect_.conflicting_references(table)).values)
        tables.push_back(as_text(name).value_or(""));
    if (tables.empty()) return {};
    return {Finding{
        ErrorCode::schema,
        fmt::format(
            "a foreign key in {} references this table, so a handler that writes a row for its job "
            "there on another connection waits for its own worker's row lock (a self-deadlock)",
            fmt::join(tables, ", ")),
        "use the lease strategy, or drop the foreign key", Severity::warning}};
}

// A dialect returns no statement for a check that does not apply to it.
db::Result StartupChecks::read(const std::optional<sql::Statement>& statement) const {
    if (!statement) return {};
    return query::fetch(database_, *statement, {.queue = request_.queue});
}

// The cluster comes first, because TiDB's version number and catalog would cause misleading errors.
void StartupChecks::check_server_and_cluster() {
    const auto server = database_.server();
    findings_ =
        check_topology({.cluster = database_.cluster()}, traits_of(request_, database_.kind()));
    if (findings_.empty()) findings_ = check_server(request_, server);
}

// check_statements() reports a dead-letter table whose schema is inaccessible.
void StartupChecks::check_table_topology() try {
    topology_ = read_topology(database_, request_.table, dead_letter_table(request_));
    findings_ = check_topology(topology_, traits_of(request_, database_.kind()));
} catch (const Error& error) {
    if (error.cause() != ErrorCause::permission_denied) throw;
}

void StartupChecks::read_catalog() try {
    catalog_ = preflight::read_catalog(database_, request_.table);
    if (catalog_.columns.empty())
        findings_.push_back(
            {ErrorCode::schema,
             fmt::format("there is no table {} in {}", request_.table.name(), database_.name()),
             "create it, or check the name's case, the schema and the user's privileges"});
} catch (const Error& error) {
    const auto grant = dialect_.schema_usage_grant(request_.table);
    if (error.cause() != ErrorCause::permission_denied || grant.empty()) throw;
    add_missing_privileges({grant});
}

// Prepares each statement separately on the server, so that an error can name it. MySQL reports
// missing privileges at this point, one per statement.
void StartupChecks::check_statements(std::span<const sql::NamedStatement> statements) {
    std::vector<std::string> denied;
    for (const auto& [name, statement] : statements) {
        try {
            database_.prepare(std::array{statement->query()});
        } catch (const Error& error) {
            const auto& reason = error.server_text();
            if (error.cause() == ErrorCause::permission_denied) {
                if (std::ranges::count(denied, reason) == 0) denied.push_back(reason);
                continue;
            }
            if (error.code() != ErrorCode::schema) throw;
            const auto text =
                fmt::format("the statement for {} cannot be prepared: {}", name, error.text());
            // One mistake, as in a custom condition, can break many statements.
            const auto same = [&](const Finding& f) {
                return f.message == text || f.details.server_text == reason;
            };
            if (std::ranges::none_of(findings_, same))
                findings_.push_back({error.code(), text, {}, Severity::error, error.details()});
        }
    }
    add_missing_privileges(denied);
}

// MariaDB does not check these columns when it prepares the move. check_statements() reports a
// table that is missing or inaccessible.
void StartupChecks::check_dead_letter_columns() try {
    const std::string name = dead_letter_table(request_);
    if (name.empty()) return;
    const auto rows = read(dialect_.catalog_columns(request_.table.named(name)));
    if (rows.rows() == 0) return;
    const auto present = sql::read_catalog(rows.values, rows.columns, {}, 0).columns;
    const auto folded = [](const sql::CatalogColumn& column) { return sql::lower(column.name); };
    for (const auto& column : catalog_.columns) {
        if (column.computed || std::ranges::count(present, folded(column), folded) > 0) continue;
        findings_.push_back(
            {ErrorCode::schema,
             fmt::format("the dead-letter table {} lacks the column \"{}\"", name, column.name),
             "add it with the type " + column.type});
    }
} catch (const Error& error) {
    if (error.cause() != ErrorCause::permission_denied) throw;
}

// A dead letter that stays within the subscription's reach would run and move for ever.
void StartupChecks::check_dead_letter_is_elsewhere() {
    const TableSpec& table = request_.table;
    const std::string name = dead_letter_destination(request_);
    if (name.empty()) return;
    std::string problem;
    if (table.moves_dead_letters_to_queue())
        problem =
            problem_with_destination(database_, {dialect_, table, catalog_}, request_.queue, name);
    else if (is_job_table(database_, table, name))
        problem = "it is the job table itself, or a part of it";
    if (!problem.empty())
        findings_.push_back(
            {ErrorCode::invalid_config,
             fmt::format("\"{}\" cannot be the dead letter, because {}", name, problem),
             "choose another name"});
}

// Without this check, a missing privilege would surface only after the first handler has run.
void StartupChecks::check_privileges() {
    database_.check_writable();
    if (database_.file_locks() != nullptr && request_.table.strategy() != ClaimStrategy::lease)
        static_cast<void>(database_.file_locks()->try_lock(0)); // creates the lock directory
    TableSpec table = request_.table;
    table.match_columns(catalog_);
    const auto missing =
        read(dialect_.missing_privileges(table, catalog_, dead_letter_destination(request_)));
    std::vector<std::string> grants;
    for (const auto& grant : missing.values) grants.push_back(as_text(grant).value_or(""));
    add_missing_privileges(grants);
}

void StartupChecks::add_missing_privileges(const std::vector<std::string>& missing) {
    if (missing.empty()) return;
    findings_.push_back(
        {.code = ErrorCode::schema,
         .message = "the database user lacks privileges that the subscription needs",
         .hint = fmt::format("{}", fmt::join(missing, "; ")),
         .lists_grants = true});
}

// Leases and due times are compared with the host's clock, so hosts must agree.
Findings StartupChecks::check_clock(const Clock& clock) const {
    const bool lease = request_.table.strategy() == ClaimStrategy::lease;
    // Read the clock for every strategy: a database-based clock synchronizes on first use.
    const auto skipped = database_.timeline().skipped(); // a test cannot move a server's clock
    const auto before = clock.now() - skipped;
    if (!lease && !request_.table.has(Role::due_at)) return {};
    const auto result = read(dialect_.server_clock());
    const auto server = result.rows() == 1 ? as_timestamp(result.at(0, 0)) : std::nullopt;
    const auto limit = lease ? request_.lease / 4 : max_clock_skew;
    if (!server || (*server >= before - limit && *server <= clock.now() - skipped + limit))
        return {};
    const auto skew = std::chrono::duration_cast<std::chrono::milliseconds>(before - *server);
    const auto message = fmt::format(
        "this host's clock is {} ms {} the database's, {}", std::abs(skew.count()),
        skew.count() > 0 ? "ahead of" : "behind",
        lease ? fmt::format("more than a quarter of the lease of {} ms", request_.lease.count())
              : "so delayed jobs would start early or late by that amount");
    const auto hint = fmt::format(
        "synchronize the clocks (NTP){} or use the database clock (BrokerOptions::clock)",
        lease ? ", use longer leases," : "");
    return {{ErrorCode::invalid_config, message, hint}};
}

Findings StartupChecks::check_session_timeouts() const {
    Findings warnings;
    const auto result = read(dialect_.session_timeouts(request_.table.strategy()));
    for (std::size_t row = 0; row < result.rows(); ++row) {
        const auto message = fmt::format(
            "{} is {}, so if a handler runs longer, its session ends and the job is redelivered",
            as_text(result.at(row, 0)).value_or(""), as_text(result.at(row, 1)).value_or(""));
        warnings.push_back(
            {ErrorCode::invalid_config, message,
             "set it to 0 for rowq's user, or use the lease strategy", Severity::warning});
    }
    return warnings;
}

} // namespace rowq::detail::preflight
