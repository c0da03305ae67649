#include "features/control/registry.hpp"

#include "core/engine/preflight/role_checks.hpp"
#include "core/engine/preflight/topology.hpp"
#include "core/foundation/base/value_conversions.hpp"

#include <fmt/format.h>

#include <utility>

namespace rowq::detail::control {

namespace {

[[noreturn]] void throw_schema_error(const Schema& schema, const std::string& text) {
    throw Error(ErrorCode::schema, text).at(schema.job_table(), "");
}

Lookup decode_registration(const db::Result& rows, const std::string& job_table) {
    if (rows.rows() == 0) return {};
    const auto order = as_text(rows.at(0, 2));
    Registration found{
        as_text(rows.at(0, 0)).value_or(""), as_text(rows.at(0, 1)).value_or(""),
        parse_ordering(order.value_or(""))};
    const auto strategy = parse_claim(found.claim);
    const bool advisory = strategy == ClaimStrategy::advisory;
    if (!strategy || advisory == found.lock_key.empty() ||
        (order && (advisory || !has_groups(found.order.value_or(Ordering::none)))))
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "the table is registered in {} with settings that this version of rowq does not "
                "support: upgrade rowq, or run \"{} --delete\"",
                sql::registrations_table, command_for("register", job_table)))
            .at(job_table, "");
    return {.registration = found};
}

Lookup read_registration(Schema& schema) {
    return decode_registration(
        schema.read(schema.statements().select_registration()), schema.job_table());
}

void require_no_conflict(Schema& schema, const TableSpec& table) {
    const auto stored = read_registration(schema).registration;
    const auto wanted = registration_of(with_registered_key(table, stored));
    if (stored && *stored != wanted) throw conflict_error(table.name(), *stored, wanted);
}

// Turns a missing privilege into a result.
Lookup unless_denied(const std::function<Lookup()>& look_up) try {
    return look_up();
} catch (const Error& error) {
    if (error.cause() != ErrorCause::permission_denied || error.code() == ErrorCode::connect) throw;
    return {.denied = true};
}

// MySQL lists no table that the user may not read. Unless the user may read the whole database, a
// missing table gives the same error as a hidden one.
bool may_be_hidden(Schema& schema) try {
    static_cast<void>(read_registration(schema));
    return false;
} catch (const Error& error) {
    if (error.cause() == ErrorCause::permission_denied) return true;
    if (error.code() == ErrorCode::schema) return false;
    throw;
}

void check_job_table(Schema& schema, const TableSpec& table) {
    const auto catalog = schema.job_table_catalog();
    if (catalog.columns.empty())
        throw_schema_error(
            schema,
            fmt::format("there is no table {}: create it before registering it", table.name()));
    for (const auto& part : table.lock_key()) {
        if (part.is_column && catalog.find(part.text) == nullptr)
            throw_schema_error(
                schema,
                fmt::format(
                    "the table has no column \"{}\" for the lock key: add it, or correct the key",
                    part.text));
    }
}

} // namespace

std::optional<Registration> find_registration(Schema& schema) {
    if (schema.locate(sql::registrations_table) == TableAccess::missing) return std::nullopt;
    return read_registration(schema).registration;
}

Lookup look_up_registration(Schema& schema) {
    return unless_denied([&]() -> Lookup {
        const auto access = schema.locate(sql::registrations_table);
        if (access != TableAccess::readable) return {.denied = access == TableAccess::denied};
        return read_registration(schema);
    });
}

Lookup look_up_registration(
    db::Kind kind, const std::string& job_table,
    const std::function<db::Result(const std::string&)>& read) {
    return unless_denied([&]() -> Lookup {
        sql::ControlSql statements(kind, job_table);
        const auto access = locate(statements, job_table, sql::registrations_table, read);
        if (access != TableAccess::readable) return {.denied = access == TableAccess::denied};
        return decode_registration(read(statements.select_registration()), job_table);
    });
}

TableSpec with_registered_key(db::Database& database, TableSpec table) {
    if (registration_of(table).lock_key != plain_lock_key) return table;
    Schema schema(database, table.name());
    const auto found = look_up_registration(schema);
    const bool hides_tables =
        database.kind() == db::Kind::mysql || database.kind() == db::Kind::mariadb;
    if (found.denied || (!found.registration && hides_tables && may_be_hidden(schema)))
        throw Error(
            ErrorCode::schema,
            "the lock key {id} stands for the table's registered key, which the database user may "
            "not read, so a job could run twice at once: run \"" +
                command_for("migrate", table.name()) +
                "\" if rowq's control tables are missing, and " +
                schema.statements().grant_reading() + " to this user",
            {.cause = ErrorCause::permission_denied})
            .at(table.name(), "");
    return with_registered_key(std::move(table), found.registration);
}

