// The UserSession for an sqlite3 handle that the application owns.
#include "base/unique_handle.hpp"
#include "db/drivers.hpp"
#include "db/sqlite/connection.hpp"
#include "db/sqlite/error.hpp"
#include "db/sqlite/lock_holder.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>
#include <sqlite3.h>

#include <optional>
#include <string>

namespace rowq::detail::db {

namespace {

class SqliteUserSession final : public UserSession {
public:
    explicit SqliteUserSession(sqlite3* db) noexcept : db_(db) {}

    [[nodiscard]] bool in_transaction() const noexcept override {
        return sqlite3_get_autocommit(db_) == 0;
    }

private:
    using Statement = UniqueHandle<sqlite3_stmt, sqlite3_finalize>;

    Results execute(
        std::string_view before, std::span<const Call> calls, std::string_view after) override;
    void command(std::string_view text) override;
    [[nodiscard]] Statement compile(const Query& query);
    [[nodiscard]] Result step(sqlite3_stmt* statement, const Call& call);
    [[noreturn]] void fail(int code) const;

    sqlite3* db_;
};

Results SqliteUserSession::execute(
    std::string_view before, std::span<const Call> calls, std::string_view after) {
    if (!before.empty()) command(before);
    Results results;
    Statement statement;
    const Query* compiled = nullptr;
    for (const Call& call : calls) {
        if (call.query != compiled) statement = compile(*call.query);
        compiled = call.query;
        results.push_back(step(statement.get(), call));
    }
    statement.reset(); // an unfinished statement would prevent the commit
    if (!after.empty()) command(after);
    return results;
}

// Compiles with double-quoted string literals disabled, so that an unknown column is an error.
SqliteUserSession::Statement SqliteUserSession::compile(const Query& query) {
    int allowed_before = 0;
    sqlite3_db_config(db_, SQLITE_DBCONFIG_DQS_DML, -1, &allowed_before);
    sqlite3_db_config(db_, SQLITE_DBCONFIG_DQS_DML, 0, nullptr);
    sqlite3_stmt* raw = nullptr;
    const int code = sqlite3_prepare_v2(db_, query.text().c_str(), -1, &raw, nullptr);
    Statement statement(raw);
    const auto error = code == SQLITE_OK
                           ? std::nullopt
                           : std::optional(sqlite_prepare_error(db_, code, "the database", {}));
    sqlite3_db_config(db_, SQLITE_DBCONFIG_DQS_DML, allowed_before, nullptr);
    if (error) throw Error(*error);
    return statement;
}

Result SqliteUserSession::step(sqlite3_stmt* statement, const Call& call) {
    int index = 0;
    int code = SQLITE_OK;
    for (const Value& value : call.parameters) {
        code = bind_value(statement, ++index, value);
        if (code != SQLITE_OK) fail(code);
    }
    Result result;
    result.columns = static_cast<std::size_t>(sqlite3_column_count(statement));
    while ((code = sqlite3_step(statement)) == SQLITE_ROW)
        for (std::size_t i = 0; i < result.columns; ++i)
            result.values.push_back(read_value(statement, static_cast<int>(i)));
    if (code != SQLITE_DONE) fail(sqlite3_extended_errcode(db_));
    sqlite3_reset(statement);
    return result;
}

void SqliteUserSession::command(std::string_view text) {
    const int code = sqlite3_exec(db_, std::string(text).c_str(), nullptr, nullptr, nullptr);
    if (code != SQLITE_OK) fail(sqlite3_extended_errcode(db_));
}

void SqliteUserSession::fail(int code) const {
    const char* const path = sqlite3_db_filename(db_, "main");
    const std::string display_name = path == nullptr || *path == '\0' ? "the database" : path;
    const Error error = sqlite_error(db_, code, display_name, {});
    if ((code & 0xff) != SQLITE_BUSY) throw Error(error);
    const std::string holder = sqlite_lock_holder(display_name);
    throw Error(
        error.code(),
        fmt::format(
            "{} is locked by {}; set or increase your connection's busy timeout, and start "
            "write transactions with BEGIN IMMEDIATE",
            display_name, holder.empty() ? "another session" : holder),
        error.details());
}

} // namespace

std::unique_ptr<UserSession> wrap_sqlite_connection(void* handle) {
    auto* const db = static_cast<sqlite3*>(handle);
    return std::make_unique<SqliteUserSession>(db);
}

} // namespace rowq::detail::db
