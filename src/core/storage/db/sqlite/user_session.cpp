// The UserSession for an sqlite3 handle that the application owns.
#include "core/foundation/base/unique_handle.hpp"
#include "core/storage/db/drivers.hpp"
#include "core/storage/db/sqlite/connection.hpp"
#include "core/storage/db/sqlite/error.hpp"
#include "core/storage/db/sqlite/lock_holder.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>
#include <sqlite3.h>

#include <string>

namespace rowq::detail::db {

namespace {

// SQLite takes an unknown name in double quotes for a string, but reports one in backticks. The
// connection has an option for that too, but changing it aborts the application's running queries.
std::string with_names_in_backticks(const std::string& sql) {
    std::string text;
    bool in_string = false, in_name = false;
    for (std::size_t i = 0; i < sql.size(); ++i) {
        const char c = sql[i];
        if (c == '\'' && !in_name) in_string = !in_string;
        if (c != '"' || in_string) {
            text.append(c == '`' && in_name ? 2 : 1, c);
        } else if (in_name && sql[i + 1] == '"') { // a quote that is part of the name
            text += sql[++i];
        } else {
            in_name = !in_name;
            text += '`';
        }
    }
    return text;
}

class SqliteUserSession final : public UserSession {
public:
    explicit SqliteUserSession(sqlite3* db) noexcept : db_(db) {}
    ~SqliteUserSession() override { sqlite3_set_last_insert_rowid(db_, last_rowid_); }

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
    sqlite3_int64 last_rowid_ = sqlite3_last_insert_rowid(db_); // of the application's last insert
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

SqliteUserSession::Statement SqliteUserSession::compile(const Query& query) {
    sqlite3_stmt* raw = nullptr;
    const int code =
        sqlite3_prepare_v2(db_, with_names_in_backticks(query.text()).c_str(), -1, &raw, nullptr);
    Statement statement(raw);
    if (code != SQLITE_OK) throw sqlite_prepare_error(db_, code, "the database", {});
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
