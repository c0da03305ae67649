// The statements on the control table of death hooks; see stored_hooks.hpp.
#pragma once

#include "features/control/sql/control_tables.hpp"

namespace rowq::detail::sql {

// The jobs that have a death hook.
struct HookedKind {
    std::string queue; // empty: any
    std::string kind;

    // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 misreads the implicit comparison with 0
    friend auto operator<=>(const HookedKind&, const HookedKind&) = default;
};

// The job to push when one of them dies.
struct DeathHook {
    std::string kind;
    std::string queue; // empty: that of the dead job
    // Whoever ends the job may describe fewer columns than the hook's handler needs.
    std::vector<std::string> copied_columns = {};

    bool operator==(const DeathHook&) const = default;
};

// Selects the members of each HookedKind and its DeathHook, unless that has been withdrawn. The columns
// are the lines of one text.
[[nodiscard]] std::string select_death_hooks(const ControlSql& control);
[[nodiscard]] std::string set_death_hook(
    const ControlSql& control, const HookedKind& of, const DeathHook& hook,
    std::string_view digest);
// Keeps the row, so that a process which still declares the hook notices and stores it again.
[[nodiscard]] std::string withdraw_death_hook(const ControlSql& control, const HookedKind& of);

} // namespace rowq::detail::sql
