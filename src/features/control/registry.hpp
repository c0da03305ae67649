// Reads and writes the registration of a Schema's job table.
#pragma once

#include "features/control/schema.hpp"

#include <rowq/control.hpp>

namespace rowq::detail::control {

// See the functions of the same names in <rowq/control.hpp>. Only the claim settings of `table`
// are used, not its columns.
[[nodiscard]] std::optional<Registration> find_registration(Schema& schema);
void register_table(Schema& schema, const TableSpec& table, const RegisterOptions& options = {});
bool unregister_table(Schema& schema);

// The lock key to register if the user has chosen none. Workers that are running never notice a
// registration, so a table gets a key of its own only if the caller knows that it `has_no_workers`
// and it is not registered with a default key already.
[[nodiscard]] std::string default_lock_key(Schema& schema, bool has_no_workers);

// Call before creating `table`. Removes the registration that a dropped table of that name has
// left behind. Throws `invalid_config` if the table exists and is registered differently.
void prepare_for_creation(Schema& schema, const TableSpec& table);

} // namespace rowq::detail::control
