// Prepares and runs the CustomSql statements that replace rowq's built-in ones.
#include "claim/custom_statements.hpp"

#include "sql/custom_sql.hpp"

#include <array>
#include <string_view>
#include <utility>

namespace rowq::detail::claim {

void apply_custom_sql(
    QueueStatements& statements, const Request& request, const Table& table,
    const sql::Catalog& catalog, const sql::Dialect& dialect) {
    using Kind = Outcome::Kind;
    using sql::Parameter;
    static constexpr std::array known{
        sql::NamedParameter{"id", Parameter::id}, sql::NamedParameter{"queue", Parameter::group},
        sql::NamedParameter{"now", Parameter::now},
        sql::NamedParameter{"due_at", Parameter::due_at},
        sql::NamedParameter{"destination", Parameter::destination}};
    const auto& own = request.options.custom;
    const std::array<std::pair<Kind, std::string_view>, 5> texts{
        {{Kind::ack, own.ack},
         {Kind::drop, own.drop.empty() ? own.ack : own.drop},
         {Kind::retry, own.retry},
         {Kind::retry_after, own.retry_after},
         {Kind::dead_letter, own.dead_letter}}};
    for (const auto& [kind, text] : texts) {
        if (!text.empty())
            statements.custom.at(static_cast<std::size_t>(kind)) =
                Prepared(sql::custom_statement(dialect, text, known));
    }
    static constexpr std::array of_renewal{
        sql::NamedParameter{"id", Parameter::id}, sql::NamedParameter{"token", Parameter::token},
        sql::NamedParameter{"expiry", Parameter::expiry}};
    if (!own.renew.empty())
        statements.custom_renew = Prepared(sql::custom_statement(dialect, own.renew, of_renewal));
    if (!own.fetch.empty())
        statements.fetch = Prepared(sql::custom_fetch(dialect, table, catalog, own.fetch));
}

const Prepared* custom_settlement(
    const QueueStatements& statements, const Settlement& settlement) noexcept {
    const auto& own = statements.custom[static_cast<std::size_t>(settlement.kind)];
    return settlement.unstarted || own.empty() ? nullptr : &own;
}

bool confirms_token(const Queue& queue, const Settlement& settlement) noexcept {
    return queue.table.strategy() == ClaimStrategy::lease &&
           custom_settlement(queue.statements, settlement) != nullptr;
}

bool settle_with_custom_sql(
    const Queue& queue, const Content& content, const Settlement& settlement, Timestamp token,
    const Ask& ask) {
    auto inputs = queue.inputs();
    if (queue.group.empty()) inputs.group = content.queue;
    inputs.id = content.id;
    inputs.token = token;
    inputs.due_at = settlement.due_at;
    if (ask(queue.statements.retry.call(inputs)).affected == 0) return false;
    if (ask(custom_settlement(queue.statements, settlement)->call(inputs)).affected == 0)
        throw Error(
            ErrorCode::database,
            "the custom statement neither changed nor returned a row and was rolled back; "
            "check its conditions");
    return true;
}

} // namespace rowq::detail::claim
