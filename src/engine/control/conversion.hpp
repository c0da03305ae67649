// Converts the control tables of rowq 0.11. No other code knows their format.
//
// MySQL commits each DDL statement, so there is no transaction. Instead each part can be repeated, and
// sql::table_of_0_11 is dropped last. As long as that table exists, this version refuses the schema, and from
// the first changes on, rowq 0.11 does too. Tables are changed in place, so they keep their grants.
#pragma once

#include "engine/control/schema.hpp"

namespace rowq::detail::control {

// Returns false if there is nothing to convert. Throws `invalid_config` if a worker is
// alive, an unfinished job has steps, or the tables are older than 0.11. Safe to run concurrently.
[[nodiscard]] bool convert_from_0_11(Schema& schema);

} // namespace rowq::detail::control
