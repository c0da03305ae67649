// Creates, checks and removes the control tables of a schema, which exist together or not at all.
#pragma once

#include "features/control/schema.hpp"

namespace rowq::detail::control {

// What a user sees of the control tables.
struct Installation {
    bool exists = false; // at least one table does
    int version = 0;     // 0 if none is recorded, or the user may not read it
    // Why the tables are not complete, as while they are created or restored; empty if they are.
    std::string gap = {};
};

// Both throw `invalid_config` if the tables are of an unknown version, or declare that this rowq is too old
// for them. The version is 0 if none is recorded, and empty if its table is missing or unreadable.
[[nodiscard]] std::optional<int> compatible_version(Schema& schema);
[[nodiscard]] Installation inspect(Schema& schema);
// Throws `schema` if a worker would ignore pauses and limits, because its user may not read them.
void require_right_to_obey(Schema& schema);

// See the functions of the same names in <rowq/control.hpp>.
MigrateResult migrate(Schema& schema);
[[nodiscard]] std::vector<std::string> migration_sql(const Schema& schema);
UninstallResult uninstall(Schema& schema, const UninstallOptions& options);

} // namespace rowq::detail::control
