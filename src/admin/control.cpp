// Implements <rowq/control.hpp> on a broker's database.
#include "control/migrations.hpp"
#include "control/registry.hpp"

#include <rowq/broker.hpp>
#include <rowq/control.hpp>

namespace rowq {

namespace {

// The broker owns the database, and outlives the call that uses the result.
detail::control::Schema control_schema(
    Broker& broker, std::string_view table,
    std::chrono::milliseconds lock_timeout = default_lock_timeout) {
    return {*detail::database_of(broker).lock(), table, lock_timeout};
}

} // namespace

MigrateResult migrate(Broker& broker, const MigrateOptions& options) {
    auto schema = control_schema(broker, options.table, options.lock_timeout);
    return detail::control::migrate(schema);
}

std::vector<std::string> migration_sql(Broker& broker, const MigrateOptions& options) {
    return detail::control::migration_sql(control_schema(broker, options.table));
}

void register_table(Broker& broker, const AnyTable& table, const RegisterOptions& options) {
    auto schema = control_schema(broker, table.name());
    detail::control::register_table(
        schema, detail::Table(detail::Access::description(table)), options);
}

bool unregister_table(Broker& broker, std::string_view table) {
    auto schema = control_schema(broker, table);
    return detail::control::unregister_table(schema);
}

std::optional<Registration> find_registration(Broker& broker, std::string_view table) {
    auto schema = control_schema(broker, table);
    return detail::control::find_registration(schema);
}

} // namespace rowq
