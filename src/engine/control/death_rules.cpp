#include "engine/control/death_rules.hpp"

#include "foundation/base/stable_hash.hpp"
#include "foundation/base/value_conversions.hpp"
#include "storage/sql/text.hpp"

#include <fmt/format.h>

#include <sstream>

namespace rowq::detail::control {

std::string digest_of(const sql::DeathHook& hook) {
    const auto columns = sql::joined(hook.copied_columns, "\n");
    return fmt::format("{:x}", stable_hash({hook.kind, "\n", hook.queue, "\n", columns}));
}

bool store_dead_letters(Schema& schema, std::span<const sql::DeadLetter> all) {
    if (schema.locate(sql::dead_letters_table) != TableAccess::readable) return false;
    for (const auto& one : all) schema.write(sql::add_dead_letter(schema.statements(), one));
    return true;
}

void withdraw_death_hooks(SharedState& shared, std::span<const sql::HookedKind> kinds) {
    shared.require("withdrawing a death hook");
    const auto live = shared.workers();
    for (const auto& kind : kinds) {
        if (newest_declarer(live, hook_subject(kind)) == nullptr)
            shared.schema().write(sql::withdraw_death_hook(shared.schema().statements(), kind));
    }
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
