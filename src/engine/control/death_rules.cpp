#include "engine/control/death_rules.hpp"

#include "foundation/base/value_conversions.hpp"

namespace rowq::detail::control {

bool DeathRules::store(Schema& schema) const {
    if (dead_letters.empty()) return true;
    if (schema.locate(sql::dead_letters_table) == TableAccess::missing) return false;
    for (const auto& one : dead_letters)
        schema.write(sql::add_dead_letter(schema.statements(), one));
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

} // namespace rowq::detail::control
