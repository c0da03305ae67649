#include "features/control/installation.hpp"

#include "core/engine/preflight/registration.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "features/control/shared_state.hpp"
#include "features/control/sql/migrations.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace rowq::detail::control {

namespace {

constexpr std::string_view default_job_table = "rowq_jobs";

// The tables whose names start with "rowq", and whether each has its primary key.
std::map<std::string, bool, std::less<>> visible_tables(Schema& schema) {
    const auto rows = schema.read(schema.statements().select_control_tables());
    std::map<std::string, bool, std::less<>> tables;
    for (std::size_t i = 0; i < rows.rows(); ++i)
        tables[as_text(rows.at(i, 0)).value_or("")] = as_bool(rows.at(i, 1)) == true;
    return tables;
}

// MySQL does not list a table on which the user has no privilege.
bool is_hidden(Schema& schema, std::string_view table) try {
    if (schema.statements().is_mysql())
        static_cast<void>(schema.read(schema.statements().select_nothing_from(table)));
    return false;
} catch (const Error& error) {
    if (!is_unavailable(error)) throw;
    return error.cause() == ErrorCause::permission_denied;
}

std::vector<std::string> names_in(const db::Result& rows) {
    std::vector<std::string> names;
    for (const auto& value : rows.values) names.push_back(as_text(value).value_or(""));
    return names;
}

// Returns the job tables whose jobs would be deleted, or never wake, without the tables `dropped`.
std::vector<std::string> tables_losing_jobs(
    const sql::ControlSql& statements, std::span<const std::string> dropped,
    const Schema::Run& read) {
    std::vector<std::string> losing;
    if (std::ranges::count(dropped, sql::waits_table) > 0)
        losing = names_in(read(sql::select_tables_with_waiting_jobs(statements)));
    if (std::ranges::count(dropped, default_job_table) > 0) {
        std::erase(losing, default_job_table);
        if (read(sql::select_any_row(statements, default_job_table)).rows() > 0)
            losing.emplace_back(default_job_table);
    }
    return losing;
}

// Throws if any job table of the schema has a live worker.
void require_no_workers(Schema& schema) {
    const auto live = schema.read(sql::select_live_workers(schema.statements()));
    if (live.rows() == 0) return;
    const auto first = [&](std::size_t column) {
        return printable(as_text(live.at(0, column)).value_or(""));
    };
    throw Error(
        ErrorCode::invalid_config,
        fmt::format(
            "cannot uninstall rowq while worker {} runs rowq {} on the table {}: stop the workers of all job tables in "
            "this schema ({} running); one that was killed counts for another 15 s",
            first(0), first(1), first(2), live.rows()));
}

// Returns their versions.
std::vector<int> apply_migrations(Schema& schema, int after_version) {
    std::vector<int> applied;
    for (const auto& migration : sql::migrations(schema.statements())) {
        if (migration.version <= after_version) continue;
        for (const auto& statement : migration.statements) schema.add_if_missing(statement);
        applied.push_back(migration.version);
    }
    return applied;
}

} // namespace

std::optional<int> compatible_version(Schema& schema) {
    if (schema.locate(sql::migrations_table) != TableAccess::readable) return std::nullopt;
    const auto row = schema.read(sql::select_schema_version(schema.statements()));
    const auto version = [&](std::size_t column) {
        return static_cast<int>(
            std::clamp<std::int64_t>(as_integer(row.at(0, column)).value_or(0), 0, INT32_MAX));
    };
    if (version(1) <= sql::schema_version) return version(0);
    throw Error(
        ErrorCode::invalid_config,
        fmt::format(
            "the control tables are at version {}, and need a rowq that knows at least version {}, "
            "but this one knows {}: upgrade rowq",
            version(0), version(1), sql::schema_version),
        {.table = schema.job_table()});
}

Installation inspect(Schema& schema) {
    const auto version = compatible_version(schema);
    const auto tables = visible_tables(schema);
    if (std::ranges::none_of(sql::control_tables, [&](auto name) { return tables.contains(name); }))
        return {.gap = "the control tables are missing"};
    Installation found{true, version.value_or(0)};
    for (const auto name : sql::control_tables) {
        if (const auto table = tables.find(name); table != tables.end()) {
            if (!table->second)
                found.gap = fmt::format("the control table {} has no primary key", name);
        } else if (!is_hidden(schema, name)) {
            found.gap = fmt::format("the control table {} is missing", name);
        }
        if (!found.gap.empty()) return found;
    }
    if (version && *version < sql::schema_version)
        found.gap =
            fmt::format("the control tables have not reached version {}", sql::schema_version);
    return found;
}

