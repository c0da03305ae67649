#include "features/workflow/stored_hooks.hpp"

#include "core/foundation/base/stable_hash.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/text.hpp"

#include <fmt/format.h>

#include <sstream>

namespace rowq::detail::workflow {

std::string digest_of(const sql::DeathHook& hook) {
    const auto columns = sql::joined(hook.copied_columns, "\n");
    return fmt::format("{:x}", stable_hash({hook.kind, "\n", hook.queue, "\n", columns}));
}

void withdraw_death_hooks(control::SharedState& shared, std::span<const sql::HookedKind> kinds) {
    shared.require("withdrawing a death hook");
    const auto live = shared.workers();
    for (const auto& kind : kinds) {
        if (control::newest_declarer(live, hook_subject(kind)) == nullptr)
            shared.schema().write(sql::withdraw_death_hook(shared.schema().statements(), kind));
    }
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

} // namespace rowq::detail::workflow
