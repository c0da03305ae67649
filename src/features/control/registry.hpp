// Reads and writes the registration of a Schema's job table.
#pragma once

#include "core/engine/preflight/registration.hpp"
#include "features/control/schema.hpp"
#include "core/engine/preflight/findings.hpp"
#include "core/model/table/description.hpp"
#include "core/storage/db/database.hpp"

#include <rowq/control.hpp>

#include <functional>
#include <map>

namespace rowq::detail::control {

// See the functions of the same names in <rowq/control.hpp>. Only the claim settings of `table`
// are used, not its columns.
[[nodiscard]] std::optional<Registration> find_registration(Schema& schema);
void register_table(Schema& schema, const TableSpec& table, const RegisterOptions& options = {});
bool unregister_table(Schema& schema);

struct Lookup {
    std::optional<Registration> registration = {};
    bool denied = false; // the control tables exist, but the user may not read them
};
// Like find_registration(), but a missing privilege is no error: control tables are optional.
[[nodiscard]] Lookup look_up_registration(Schema& schema);
// The same through `read`, for a caller that may hold the database's only connection.
[[nodiscard]] Lookup look_up_registration(
    db::Kind kind, const std::string& job_table,
    const std::function<db::Result(const std::string& statement)>& read);

// Looks the registration up if the table's lock key is "{id}"; see plain_lock_key. Throws `schema`
// if the user may not read it.
[[nodiscard]] TableSpec with_registered_key(db::Database& database, TableSpec table);

// The lock key to register if the user has chosen none. Workers that are running never notice a
// registration, so a table gets a key of its own only if the caller knows that it `has_no_workers`
// and it is not registered with a default key already.
[[nodiscard]] std::string default_lock_key(Schema& schema, bool has_no_workers);

// Throws `invalid_config` if the connection leads to a data node of Citus, and the table is described or
// registered with an order. Workers need this check too, because their handlers and schedules push.
void check_order_on_citus(db::Database& database, const TableSpec& table);

// Call before creating `table`. Removes the registration that a dropped table of that name has
// left behind. Throws `invalid_config` if the table exists and is registered differently.
void prepare_for_creation(Schema& schema, const TableSpec& table);

// The startup check that compares subscriptions with the registrations of their tables.
// Reads each table's registration once, so use a new object for each attempt to start.
class RegistrationCheck {
public:
    explicit RegistrationCheck(db::Database& database) noexcept : database_(database) {}

    // Returns an error for a conflict. Each warning is returned once per table.
    [[nodiscard]] preflight::Findings check(const TableSpec& table);

private:
    struct Known {
        Lookup stored;
        bool warned_of_fifo = false;
    };

    db::Database& database_;
    std::map<std::string, Known> tables_;
};

} // namespace rowq::detail::control
