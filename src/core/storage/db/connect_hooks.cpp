#include "core/storage/db/connect_hooks.hpp"

#include <rowq/internal/text.hpp>
#include <rowq/new_connection.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace rowq::detail::db {

namespace {

// Converts the current exception. Omits its cause, which callers would attribute to their own
// statement.
Error connect_hook_error(std::string_view name, std::string_view hook) {
    constexpr std::size_t max_length = 2'000;
    Error::Details details{.retryable = true};
    std::string why;
    try {
        throw;
    } catch (const Error& error) {
        why = error.text();
        details.sqlstate = error.sqlstate();
        details.server_text = error.server_text();
    } catch (const std::exception& error) {
        why = on_one_line(shortened(error.what(), max_length));
    } catch (...) {
        why = "it threw an exception that is not a std::exception";
    }
    return {
        ErrorCode::connect, fmt::format("cannot connect to {}: {} failed: {}", name, hook, why),
        std::move(details)};
}

} // namespace

std::optional<std::string> ConnectHooks::fetch_password(std::string_view name) const try {
    if (!password) return std::nullopt;
    std::string fetched = password();
    if (fetched.empty() || fetched.find('\0') != std::string::npos)
        throw std::runtime_error("the password is empty or contains a zero byte");
    return fetched;
} catch (...) {
    throw connect_hook_error(name, "fetching the password");
}

void SessionSetup::run(const OnConnect& hook, std::string_view name) try {
    const auto earlier = statements_;
    auto handle = Access::make<NewConnection>([&](std::string sql, std::vector<Value> values) {
        Statement statement{Query(std::move(sql)), std::move(values)};
        if (std::ranges::count(earlier, statement) > 0) return StatementResult();
        auto result = execute(statement);
        statement.returns_rows = result.columns > 0;
        statements_.push_back(std::move(statement));
        return StatementResult{
            std::move(result.column_names), result.affected, std::move(result.values)};
    });
    hook(handle);
} catch (...) {
    throw connect_hook_error(name, "the on-connect hook");
}

void SessionSetup::replay() {
    for (const auto& statement : statements_) execute(statement);
}

Result SessionSetup::execute(const Statement& statement) {
    if (statement.query.text().find('\0') != std::string::npos)
        throw Error(ErrorCode::database, "the SQL contains a NUL byte; pass data as values");
    const Call call{.query = &statement.query, .parameters = statement.values, .from_user = true};
    auto results = connection_.run({&call, 1});
    if (!connection_.in_transaction()) return std::move(results.front());
    connection_.rollback();
    throw Error(
        ErrorCode::database, "a statement began a transaction; let each one commit by itself");
}

} // namespace rowq::detail::db
