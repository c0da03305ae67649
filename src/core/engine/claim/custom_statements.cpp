#include "core/engine/claim/custom_statements.hpp"

#include "core/engine/claim/skipped_rows.hpp"
#include "core/storage/sql/claims/custom_sql.hpp"

#include <array>
#include <string_view>
#include <utility>

namespace rowq::detail::claim {

sql::CustomStatements custom_statements(
    const CustomSql& custom, const TableSpec& table, const sql::Catalog& catalog,
    const sql::Dialect& dialect) {
    using Type = Outcome::Type;
    using sql::Parameter;
    const std::array known{
        sql::NamedParameter{"id", Parameter::id}, sql::NamedParameter{"queue", Parameter::queue},
        sql::NamedParameter{"now", Parameter::now},
        sql::NamedParameter{"due_at", Parameter::due_at, table.time(Role::due_at)},
        sql::NamedParameter{"destination", Parameter::destination}};
    const auto build = [&](std::string_view text, std::span<const sql::NamedParameter> names) {
        auto statement = sql::custom_statement(dialect, text, names);
        statement.binary_ids = table.has_binary_ids();
        return statement;
    };
    sql::CustomStatements statements;
    const bool delays_in_memory = custom.retry_after.empty() && !table.has(Role::due_at);
    const std::array<std::pair<Type, std::string_view>, 5> texts{
        {{Type::ack, custom.ack},
         {Type::drop, custom.drop.empty() ? custom.ack : custom.drop},
         {Type::retry, custom.retry},
         {Type::retry_after, delays_in_memory ? custom.retry : custom.retry_after},
         {Type::dead_letter, custom.dead_letter}}};
    for (const auto& [kind, text] : texts) {
        if (!text.empty())
            statements.settlements.at(static_cast<std::size_t>(kind)) = build(text, known);
    }
    if (!(custom.ack.empty() && custom.drop.empty()) && table.has(Role::attempt) &&
        table.has(Role::due_at))
        statements.restart_attempts = sql::restart_attempts(dialect, table, catalog);
    const std::array of_renewal{
        sql::NamedParameter{"id", Parameter::id},
        sql::NamedParameter{"token", Parameter::token, table.time(Role::locked_until)},
        sql::NamedParameter{"expiry", Parameter::expiry, table.time(Role::locked_until)}};
    if (!custom.renew.empty()) statements.renew = build(custom.renew, of_renewal);
    if (!custom.fetch.empty())
        statements.fetch = sql::custom_fetch(dialect, table, catalog, custom.fetch);
    if (!custom.claim.empty())
        statements.claim = sql::custom_claim(dialect, table, catalog, custom.claim);
    return statements;
}

// If one row makes the statement fail, fetches each row separately so that the others can run.
void run_custom_fetch(
    const Queue& queue, std::span<const std::unique_ptr<ClaimedJob>> jobs,
    const ErrorCallback& report) try {
    std::vector<Id> ids;
    for (const auto& job : jobs) {
        ids.push_back(job->content.id);
        job->content.not_fetched = true;
    }
    auto contents = query::read_jobs(
        queue.database, queue.plan.custom.fetch.value(), {.ids = queue.dialect.list_of(ids)});
    for (const auto& job : jobs) {
        const auto content = contents.find(job->content.id);
        if (content == contents.end()) continue;
        job->content.not_fetched = false;
        job->content.payload = std::move(content->second.payload);
        job->content.row = std::move(content->second.row);
    }
} catch (const Error& error) {
    if (!is_row_error(queue, error)) throw;
    if (jobs.size() == 1) return report(queue.located(error, jobs[0]->content.id));
    for (const auto& job : jobs) run_custom_fetch(queue, {&job, 1}, report);
}

const sql::Statement* custom_settlement(const Queue& queue, const Settlement& settlement) noexcept {
    const auto& custom = queue.plan.custom.settlements[static_cast<std::size_t>(settlement.kind)];
    return settlement.unstarted || settlement.change || !custom ? nullptr : &*custom;
}

std::optional<db::Call> call_after_custom_settlement(
    const Queue& queue, const Content& content, const Settlement& settlement) {
    const auto& restart = queue.plan.custom.restart_attempts;
    const bool ends_job =
        settlement.kind == Outcome::Type::ack || settlement.kind == Outcome::Type::drop;
    if (!restart || !ends_job || custom_settlement(queue, settlement) == nullptr)
        return std::nullopt;
    auto inputs = queue.inputs();
    inputs.id = content.id;
    inputs.due_at = content.due_at.value_or(Timestamp());
    return query::bind(*restart, inputs);
}

bool confirms_token(const Queue& queue, const Settlement& settlement) noexcept {
    return queue.table.strategy() == ClaimStrategy::lease &&
           custom_settlement(queue, settlement) != nullptr;
}

bool settle_with_custom_sql(
    const Queue& queue, const Content& content, const Settlement& settlement, Timestamp token,
    const RunCall& run) {
    auto inputs = queue.inputs();
    if (queue.name.empty()) inputs.queue = content.queue;
    inputs.id = content.id;
    inputs.token = token;
    inputs.failure = settlement.failure.get();
    inputs.due_at = settlement.due_at;
    if (run(query::bind(queue.plan.settlement.retry.front(), inputs)).affected == 0) return false;
    if (run(query::bind(*custom_settlement(queue, settlement), inputs)).affected == 0)
        throw Error(
            ErrorCode::database,
            "the custom statement for the job's outcome neither changed nor returned a row "
            "and was rolled back; check its WHERE clause");
    if (const auto call = call_after_custom_settlement(queue, content, settlement)) run(*call);
    return true;
}

} // namespace rowq::detail::claim
