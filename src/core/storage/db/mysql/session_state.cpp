#include "core/storage/db/mysql/session_state.hpp"

#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/mysql/connect.hpp"
#include "core/storage/db/mysql/connection.hpp"
#include "core/storage/db/mysql/text_protocol.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <utility>

namespace rowq::detail::db {

namespace {

bool is_any_keyword(std::string_view token, std::initializer_list<std::string_view> keywords) {
    return std::ranges::any_of(keywords, [&](auto keyword) { return is_keyword(token, keyword); });
}

// Whether the statement is a query or DML, which cannot end the transaction. False if it uses
// GET_LOCK() or a user variable, because the server may not report those session changes.
bool is_plain_dml(std::string_view text) {
    if (!is_any_keyword(
            take_token(text), {"select", "insert", "update", "delete", "replace", "with", "("}))
        return false;
    while (!text.empty()) {
        const auto token = take_token(text);
        if (is_keyword(token, "get_lock") || (token == "@" && take_token(text) != "@"))
            return false;
    }
    return true;
}

// Recognizes the statements that can end the transaction and begin another in one step.
bool replaces_transaction(std::string_view text) {
    const auto first = take_token(text);
    auto second = take_token(text);
    if (is_keyword(second, "work")) second = take_token(text);
    return is_any_keyword(first, {"begin", "start", "commit", "rollback", "lock"}) &&
           !is_any_keyword(second, {"to", "not"}); // ROLLBACK TO, BEGIN NOT ATOMIC
}

// Builds a query that captures the session settings that can affect rowq's statements. Each result
// column is the SQL that restores one setting. The role and database come last, because their names
// are in UTF-8.
std::string snapshot_query(bool mariadb) {
    std::string text;
    const auto add = [&](std::string_view parts) {
        text += fmt::format(
            "{} CAST(CONVERT(CONCAT({}) USING utf8mb4) AS BINARY)", text.empty() ? "SELECT" : ",",
            parts);
    };
    for (const char* name :
         {"sql_mode", "time_zone", "character_set_client", "character_set_results",
          "collation_connection", "completion_type"})
        add(fmt::format("'SET {0} = ', QUOTE(@@{0})", name));
    for (const char* name :
         {"sql_select_limit", "sql_safe_updates", "sql_auto_is_null", "max_join_size",
          "foreign_key_checks", "unique_checks", "auto_increment_increment",
          "auto_increment_offset", "innodb_lock_wait_timeout", "lock_wait_timeout",
          mariadb ? "max_statement_time" : "max_execution_time"})
        add(fmt::format("'SET {0} = ', @@{0} + 0", name));
    // Reading `timestamp` gives the current time unless it has been set; 0 unsets it.
    add("'SET timestamp = ', IF(ABS(TIMESTAMPDIFF(SECOND, NOW(), SYSDATE())) > 60, @@timestamp, 0)");
    add(mariadb
            ? "'SET ROLE ', IF(CURRENT_ROLE() IS NULL, 'NONE', CONCAT('`', REPLACE(CURRENT_ROLE(), '`', '``'), '`'))"
            : "'SET ROLE ', CURRENT_ROLE()");
    add("'USE `', REPLACE(DATABASE(), '`', '``'), '`'");
    return text + " LIMIT 1"; // overrides sql_select_limit
}

constexpr std::string_view report_state_changes = "SET session_track_state_change = 1";

} // namespace

Result MysqlSessionState::command(std::string_view text) {
    return connection_.command(text, false);
}

MysqlSessionState::Snapshot MysqlSessionState::snapshot() {
    static const auto& for_mysql = never_destroyed<std::string>(snapshot_query(false));
    static const auto& for_mariadb = never_destroyed<std::string>(snapshot_query(true));
    const auto result =
        command(mariadb_connection(connection_.handle_.get()) != 0 ? for_mariadb : for_mysql);
    Snapshot statements;
    for (const Value& value : result.values) statements.push_back(as_text(value).value_or(""));
    return statements;
}

void MysqlSessionState::restore_baseline(const Snapshot& current) {
    connection_.lock_timeouts_.invalidate();
    for (std::size_t i = 0; i < current.size(); ++i) {
        if (current[i] != baseline_.at(i)) command(baseline_[i]);
    }
}

void MysqlSessionState::resume() {
    // rowq dropped a temporary table of the handler, whose statements would now reach the permanent
    // table of the same name.
    if (job_.dropped_table) throw shadowed_table_error();
    if (baseline_.empty()) {
        command(report_state_changes);
        baseline_ = snapshot();
    }
    const auto saved = std::exchange(job_.suspended, std::nullopt).value_or(Snapshot());
    for (std::size_t i = saved.size(); i-- > 0;) {
        if (saved[i] != baseline_.at(i)) command(saved[i]);
    }
}

// Sets a savepoint to detect later whether the handler has ended the transaction. The savepoint is
// then gone, even if the handler has begun another.
void MysqlSessionState::mark_transaction() {
    job_.dirty = true;
    if (!std::exchange(job_.marked, true)) command("SAVEPOINT rowq_handler");
}

void MysqlSessionState::note_report() noexcept {
    MYSQL* const handle = connection_.handle_.get();
    if ((handle->server_status & SERVER_SESSION_STATE_CHANGED) != 0) job_.dirty = true;
    job_.unreported = mysql_field_count(handle) != 0 && mariadb_connection(handle) == 0;
}

bool MysqlSessionState::is_dirty() {
    if (!job_.dirty && job_.unreported) {
        command("DO 0");
        note_report();
    }
    return job_.dirty;
}

Result MysqlSessionState::run_user(const Call& call) {
    resume();
    if (job_.native) {
        // An error on the native handle may have ended the transaction without a status update.
        command("DO 0");
        if (!connection_.is_open()) throw transaction_ended_error();
        connection_.bound_.clear();
    }
    const bool plain = is_plain_dml(call.query->text());
    if (!plain) mark_transaction();
    const bool was_dirty = std::exchange(job_.dirty, true); // stays set if the statement fails
    auto result = connection_.run_bound(call);
    job_.dirty = was_dirty;
    note_report();
    if (!plain) {
        connection_.bound_.clear(); // cached statements keep the old database and sql_mode
        job_.ended = replaces_transaction(call.query->text());
    }
    return result;
}

void MysqlSessionState::expose_native() {
    resume();
    mark_transaction();
    job_.native = true;
}

// Drops a handler's temporary tables that hide tables used by `statement`, which they do even if
// the name is qualified. They cannot be listed or renamed in a transaction, so each name is tried.
void MysqlSessionState::drop_shadowing_tables(std::string_view statement) {
    while (!statement.empty()) {
        if (!is_any_keyword(take_token(statement), {"from", "into", "update", "join"})) continue;
        std::string name(take_token(statement));
        if (name == "(") continue;
        if (auto rest = statement; take_token(rest) == ".")
            name.append(".").append(take_token(rest));
        try {
            command("DROP TEMPORARY TABLE " + name);
            job_.dropped_table = true;
        } catch (const Error& error) {
            if (error.connection_lost()) throw;
        }
    }
}

void MysqlSessionState::suspend(std::span<const Call> calls, bool commits) {
    if (!is_dirty()) return;
    const bool was_open = connection_.is_open();
    if (!job_.suspended) restore_baseline(job_.suspended.emplace(snapshot()));
    if (was_open && !connection_.is_open()) throw transaction_ended_error();
    // Run these resets only outside a transaction: inside one they would commit it or do nothing.
    if (!was_open)
        command("UNLOCK TABLES; SET autocommit = 1; "
                "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED, READ WRITE");
    for (const Call& call : calls) drop_shadowing_tables(call.query->text());
    if (!commits || !std::exchange(job_.marked, false) || !was_open) return;
    try {
        command("RELEASE SAVEPOINT rowq_handler");
    } catch (const Error& error) {
        if (error.connection_lost()) throw;
        throw transaction_ended_error();
    }
}

void MysqlSessionState::rolled_back() noexcept {
    if (job_.unreported) note_report();
    job_.marked = job_.ended = false;
}

// mysql_reset_connection() keeps the current database and role, and does not run init_connect.
bool MysqlSessionState::reset() {
    if (is_dirty()) {
        MYSQL* const handle = connection_.handle_.get();
        connection_.bound_.clear();
        if (mysql_reset_connection(handle) != 0) connection_.fail(false);
        command(fmt::format("{}; {}", mysql_session_setup(handle), report_state_changes));
        restore_baseline(snapshot());
    }
    return std::exchange(job_, {}).dirty;
}

} // namespace rowq::detail::db
