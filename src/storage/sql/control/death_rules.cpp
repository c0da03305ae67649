#include "storage/sql/control/death_rules.hpp"

#include "storage/sql/text.hpp"

#include <fmt/format.h>

namespace rowq::detail::sql {

std::string select_dead_letters(const ControlSql& control) {
    return fmt::format(
        "SELECT name, is_table, (SELECT count(*) > 1 FROM {0} AS other"
        " WHERE other.name = own.name AND other.is_table = own.is_table)"
        " FROM {0} AS own WHERE table_name = {1} ORDER BY name",
        control.qualified(dead_letters_table), control.job_table_key());
}

std::string add_dead_letter(const ControlSql& control, const DeadLetter& added) {
    return fmt::format(
        "INSERT INTO {} (table_name, name, is_table) VALUES ({}, {}, {:d}){}",
        control.qualified(dead_letters_table), control.job_table_key(), literal(added.name),
        added.is_table, control.on_duplicate("table_name, name, is_table", ""));
}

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
