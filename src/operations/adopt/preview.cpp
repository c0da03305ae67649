// Implements rowq::preview_table() with the conditions and settlements that workers use.
#include "core/engine/claim/open_queue.hpp"
#include "core/engine/preflight/role_checks.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/claims/settlement.hpp"
#include "operations/adopt/table_survey.hpp"
#include "operations/sql/table_survey.hpp"

#include <rowq/broker.hpp>
#include <rowq/internal/adopt.hpp>

#include <fmt/format.h>

namespace rowq::detail::adopt { namespace {

constexpr int previewed_rows = 10'000; // at each end of the table
constexpr std::size_t preview_samples = 3;

std::map<std::string, std::string> read_excerpt(
    db::Database& database, const sql::TableSql& t, const Id& id) {
    std::vector roles{Role::id,           Role::queue,     Role::kind,
                      Role::status,       Role::due_at,    Role::locked_until,
                      Role::processed_at, Role::failed_at, Role::payload};
    std::erase_if(roles, [&](Role role) { return !t.has(role); });
    const auto row = query::fetch(database, sql::select_excerpt(t, roles), {.id = id});
    std::map<std::string, std::string> excerpt;
    for (std::size_t i = 0; i < row.values.size(); ++i) {
        if (const auto text = as_text(row.values[i]))
            excerpt[t.table.column(roles.at(i))] = printable(*text);
    }
    return excerpt;
}

TablePreview count_prospects(
    db::Database& database, const sql::TableSql& t, const std::optional<std::string>& queue) {
    TablePreview preview{.complete = false};
    const std::array groups{&preview.now, &preview.later, &preview.never};
    query::Inputs inputs;
    inputs.queue = queue.value_or("");
    inputs.now = database_time(database);
    std::set<Id> first_ids;
    for (const auto end : {sql::TableEnd::first, sql::TableEnd::last}) {
        const auto statement = sql::select_prospects(t, queue.has_value(), end, previewed_rows);
        const auto rows = query::fetch(database, statement, inputs);
        for (std::size_t i = 0; i < rows.rows(); ++i) {
            const auto id = query::decode_id(statement, rows.at(i, 0));
            if (id && end == sql::TableEnd::first) first_ids.insert(*id);
            preview.complete = id && end == sql::TableEnd::last && first_ids.contains(*id);
            if (preview.complete) break;
            auto& group =
                id ? *groups.at(static_cast<std::size_t>(as_integer(rows.at(i, 1)).value()))
                   : preview.never;
            ++group.count;
            if (id && group.samples.size() < preview_samples)
                group.samples.push_back(read_excerpt(database, t, *id));
        }
        preview.complete |= rows.rows() < previewed_rows;
        if (preview.complete) break;
    }
    return preview;
}

void add_settlements(TablePreview& preview, const sql::TableSql& t, const CustomSql& custom) {
    const auto shown = [&](const std::string& replacement,
                           const sql::SettlementPlan::Steps& steps) {
        if (!replacement.empty()) return replacement;
        std::vector<std::string> texts;
        for (const auto& step : steps) texts.push_back(sql::with_named_parameters(t.dialect, step));
        return sql::joined(texts, "; ");
    };
    const auto plan = sql::settlement_plan(t);
    preview.ack = shown(custom.ack, plan.ack);
    preview.retry = shown(
        custom.retry_after.empty() && !t.has(Role::due_at) ? custom.retry : custom.retry_after,
        plan.retry_after);
    preview.dead = shown(custom.dead_letter, plan.dead_letter);
}

TablePreview preview_subscription(
    db::Database& database, TableSpec table, const PreviewOptions& given) {
    const auto& dialect = sql::dialect_for(database.kind());
    const auto catalog = preflight::read_catalog(database, table);
    if (catalog.columns.empty())
        throw Error(ErrorCode::schema, "there is no such table: check the name's case and schema")
            .at(table.name(), "");
    if (const auto error = preflight::check_not_view(table.name(), catalog))
        preflight::throw_errors({*error});
    table.set_ordering(Ordering::none);
    table.claim_kinds(given.kinds);
    SubscriptionOptions options;
    options.custom = given.sql;
    options.dead_letter = given.dead_letter;
    const std::string queue = given.queue.value_or("");
    preflight::Request request{
        .table = table,
        .queue = queue,
        .routes_kinds = !given.kinds.empty(),
        .options = options,
        .lease = given.lease.value_or(table.lease())};
    claim::apply_options(dialect, request);
    preflight::throw_errors(preflight::check_columns(request, dialect, catalog));
    const auto planned = claim::plan_queue(database, dialect, request, catalog);
    const sql::TableSql t{dialect, planned.table, catalog, given.dead_letter};
    auto preview = count_prospects(database, t, given.queue);
    add_settlements(preview, t, given.sql);
    return preview;
}

}} // namespace rowq::detail::adopt

namespace rowq {

TablePreview preview_table(Broker& broker, const AnyTable& table, const PreviewOptions& options) {
    return detail::adopt::preview_subscription(
        *detail::database_of(broker).lock(), detail::TableSpec(detail::Access::description(table)),
        options);
}

std::string to_string(const TablePreview& preview) {
    std::vector<std::string> lines;
    if (!preview.complete)
        lines.push_back(fmt::format(
            "Only the first and last {} rows were read.", detail::adopt::previewed_rows));
    const auto add_rows = [&](const char* when, const TablePreview::Rows& rows) {
        lines.push_back(fmt::format("Rows that would {}: {}", when, rows.count));
        for (const auto& sample : rows.samples) {
            auto& line = lines.emplace_back(" ");
            for (const auto& [column, value] : sample)
                line += on_one_line(fmt::format(" {}={}", column, value));
        }
    };
    add_rows("run now", preview.now);
    add_rows("run later", preview.later);
    add_rows("never run as they are", preview.never);
    lines.push_back("An ack: " + preview.ack);
    lines.push_back("A failure: " + (preview.retry.empty() ? "writes nothing" : preview.retry));
    lines.push_back(
        "The last failure: " +
        (preview.dead.empty() ? "there is none; jobs are retried without end" : preview.dead));
    return printable(detail::sql::joined(lines, "\n"));
}

} // namespace rowq
