#include "features/control/schema.hpp"

#include "core/engine/preflight/registration.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/runtime/deadline.hpp"
#include "features/control/sql/migrations.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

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
    return preflight::locate(
        statements_, job_table_, control_table,
        [this](const std::string& text) { return read(text); });
}

preflight::Lookup Schema::look_up_registration() {
    return preflight::look_up_registration(
        statements_, job_table_, [this](const std::string& text) { return read(text); });
}

void Schema::require(TableAccess access, std::string_view feature, std::string_view grants) const {
    if (access == TableAccess::readable) return;
    const auto text =
        access == TableAccess::denied
            ? fmt::format("{} needs privileges on rowq's control tables: {}", feature, grants)
            : fmt::format(
                  "{} needs rowq's control tables, which are missing or hidden from this "
                  "user: run \"{}\", or call rowq::migrate()",
                  feature, preflight::command_for("migrate", job_table_));
    const auto cause =
        access == TableAccess::denied ? ErrorCause::permission_denied : ErrorCause::other;
    throw Error(ErrorCode::schema, text, {.table = job_table_, .cause = cause});
}

sql::Catalog Schema::job_table_catalog() {
    const auto& dialect = sql::dialect_for(database_.kind());
    const TableSpec table(Access::description(rowq::table(job_table_).id("id")));
    const auto columns = read(dialect.catalog_columns(table).query().text());
    const auto indexes = read(dialect.catalog_indexes(table).query().text());
    return sql::read_catalog(columns.values, columns.columns, indexes.values, indexes.columns);
}

sql::Catalog Schema::catalog_of(std::string_view table) {
    const auto& schema = statements_.schema();
    const auto name = fmt::format("{}{}{}", schema, schema.empty() ? "" : ".", table);
    return Schema(database_, name, lock_timeout_).job_table_catalog();
}

db::Result Schema::read(const std::string& statement, std::vector<Value> parameters) {
    return preflight::read_schema(
        database_, job_table_, statement, std::move(parameters), lock_timeout_);
}

std::int64_t Schema::write(const std::string& statement) {
    const db::Query query(statement);
    return write(std::array{db::make_call(query)});
}

// Concurrent attempts to create a table can collide in the server's catalog. The loser retries and
// finds that the table exists.
std::int64_t Schema::write(std::span<const db::Call> calls) {
    constexpr int max_attempts = 20;
    for (int attempt = 1;; ++attempt) {
        try {
            return database_.write(calls, database_.lock_limits(lock_timeout_)).back().affected;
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

void Schema::add_if_missing(const std::string& statement) try {
    alter(statement);
} catch (const Error& error) {
    if (error.cause() != ErrorCause::duplicate) throw;
}

// MySQL's table locks outlast the transaction, so their connection must not return to the pool.
void Schema::with_locked_tables(
    std::span<const std::string> tables, const std::function<void(const Run&)>& work) try {
    const auto locked_work = [&](db::Transaction& in) {
        const Run run = [&](const std::string& statement) {
            const db::Query query(statement);
            return std::move(in.run(std::array{db::make_call(query)}).back());
        };
        // On SQLite, a write transaction has the only lock there is.
        if (!tables.empty() && database_.kind() != db::Kind::sqlite)
            run(sql::lock_tables(statements_, tables));
        work(run);
        return in.finish({});
    };
    const auto limits = database_.lock_limits(lock_timeout_);
    if (const auto connection = database_.connect_unpooled()) {
        db::Transaction in(*connection, {.begin = true, .commit = true, .limits = limits});
        locked_work(in);
    } else {
        database_.transact(locked_work, limits);
    }
} catch (const Error& error) {
    throw explained(error);
}

Error Schema::explained(const Error& error) const {
    return preflight::located_in_schema(error, job_table_, lock_timeout_);
}

} // namespace rowq::detail::control
