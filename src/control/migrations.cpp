#include "control/migrations.hpp"

#include "base/value_conversions.hpp"

#include <algorithm>
#include <set>

namespace rowq::detail::control {

namespace {

std::set<int> recorded_versions(Schema& schema) {
    std::set<int> versions;
    if (schema.locate(sql::migrations_table) == TableAccess::missing) return versions;
    const auto rows = schema.read(schema.statements().select_versions());
    for (const auto& value : rows.values)
        versions.insert(static_cast<int>(as_integer(value).value_or(0)));
    return versions;
}

} // namespace

MigrateResult migrate(Schema& schema) try {
    const auto recorded = recorded_versions(schema);
    const auto steps = schema.statements().migrations();
    MigrateResult result;
    result.known_version = steps.back().version;
    result.version = std::max(result.known_version, recorded.empty() ? 0 : *recorded.rbegin());
    // A recorded step is repeated if its table has been dropped, and so are the steps after it.
    auto step = std::ranges::find_if(steps, [&](const sql::Migration& one) {
        return !recorded.contains(one.version) || schema.locate(one.table) == TableAccess::missing;
    });
    for (; step != steps.end(); ++step) {
        for (const auto& statement : step->statements) schema.write(statement);
        result.applied.push_back(step->version);
    }
    return result;
} catch (const Error& error) {
    if (error.cause() != ErrorCause::permission_denied || error.code() == ErrorCode::connect) throw;
    throw Error(
        error.code(),
        "the database user may not create or use rowq's control tables: migrate as their owner, "
        "or give an administrator the output of \"rowq migrate --print\"",
        error.details());
}

std::vector<std::string> migration_sql(const Schema& schema) {
    std::vector<std::string> all;
    for (const auto& step : schema.statements().migrations())
        all.insert(all.end(), step.statements.begin(), step.statements.end());
    return all;
}

} // namespace rowq::detail::control
