#include "features/workflow/former_dead_letters.hpp"

#include "features/control/schema.hpp"
#include "features/control/shared_state.hpp"
#include "features/workflow/sql/jobs.hpp"

#include <algorithm>

namespace rowq::detail::workflow {

namespace {

// A database of a later format has no list. Throws if the user may not read it.
Names former_dead_letters(Store& store, sql::DeadLetterType type) {
    const auto database = store.database();
    control::Schema schema(*database, store.described().name(), std::chrono::milliseconds(500));
    if (schema.locate(sql::former_dead_letters_table) == control::TableAccess::missing) return {};
    Names names;
    for (const auto& name :
         schema.read(sql::select_former_dead_letters(schema.statements(), type)).values)
        names.push_back(as_text(name).value_or(""));
    std::erase_if(names, [](const std::string& name) { return name.empty() || !is_text_id(name); });
    return names;
}

// A table that has been dropped has no jobs.
void add_jobs_in(Store& store, const std::string& table, std::span<const Id> ids, Names& to) try {
    const auto select = sql::select_ids_in(store.statements(), table, ids);
    for (const auto& value : store.read_briefly(select).values) {
        if (const auto id = query::decode_id(select, value)) to.push_back(store.key_of(*id));
    }
} catch (const Error& error) {
    if (error.code() != ErrorCode::schema || error.cause() == ErrorCause::permission_denied) throw;
}

} // namespace

bool is_former_dead_letter_queue(Store& store, const std::string& queue) try {
    return std::ranges::count(former_dead_letters(store, sql::DeadLetterType::queue), queue) > 0;
} catch (const Error& error) {
    if (!control::is_unavailable(error)) throw;
    return false;
}

Names in_former_dead_letter_tables(Store& store, const Names& jobs) try {
    std::vector<Id> ids;
    for (const auto& job : jobs) {
        if (auto id = query::canonical_id(store.statements().table(), job))
            ids.push_back(std::move(*id));
    }
    Names found;
    if (ids.empty()) return found;
    auto tables = former_dead_letters(store, sql::DeadLetterType::table);
    // A redrive may bring a job back after the caller has missed it in the job table.
    if (!tables.empty()) tables.push_back(store.described().name());
    for (const auto& table : tables)
        for_each_page(ids, [&](auto page) { add_jobs_in(store, table, page, found); });
    return found;
} catch (const Error& error) {
    if (!control::is_unavailable(error)) throw;
    return jobs;
}

} // namespace rowq::detail::workflow
