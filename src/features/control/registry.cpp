#include "features/control/registry.hpp"

#include <fmt/format.h>

#include <utility>

namespace rowq::detail::control {

namespace {

[[noreturn]] void throw_schema_error(const Schema& schema, const std::string& text) {
    throw Error(ErrorCode::schema, text).at(schema.job_table(), "");
}

std::optional<Registration> read_registration(Schema& schema) {
    return preflight::decode_registration(
        schema.read(schema.statements().select_registration()), schema.job_table());
}

void require_no_conflict(Schema& schema, const TableSpec& table) {
    const auto stored = read_registration(schema);
    const auto wanted = preflight::registration_of(preflight::with_registered_key(table, stored));
    if (stored && *stored != wanted) throw preflight::conflict_error(table.name(), *stored, wanted);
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
    return read_registration(schema);
}

std::string default_lock_key(Schema& schema, bool has_no_workers) {
    const auto registered = schema.look_up_registration().registration;
    if (registered && preflight::is_default_lock_key(registered->lock_key))
        return registered->lock_key;
    return has_no_workers ? schema.statements().own_lock_key()
                          : std::string(preflight::plain_lock_key);
}

void register_table(Schema& schema, const TableSpec& table, const RegisterOptions& options) {
    check_job_table(schema, table);
    if (schema.locate(sql::registrations_table) == TableAccess::missing)
        throw_schema_error(
            schema,
            fmt::format(
                "registering a table needs rowq's control tables: run \"{}\", or call rowq::migrate()",
                preflight::command_for("migrate", table.name())));
    const auto& statements = schema.statements();
    if (options.replace || !read_registration(schema))
        schema.write(
            statements.write_registration(preflight::registration_of(table), options.replace));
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
    const auto registered = schema.look_up_registration().registration;
    if (!registered || *registered == preflight::registration_of(
                                          preflight::with_registered_key(table, registered)))
        return;
    // The statement checks again, because another process may have created the table by now.
    if (schema.job_table_catalog().columns.empty())
        schema.write(schema.statements().delete_registration_if_dropped());
    require_no_conflict(schema, table);
}

} // namespace rowq::detail::control
