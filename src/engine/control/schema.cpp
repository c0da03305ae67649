#include "engine/control/schema.hpp"

#include "engine/control/registration.hpp"
#include "foundation/base/value_conversions.hpp"
#include "foundation/runtime/deadline.hpp"
#include "storage/sql/postgres/citus.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

namespace rowq::detail::control {

using namespace std::chrono_literals;

Schema::Schema(
    db::Database& database, std::string_view job_table, std::chrono::milliseconds lock_timeout)
    : database_(database),
      job_table_(job_table),
      lock_timeout_(lock_timeout),
      statements_(database.kind(), job_table) {
    if (lock_timeout < 1ms || lock_timeout > 24h)
        throw Error(ErrorCode::invalid_config, "the lock timeout must be between 1 ms and 24 h");
}

TableAccess Schema::locate(std::string_view control_table) {
    const auto found = read(statements_.locate(control_table));
    statements_.set_schema(as_text(found.at(0, 0)).value_or(""));
    const auto readable = as_bool(found.at(0, 1));
    if (!readable) return TableAccess::missing;
    return *readable ? TableAccess::readable : TableAccess::denied;
}

void Schema::require(TableAccess access, std::string_view feature, std::string_view grants) const {
    if (access == TableAccess::readable) return;
    const auto text =
        access == TableAccess::denied
            ? fmt::format("{} needs privileges on rowq's control tables: {}", feature, grants)
            : fmt::format(
                  "{} needs rowq's control tables, which are missing, outdated or hidden from this "
                  "user: run \"{}\", or call rowq::migrate()",
                  feature, command_for("migrate", job_table_));
    const auto cause =
        access == TableAccess::denied ? ErrorCause::permission_denied : ErrorCause::other;
    throw Error(ErrorCode::schema, text, {.table = job_table_, .cause = cause});
}

std::optional<preflight::CitusTable> Schema::citus_table() {
    return preflight::read_citus_table(
        database_, TableSpec(Access::description(rowq::table(job_table_).id("id"))));
}

sql::Catalog Schema::job_table_catalog() {
    const auto& dialect = sql::dialect_for(database_.kind());
    const TableSpec table(Access::description(rowq::table(job_table_).id("id")));
    const auto columns = read(dialect.catalog_columns(table).query().text());
    const auto indexes = read(dialect.catalog_indexes(table).query().text());
    return sql::read_catalog(columns.values, columns.columns, indexes.values, indexes.columns);
}

db::Result Schema::read(const std::string& statement) try {
    const db::Query query(statement);
    return std::move(
        database_.read(std::array{db::Call{&query, {}}}, database_.lock_limits(lock_timeout_))
            .back());
} catch (const Error& error) {
    throw explained(error);
}

// Concurrent attempts to create a table can collide in the server's catalog. The loser retries and
// finds that the table exists.
std::int64_t Schema::write(const std::string& statement) {
    constexpr int max_attempts = 20;
    const db::Query query(statement);
    for (int attempt = 1;; ++attempt) {
        try {
            return database_
                .write(std::array{db::Call{&query, {}}}, database_.lock_limits(lock_timeout_))
                .back()
                .affected;
        } catch (const Error& error) {
            const auto cause = error.cause();
            const bool transient = cause == ErrorCause::duplicate ||
                                   (error.retryable() && cause != ErrorCause::lock_not_available);
            if (!transient || attempt == max_attempts) throw explained(error);
        }
        runtime::pause(20ms);
    }
}

void Schema::alter(const std::string& statement) {
    // SQLite has one write lock, and nothing queues behind a connection that waits for it.
    if (database_.kind() == db::Kind::sqlite) return static_cast<void>(write(statement));
    constexpr auto turn = 200ms; // less than the lock timeout of claims
    Schema impatient(database_, job_table_, std::min(turn, lock_timeout_));
    const auto deadline = runtime::Deadline::after(lock_timeout_);
    for (;; runtime::pause(turn)) {
        try {
            return static_cast<void>(impatient.write(statement));
        } catch (const Error& error) {
            if (error.cause() != ErrorCause::lock_not_available) throw;
            if (deadline.has_passed()) throw explained(error);
        }
    }
}

Error Schema::explained(const Error& error) const {
    if (error.cause() != ErrorCause::lock_not_available) return error.at(job_table_, "");
    const auto text = fmt::format(
        "another session held a lock for longer than the lock timeout of {} ms: try again when "
        "its transaction has ended",
        lock_timeout_.count());
    return Error(error.code(), text, error.details()).at(job_table_, "");
}

namespace {

std::set<int> recorded_versions(Schema& schema) {
    std::set<int> versions;
    if (schema.locate(sql::migrations_table) == TableAccess::missing) return versions;
    const auto rows = schema.read(schema.statements().select_versions());
    for (const auto& value : rows.values)
        versions.insert(static_cast<int>(as_integer(value).value_or(0)));
    return versions;
}

} // namespace

MigrateResult migrate(Schema& schema) try {
    const auto recorded = recorded_versions(schema);
    const auto steps = schema.statements().migrations();
    MigrateResult result;
    result.known_version = steps.back().version;
    result.version = std::max(result.known_version, recorded.empty() ? 0 : *recorded.rbegin());
    const auto citus = schema.citus_table();
    if (citus && !citus->on_coordinator) { // new tables would exist on this node only
        if (recorded.contains(result.known_version)) return result;
        throw Error(
            ErrorCode::invalid_config,
            "this server is a Citus data node: migrate on the coordinator");
    }
    // A recorded step is repeated if its table has been dropped, and so are the steps after it.
    auto step = std::ranges::find_if(steps, [&](const sql::Migration& one) {
        return !recorded.contains(one.version) || schema.locate(one.table) == TableAccess::missing;
    });
    for (; step != steps.end(); ++step) {
        for (const auto& statement : step->statements) schema.write(statement);
        result.applied.push_back(step->version);
    }
    if (citus && (!citus->shares_control_tables || !result.applied.empty()))
        schema.write(sql::share_control_tables_ddl(schema.job_table()));
    return result;
} catch (const Error& error) {
    if (error.cause() != ErrorCause::permission_denied || error.code() == ErrorCode::connect) throw;
    throw Error(
        error.code(),
        "the database user may not create or use rowq's control tables: migrate as their owner, "
        "or give an administrator the output of \"rowq migrate --print\"",
        error.details());
}

std::vector<std::string> migration_sql(const Schema& schema) {
    std::vector<std::string> all;
    if (const auto guard = schema.statements().require_job_table_schema()) all.push_back(*guard);
    for (const auto& step : schema.statements().migrations())
        all.insert(all.end(), step.statements.begin(), step.statements.end());
    return all;
}

} // namespace rowq::detail::control