// For a user whose grants name single tables, MySQL's error is the same whether a table is denied or missing.
// The standard table always comes with the control tables.
void require_right_to_obey(Schema& schema) {
    const auto access = schema.locate(sql::pauses_table);
    const auto is_hidden_but_expected = [&] {
        return is_hidden(schema, sql::pauses_table) &&
               (inspect(schema).exists || is_standard_table(schema.job_table_catalog()));
    };
    if (access == TableAccess::readable ||
        (access == TableAccess::missing && !is_hidden_but_expected()))
        return;
    throw Error(
        ErrorCode::schema,
        fmt::format(
            "the database user may not read rowq's control tables, so this worker would ignore pauses, limits "
            "and cancel requests: {}{}; a C++ program can instead accept that with use_control_tables(false)",
            access == TableAccess::missing
                ? fmt::format(
                      "run \"{}\" if they are missing, and ",
                      preflight::command_for("migrate", schema.job_table()))
                : "",
            schema.statements().grant_shared_state()),
        {.table = schema.job_table(), .cause = ErrorCause::permission_denied});
}

MigrateResult migrate(Schema& schema) try {
    MigrateResult result{.known_version = sql::schema_version};
    const auto found = inspect(schema);
    result.version = std::max(found.version, sql::schema_version);
    if (!found.gap.empty() || found.version < sql::schema_version) {
        // Tables that are incomplete at the present version have lost one, which its migration brings back.
        result.applied =
            apply_migrations(schema, found.version < sql::schema_version ? found.version : 0);
        if (const auto gap = inspect(schema).gap; !gap.empty())
            throw Error(ErrorCode::schema, gap + ": finish restoring the dump, and migrate again");
    }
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
    for (const auto& migration : sql::migrations(schema.statements()))
        all.insert(all.end(), migration.statements.begin(), migration.statements.end());
    return all;
}

// Any table may be gone already, because MySQL commits each drop by itself.
UninstallResult uninstall(Schema& schema, const UninstallOptions& options) {
    const auto refuse = [](const std::string& reason) {
        throw Error(ErrorCode::invalid_config, "cannot uninstall rowq, because " + reason);
    };
    if (inspect(schema).version > sql::schema_version)
        refuse("a newer version may have added tables: use that version");
    const auto& statements = schema.statements();
    const auto tables = visible_tables(schema);
    if (tables.contains(sql::workers_table)) require_no_workers(schema);

    UninstallResult result;
    if (tables.contains(sql::registrations_table))
        result.kept = names_in(schema.read(sql::select_registered_tables(statements)));
    if (is_standard_table(schema.catalog_of(default_job_table))) {
        result.dropped.emplace_back(default_job_table);
        std::erase(result.kept, default_job_table);
    }
    for (const auto name : sql::control_tables) {
        if (tables.contains(name)) result.dropped.emplace_back(name);
    }
    if (tables.contains(sql::former_dead_letters_table))
        result.dropped.emplace_back(sql::former_dead_letters_table);
    if (options.dry_run) {
        result.losing_jobs = tables_losing_jobs(
            statements, result.dropped, [&](const std::string& text) { return schema.read(text); });
        return result;
    }
    // Without the lock, a push could commit between the check and the drop.
    schema.with_locked_tables(result.dropped, [&](const Schema::Run& run) {
        result.losing_jobs = tables_losing_jobs(statements, result.dropped, run);
        if (!result.losing_jobs.empty() && !options.discard_jobs)
            refuse(fmt::format(
                "the table {} has jobs that would be deleted or never wake, or row-level security may "
                "hide some: finish or delete them first, or agree with discard_jobs (--discard-jobs)",
                printable(result.losing_jobs.front())));
        for (const auto& name : result.dropped) run(sql::drop_table(statements, name));
        if (statements.kind() == db::Kind::postgres) run(sql::drop_notify_function(statements));
    });
    return result;
}

} // namespace rowq::detail::control