void check_order_on_citus(db::Database& database, const TableSpec& table) {
    const auto citus = preflight::read_citus_table(database, table);
    if (!citus || citus->on_coordinator) return;
    Schema schema(database, table.name());
    const auto [registered, denied] = look_up_registration(schema);
    if (denied)
        throw Error(
            ErrorCode::invalid_config,
            "on a data node of Citus, rowq must know that the table has no order, but this user may "
            "not read its registration: connect to the coordinator, or " +
                schema.statements().grant_reading() + " to this user",
            {.cause = ErrorCause::permission_denied})
            .at(table.name(), "");
    if (!has_groups(table.ordering()) && !(registered && registered->order)) return;
    using namespace preflight::feature;
    preflight::throw_errors(preflight::check_rules({ordered_table, data_node}));
}

std::string default_lock_key(Schema& schema, bool has_no_workers) {
    const auto registered = look_up_registration(schema).registration;
    if (registered && is_default_lock_key(registered->lock_key)) return registered->lock_key;
    return has_no_workers ? schema.statements().own_lock_key() : std::string(plain_lock_key);
}

void register_table(Schema& schema, const TableSpec& table, const RegisterOptions& options) {
    check_job_table(schema, table);
    if (schema.locate(sql::registrations_table) == TableAccess::missing)
        throw_schema_error(
            schema,
            fmt::format(
                "registering a table needs rowq's control tables: run \"{}\", or call rowq::migrate()",
                command_for("migrate", table.name())));
    const auto& statements = schema.statements();
    if (options.replace || !read_registration(schema).registration)
        schema.write(statements.write_registration(registration_of(table), options.replace));
    // Of several concurrent registrations, the first insert wins.
    require_no_conflict(schema, table);
}

bool unregister_table(Schema& schema) {
    if (schema.locate(sql::registrations_table) == TableAccess::missing) return false;
    return schema.write(schema.statements().delete_registration()) > 0;
}

void prepare_for_creation(Schema& schema, const TableSpec& table) {
    if (schema.locate(sql::waits_table) == TableAccess::readable &&
        schema.job_table_catalog().columns.empty()) {
        for (const auto& statement : schema.statements().delete_workflows_if_dropped())
            schema.write(statement);
    }
    const auto registered = look_up_registration(schema).registration;
    if (!registered || *registered == registration_of(with_registered_key(table, registered)))
        return;
    // The statement checks again, because another process may have created the table by now.
    if (schema.job_table_catalog().columns.empty())
        schema.write(schema.statements().delete_registration_if_dropped());
    require_no_conflict(schema, table);
}

preflight::Findings RegistrationCheck::check(const TableSpec& table) {
    using preflight::Finding, preflight::Severity;
    check_order_on_citus(database_, table);
    if (!tables_.contains(table.name())) {
        Schema schema(database_, table.name());
        const auto found = look_up_registration(schema);
        tables_[table.name()].stored = found;
        if (found.denied)
            return {Finding{
                ErrorCode::schema,
                "the database user may not read the table's registration, so conflicting claim "
                "settings go unnoticed",
                schema.statements().grant_reading() + " to this user", Severity::warning}};
    }
    auto& [stored, warned_of_fifo] = tables_.at(table.name());
    const auto& registered = stored.registration;
    if (auto conflict = preflight::check_lease_length(table); conflict && registered) {
        conflict->severity = Severity::error;
        return {*conflict};
    }
    const auto wanted = registration_of(table);
    if (!registered || *registered == wanted) return {};

    // A subscription may add FIFO order, so that one table can have ordered and unordered queues.
    if (*registered != Registration{wanted.claim, wanted.lock_key}) {
        const auto error = conflict_error(table.name(), *registered, wanted);
        return {Finding{error.code(), error.text()}};
    }
    if (!table.fifo() || std::exchange(warned_of_fifo, true)) return {};
    return {Finding{
        ErrorCode::invalid_config,
        "the table is registered without FIFO order, so other workers are free to ignore the order",
        fmt::format(
            "to require it in every queue, run \"{}\"", replace_command(table.name(), wanted)),
        Severity::warning}};
}

} // namespace rowq::detail::control
