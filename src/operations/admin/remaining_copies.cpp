#include "operations/admin/remaining_copies.hpp"

#include "operations/admin/workflows.hpp"
#include "operations/sql/bulk_actions.hpp"
#include "operations/sql/text_search.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

namespace rowq::detail::admin {
namespace {

std::set<std::string> names_selected_by(const JobTables& tables, const sql::Statement& select) {
    std::set<std::string> names;
    for (const auto& value : tables.read(select).values) names.insert(as_text(value).value_or(""));
    return names;
}

void add_promise_copy(const Target& target, const std::string& owner, RemainingCopies& copies) {
    using namespace sql::owner;
    if (owner.starts_with(event)) {
        copies.others.push_back(
            fmt::format("event {} has the text, until its time is up", display_name(owner)));
    } else if (owner.starts_with(job_group)) {
        copies.others.push_back(
            fmt::format("job group {} has the text, until its time is up", display_name(owner)));
    } else {
        const char* const part = owner.starts_with(steps)                ? "a step"
                                 : owner.starts_with(sql::owner::signal) ? "a signal"
                                                                         : "its result";
        copies.jobs.emplace(canonical_id(target, job_of(owner)).value_or(job_of(owner)), part);
    }
}

// Such a table may have workers and traces of its own, so only an erasure there can remove a job.
void add_dead_letter_copies(
    const JobTables& tables, const std::string& name, const std::string& text,
    RemainingCopies& copies) try {
    const Target& target = tables.target();
    const auto table = target.table.named(name);
    const auto catalog = read_columns(target.database, table);
    if (catalog.columns.empty()) return; // it has been dropped
    const auto find =
        sql::erase_statements({.t = {target.dialect, table, catalog}}, {.search = text}, false)
            .find;
    query::Inputs inputs{.now = target.now};
    inputs.limit = 1'000;
    const auto call = query::bind(find, inputs);
    const auto found = read_unless_locked(target.database, {&call, 1});
    for (const auto& value : found.front().values) {
        const auto id = as_text(value).value_or("");
        copies.dead_letters.insert(id);
        copies.others.push_back(fmt::format(
            "job {} in the dead-letter table {} has the text: describe that table as a job table, "
            "and erase there",
            id, name));
    }
} catch (const Error& error) {
    copies.others.push_back(
        fmt::format("the dead-letter table {} cannot be searched: {}", name, error.text()));
}

} // namespace

RemainingCopies find_remaining_copies(const JobTables& tables, const std::string& text) {
    const Target& target = tables.target();
    workflow::Store store(target.connection, clock_at(target), {}, target.table);
    const auto& w = store.statements();
    RemainingCopies copies;
    for (const auto& owner : names_selected_by(tables, sql::select_owners_mentioning(w, text)))
        add_promise_copy(target, owner, copies);
    for (const auto& name : names_selected_by(tables, sql::select_schedules_mentioning(w, text)))
        copies.others.push_back(
            fmt::format("schedule {} has the text: change or delete the schedule", name));
    if (target.table.has(Role::queue)) return copies;

    auto dead_letters = names_selected_by(tables, sql::select_used_dead_letters(w));
    for (const auto& worker : tables.live().workers) {
        for (const auto& one : worker.subscriptions) dead_letters.insert(one.dead_letter);
    }
    dead_letters.erase("");
    for (const auto& name : dead_letters) add_dead_letter_copies(tables, name, text, copies);
    return copies;
}

} // namespace rowq::detail::admin
