#include "control/registration_check.hpp"

#include "control/registry.hpp"
#include "preflight/role_checks.hpp"

#include <fmt/format.h>

#include <utility>

namespace rowq::detail::control {

preflight::Findings RegistrationCheck::check(const Table& table) {
    using preflight::Finding, preflight::Severity;
    if (!tables_.contains(table.name())) {
        Schema schema(database_, table.name());
        const auto found = look_up_registration(schema);
        tables_[table.name()].registration = found.registration;
        if (found.denied)
            return {Finding{
                ErrorCode::schema,
                "the database user may not read the table's registration, so conflicting claim "
                "settings go unnoticed",
                schema.statements().grant_reading() + " to this user", Severity::warning}};
    }
    auto& [registered, warned_of_fifo] = tables_.at(table.name());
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
    if (std::exchange(warned_of_fifo, true)) return {};
    return {Finding{
        ErrorCode::invalid_config,
        "the table is registered without FIFO order, so other workers are free to ignore the order",
        fmt::format(
            "to require it in every queue, run \"{}\"", replace_command(table.name(), wanted)),
        Severity::warning}};
}

} // namespace rowq::detail::control
