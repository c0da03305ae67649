// Runs rowq's statements on the application's MYSQL handle. Each statement takes a round trip,
// because the handle may not have multi-statement support enabled.
#include "core/storage/db/drivers.hpp"
#include "core/storage/db/mysql/bound_statements.hpp"
#include "core/storage/db/mysql/connect.hpp"
#include "core/storage/db/mysql/error.hpp"
#include "core/storage/db/mysql/text_protocol.hpp"

#include <rowq/error.hpp>

#include <algorithm>
#include <string>
#include <utility>

namespace rowq::detail::db {

namespace {

// Applies the settings of rowq's own connections, for bound values and non-ASCII identifiers: their
// character set, SQL mode and time zone. The application's values are saved in user variables.
constexpr std::string_view apply_rowq_settings =
    "SET @rowq_mode = @@sql_mode, @rowq_zone = @@time_zone, @rowq_client = @@character_set_client, "
    "@rowq_texts = @@collation_connection, time_zone = '+00:00', character_set_client = utf8mb4, "
    "character_set_connection = utf8mb4, sql_mode = "
    "'PIPES_AS_CONCAT,NO_BACKSLASH_ESCAPES,STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION'";
constexpr std::string_view restore_user_settings =
    "SET sql_mode = @rowq_mode, time_zone = @rowq_zone, character_set_client = @rowq_client, "
    "collation_connection = @rowq_texts, @rowq_mode = NULL, @rowq_zone = NULL, "
    "@rowq_client = NULL, @rowq_texts = NULL";

class MysqlUserSession final : public UserSession {
public:
    explicit MysqlUserSession(MYSQL* connection) noexcept : connection_(connection) {}
    ~MysqlUserSession() override {
        if (changed_)
            static_cast<void>(mysql_real_query(
                connection_, restore_user_settings.data(), restore_user_settings.size()));
        connection_->insert_id = insert_id_;
    }

    // With autocommit off, the next statement is always part of a transaction.
    [[nodiscard]] bool in_transaction() const noexcept override {
        const unsigned status = connection_->server_status;
        return (status & SERVER_STATUS_IN_TRANS) != 0 || (status & SERVER_STATUS_AUTOCOMMIT) == 0;
    }

private:
    Results execute(
        std::string_view before, std::span<const Call> calls, std::string_view after) override;
    void command(std::string_view text) override { static_cast<void>(send(text, false)); }
    Result send(std::string_view statement, bool commits);
    [[nodiscard]] std::string for_this_session(std::string_view statement) const {
        return for_any_mysql_session(std::string(statement), knows_snapshot_isolation(connection_));
    }
    [[noreturn]] void fail(const MysqlFailure& failure, bool commits) const;

    MYSQL* connection_;
    my_ulonglong insert_id_ = mysql_insert_id(connection_); // of the application's last insert
    bool changed_ = false; // the application's settings need to be restored
};

Results MysqlUserSession::execute(
    std::string_view before, std::span<const Call> calls, std::string_view after) {
    // Literals name their character set, but identifiers and bound values cannot.
    const auto needs_settings = [](const Call& call) {
        return needs_binding(call) ||
               std::ranges::any_of(call.query->text(), [](char c) { return (c & 0x80) != 0; });
    };
    if (!changed_ && std::ranges::any_of(calls, needs_settings)) {
        command(apply_rowq_settings);
        changed_ = true;
    }
    const bool commits = before.empty() && !in_transaction();
    if (!before.empty()) command(before);
    Results results;
    std::string text;
    for (const Call& call : calls) {
        if (needs_binding(call)) {
            const Query query(for_this_session(call.query->text()));
            Call bound = call;
            bound.query = &query;
            auto outcome = MysqlBoundStatements().run(connection_, bound);
            if (const auto* failure = std::get_if<MysqlFailure>(&outcome)) fail(*failure, commits);
            results.push_back(std::get<Result>(std::move(outcome)));
            continue;
        }
        text.clear();
        append_statement(text, call.query->text(), call.parameters);
        results.push_back(send(text, commits));
    }
    if (!after.empty()) send(after, after == "COMMIT");
    return results;
}

Result MysqlUserSession::send(std::string_view statement, bool commits) {
    const auto text = for_this_session(statement);
    if (mysql_real_query(connection_, text.data(), text.size()) == 0)
        if (auto result = read_result(connection_)) return std::move(*result);
    fail(failure_of(connection_), commits);
}

void MysqlUserSession::fail(const MysqlFailure& failure, bool commits) const {
    const auto error = statement_error(failure);
    auto details = error.details();
    if (!ends_session(failure)) {
        if (details.cause != ErrorCause::conflict || !in_transaction()) throw Error(error);
        throw Error(
            error.code(), error.text() + "; roll back and retry the whole transaction",
            std::move(details));
    }
    details.outcome_unknown = commits;
    throw user_connection_lost(std::move(details));
}

} // namespace

std::unique_ptr<UserSession> wrap_mysql_connection(void* handle) {
    auto* const connection = static_cast<MYSQL*>(handle);
    if (mysql_get_socket(connection) == MARIADB_INVALID_SOCKET)
        reject_user_connection("it is not connected");
    if (connection->status != MYSQL_STATUS_READY || mysql_more_results(connection) != 0)
        reject_user_connection("it has unread results; read them first");
    return std::make_unique<MysqlUserSession>(connection);
}

} // namespace rowq::detail::db
