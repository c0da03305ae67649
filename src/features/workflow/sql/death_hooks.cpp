#include "features/workflow/sql/death_hooks.hpp"

#include "core/storage/sql/text.hpp"

#include <fmt/format.h>

namespace rowq::detail::sql {

std::string select_death_hooks(const ControlSql& control) {
    return fmt::format(
        "SELECT queue, kind, hook_kind, hook_queue, copied_columns FROM {}"
        " WHERE table_name = {} AND declaration <> ''",
        control.qualified(death_hooks_table), control.job_table_key());
}

std::string set_death_hook(
    const ControlSql& control, const HookedKind& of, const DeathHook& hook,
    std::string_view digest) {
    const auto kind = literal(hook.kind), queue = literal(hook.queue),
               columns = literal(joined(hook.copied_columns, "\n")), declaration = literal(digest);
    return fmt::format(
        "INSERT INTO {} (table_name, queue, kind, hook_kind, hook_queue, copied_columns, declaration)"
        " VALUES ({}, {}, {}, {}, {}, {}, {}){}",
        control.qualified(death_hooks_table), control.job_table_key(), literal(of.queue),
        literal(of.kind), kind, queue, columns, declaration,
        control.on_duplicate(
            "table_name, queue, kind",
            fmt::format(
                "hook_kind = {}, hook_queue = {}, copied_columns = {}, declaration = {}", kind,
                queue, columns, declaration)));
}

std::string withdraw_death_hook(const ControlSql& control, const HookedKind& of) {
    return fmt::format(
        "UPDATE {} SET declaration = '' WHERE table_name = {} AND queue = {} AND kind = {}",
        control.qualified(death_hooks_table), control.job_table_key(), literal(of.queue),
        literal(of.kind));
}

} // namespace rowq::detail::sql
