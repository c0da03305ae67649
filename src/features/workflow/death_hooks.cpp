#include "features/workflow/death_hooks.hpp"

#include "core/engine/preflight/role_checks.hpp"
#include "core/foundation/base/json_object.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "features/workflow/sql/jobs.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq {

namespace detail::workflow {

namespace {

constexpr std::string_view death_header = "rowq_death";

std::string encode_death(const Death& death) {
    const auto id = rowq::to_string(death.id);
    return join_json_object(
        {{"id", death.id.is_integer() ? id : quote_json(id)},
         {"kind", quote_json(death.kind)},
         {"queue", quote_json(death.queue)},
         {"state", quote_json(rowq::to_string(death.state))},
         {"attempt", std::to_string(death.attempt)},
         {"error", quote_json(death.error)}});
}

std::optional<Death> death_in(const std::string& headers) {
    if (headers.find(death_header) == std::string::npos) return std::nullopt;
    const auto members = split_json_object(headers).value_or(JsonMembers());
    const auto found = std::ranges::find(members, death_header, &JsonMember::name);
    if (found == members.end()) return std::nullopt;
    Death death;
    for (const auto& field : split_json_object(found->json).value_or(JsonMembers())) {
        const auto value = column_value(field);
        const auto text = as_text(value).value_or("");
        const auto* number = std::get_if<std::int64_t>(&value);
        if (field.name == "id") death.id = number != nullptr ? Id(*number) : Id(text);
        if (field.name == "kind") death.kind = text;
        if (field.name == "queue") death.queue = text;
        if (field.name == "state" && text == "expired") death.state = ResultState::expired;
        if (field.name == "attempt") death.attempt = parse_number<int>(text).value_or(0);
        if (field.name == "error") death.error = text;
    }
    return death;
}

// The hook's job is a copy of the dead job's row, so that row must stay in the table.
bool can_push_hooks(const TableSpec& table) {
    return table.has_dead_state() && table.has(Role::kind) && table.has(Role::headers) &&
           table.has(Role::payload) && table.find(Role::id)->generated;
}

// If the database rejected the hook's job, the other job could not die. So this refuses such a table.
std::vector<std::string> columns_for_hooks(Store& store) {
    const auto& table = store.statements().table().table;
    if (!can_push_hooks(table))
        store.reject(
            "on_death needs a dead state, a generated id and the columns kind, headers and payload: describe them");
    const auto catalog = preflight::read_catalog(*store.database(), table);
    const auto row_security = store.statements().control().dialect().row_security(table);
    const bool has_row_security = row_security && store.read(*row_security).rows() > 0;
    constexpr std::array copied_roles{
        Role::payload, Role::priority, Role::partition_key, Role::header_column};
    std::vector<std::string> copied;
    for (const auto& column : catalog.columns) {
        const auto refuse = [&](std::string_view why) {
            store.reject(fmt::format(
                "on_death cannot push a job, because the column \"{}\" {}", column.name, why));
        };
        const auto* described = table.find_named(column.name);
        if (described == nullptr && !column.nullable && !sql::is_filled_by_database(column))
            refuse("has no default: give it one, or describe it as a header column to copy it");
        if (column.computed) continue;
        // The default of a tenant's column would give the dead job's payload to another tenant.
        if (has_row_security && (described == nullptr || described->role == Role::data))
            refuse(
                "would get its default, which under row-level security may change the job's tenant: "
                "describe it as a header column to copy it");
        if (described == nullptr) continue;
        if (described->role == Role::headers && sql::declared_length(column))
            refuse("may be too short for the dead job's error: give it the type text or json");
        if (std::ranges::count(copied_roles, described->role) == 0) continue;
        if (catalog.is_in_unique_key(column.name))
            refuse("is in a unique index, which could reject the copy: drop that index");
        copied.push_back(column.name);
    }
    return copied;
}

void check_death_hook(
    const Store& store, const consume::SubscriptionConfig& config, const KindOptions& kind) {
    const auto &name = kind.death_hook_kind.value(), &queue = kind.death_hook_queue;
    if (kind.is_fallback) store.reject("on_death is for a named kind: call Kinds::add()");
    if (name.empty() || !is_text_id(name) || std::ranges::count(kind.names, name) > 0)
        store.reject("on_death needs the name of another kind, in UTF-8 without zero bytes");
    if (!config.table.has(Role::queue) && !queue.empty())
        store.reject("the table has no queue column: name no queue in on_death");
    if (!config.table.has(Role::queue) && !config.options->dead_letter.empty())
        store.reject(
            "on_death cannot copy a job that moves to a dead-letter table: mark dead jobs in place");
    const auto order = config.table.ordering();
    if ((order == Ordering::key || order == Ordering::queue) &&
        (queue.empty() || queue == config.queue))
        store.reject(
            "in a strict order, a dead job would block its death hook: name another queue in on_death");
}

} // namespace

DeathHooks death_hooks_of(Store& store, const consume::SubscriptionConfig& config) {
    DeathHooks hooks;
    std::vector<std::string> copied;
    for (const auto& kind : config.handler.kinds) {
        if (!kind.death_hook_kind) continue;
        check_death_hook(store, config, kind);
        if (copied.empty()) copied = columns_for_hooks(store);
        for (const auto& name : kind.names)
            hooks[{config.queue, name}] = {*kind.death_hook_kind, kind.death_hook_queue, copied};
    }
    return hooks;
}

const sql::DeathHook* find_death_hook(
    const DeathHooks& hooks, const std::string& queue, const std::string& kind) {
    if (hooks.empty()) return nullptr; // spares a plain job the copies of its names
    auto found = hooks.find({queue, kind});
    if (found == hooks.end()) found = hooks.find({"", kind});
    return found == hooks.end() ? nullptr : &found->second;
}

bool can_honour(const DeathHooks& hooks, const TableSpec& table, const std::string& queue) {
    return std::ranges::all_of(hooks, [&](const auto& one) {
        const auto& hooked = one.first.queue;
        if (!hooked.empty() && !table.has(Role::queue)) return false;
        return can_push_hooks(table) || (!hooked.empty() && hooked != queue);
    });
}

bool is_death_hook(const std::string& headers) { return death_in(headers).has_value(); }

claim::Effect push_death_hook(
    Store& store, const sql::DeathHook& hook, const Death& death, std::string headers) {
    const auto& table = store.statements().table().table;
    static_cast<void>(Marker::take_from(headers));
    auto members = split_json_object(headers).value_or(JsonMembers());
    std::erase_if(members, [&](const auto& one) { return table.is_header_column(one.name); });
    members.push_back({std::string(death_header), encode_death(death)});
    headers = join_json_object(members);
    query::NewRow row{.attempt = table.first_attempt(), .status = table.value(Status::pending)};
    row.headers = headers;
    Value dead_job = parameter(death.id); // an insert takes Parameter::id from its row
    row.values = {&dead_job, 1};
    const auto now = store.broker_time();
    return store.bound(
        sql::insert_death_hook(store.statements(), hook),
        {.queue = hook.queue.empty() ? death.queue : hook.queue,
         .due_at = table.time(Role::due_at).round_due_time(now, now),
         .row = &row});
}

} // namespace detail::workflow

std::optional<Death> Death::of(const Delivery& hook) {
    return detail::workflow::death_in(hook.headers());
}

} // namespace rowq
