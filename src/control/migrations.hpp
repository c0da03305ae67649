// Creates and upgrades the control tables. ControlSql::migrations() lists the steps.
#pragma once

#include "control/schema.hpp"

namespace rowq::detail::control {

// See rowq::migrate() and rowq::migration_sql().
MigrateResult migrate(Schema& schema);
[[nodiscard]] std::vector<std::string> migration_sql(const Schema& schema);

} // namespace rowq::detail::control
