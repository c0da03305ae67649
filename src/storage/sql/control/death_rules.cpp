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

} // namespace rowq::detail::sql
