#include "engine/control/death_rules.hpp"

#include "foundation/base/value_conversions.hpp"

#include <sstream>

namespace rowq::detail::control {

bool DeathRules::store(Schema& schema) const {
    const bool has_kinds = !hooks.empty() || !kinds_without_hook.empty();
    if (dead_letters.empty() && !has_kinds) return true;
    if (schema.locate(sql::dead_letters_table) != TableAccess::readable) return false;
    const auto& control = schema.statements();
    for (const auto& one : dead_letters) schema.write(sql::add_dead_letter(control, one));
    if (!has_kinds) return true;
    const auto stored = read_death_hooks(schema.read(sql::select_death_hooks(control)));
    for (const auto& [kind, hook] : hooks) {
        if (!stored.contains(kind) || stored.at(kind) != hook)
            schema.write(sql::set_death_hook(control, kind, hook));
    }
    for (const auto& kind : kinds_without_hook) {
        if (stored.contains(kind)) schema.write(sql::remove_death_hook(control, kind));
    }
    return true;
}

std::vector<sql::DeadLetter> read_dead_letters(const db::Result& rows) {
    std::vector<sql::DeadLetter> found;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        auto name = as_text(rows.at(i, 0)).value_or("");
        if (!name.empty() && is_text_id(name))
            found.push_back(
                {std::move(name), as_integer(rows.at(i, 1)) == 1, as_bool(rows.at(i, 2)) == true});
    }
    return found;
}

DeathHooks read_death_hooks(const db::Result& rows) {
    DeathHooks found;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto text = [&](std::size_t column) {
            return as_text(rows.at(i, column)).value_or("");
        };
        auto& hook = found[{text(0), text(1)}] = {text(2), text(3)};
        std::istringstream columns(text(4));
        for (std::string name; std::getline(columns, name);) hook.copied_columns.push_back(name);
    }
    return found;
}

} // namespace rowq::detail::control
