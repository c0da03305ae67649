#include "admin/doctor/model_subscription.hpp"

#include "query/bind.hpp"
#include "sql/column_types.hpp"

#include <fmt/format.h>

#include <array>
#include <deque>

namespace rowq::detail::admin {

namespace {

SubscriptionOptions model_options(const Target& target) {
    SubscriptionOptions options;
    options.dead_letter = target.options.dead_letter;
    if (!options.dead_letter.empty())
        options.max_attempts = 3; // required, but its value is not used
    return options;
}

// PostgreSQL plans without the value, and the column's type may not accept a made-up one.
Value example_queue(const Target& target, const std::optional<std::string>& queue) {
    if (queue) return *queue;
    return target.database.kind() == db::Kind::postgres ? Value() : std::string("default");
}

// MySQL plans for the values, so they must have the right types. Lists have two elements, because
// it would read and lock a single row while it plans.
query::Inputs example_inputs(const Target& target, const std::optional<std::string>& queue) {
    const auto* id_column = target.table_sql().find(Role::id);
    const auto id = [&](int number) {
        if (id_column != nullptr && sql::is_integer(*id_column)) return Id(std::int64_t{number});
        return Id(fmt::format("00000000-0000-0000-0000-{:012}", number));
    };
    const std::array ids{id(1), id(2)};
    const auto list = target.dialect.list_of(ids);
    return {
        .queue = example_queue(target, queue),
        .now = target.now,
        .limit = 10,
        .id = ids.front(),
        .token = target.now,
        .expiry = target.now,
        .due_at = target.now,
        .destination = target.options.dead_letter,
        .ids = list,
        .tokens = target.dialect.list_of(
            ids, std::array{target.now, target.now}, target.table.time(Role::locked_until)),
        .locks = list,
        .partition_keys = list};
}

} // namespace

ModelSubscription::ModelSubscription(const Target& target)
    : target_(target),
      options_(model_options(target)),
      request_{
          .table = target.table,
          .queue = queue_,
          .options = options_,
          .lease = target.table.lease()},
      checks_(target.database, target.dialect, request_) {
    claim::apply_options(target.dialect, request_);
    table_errors_ = checks_.check_table();
    if (table_errors_.empty())
        planned_ = claim::plan_queue(target.database, target.dialect, request_, checks_.catalog());
}

const claim::Planned& ModelSubscription::planned() const {
    preflight::throw_errors(table_errors_);
    return planned_.value();
}

sql::TableSql ModelSubscription::table_sql() const {
    return {target_.dialect, planned().table, checks_.catalog()};
}

std::optional<sql::ReadPlan> ModelSubscription::explain(
    const sql::Statement& statement, const std::optional<std::string>& queue) const {
    const auto& queries = sql::doctor_sql(target_.database.server().kind);
    auto inputs = example_inputs(target_, queue);
    const bool by_time = target_.table.order_role() == Role::retry_after;
    const query::Position cursor{
        std::int64_t{0},
        by_time ? target_.table.time(Role::retry_after).encode(target_.now) : std::int64_t{0},
        inputs.id};
    inputs.cursor = &cursor;
    const auto values = query::bind(statement, inputs).parameters;
    const auto script = queries.explain(statement, values);
    if (!script) return std::nullopt;

    // The comment keeps SQLite from reusing a plan that it has cached before a schema change.
    const auto comment = fmt::format(" /* {} */", target_.now.time_since_epoch().count());
    std::deque<db::Query> texts; // the calls point to the elements
    std::vector<db::Call> calls;
    const auto add = [&](const std::string& text, const db::Parameters& parameters = {}) {
        calls.push_back({&texts.emplace_back(text), parameters});
    };
    for (const auto& text : script->before) add(text);
    if (script->binds_values)
        add(script->select + comment, values);
    else
        add(script->select);
    for (const auto& text : script->after) add(text);
    return queries.read_plan(target_.database.read(calls)[script->before.size()]);
}

} // namespace rowq::detail::admin
