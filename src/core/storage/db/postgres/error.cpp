#include "core/storage/db/postgres/error.hpp"

#include "core/storage/db/conflict_retry.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

namespace rowq::detail::db {

namespace {

std::string field(const PGresult& response, char code) {
    const char* text = PQresultErrorField(&response, code);
    return text == nullptr ? "" : text;
}

std::string one_line(std::string text) {
    while (!text.empty() && (text.back() == '\n' || text.back() == ' ')) text.pop_back();
    std::ranges::replace(text, '\n', ' ');
    std::ranges::replace(text, '\r', ' ');
    return text;
}

bool is_one_of(std::string_view state, std::span<const std::string_view> states) {
    return std::ranges::find(states, state) != states.end();
}

// SQLSTATEs that end a session: shutdown, crash, cannot connect, idle timeouts, database dropped.
constexpr std::array<std::string_view, 6> session_ended{"57P01", "57P02", "57P03",
                                                        "57P05", "25P03", "57P04"};
constexpr std::array<std::string_view, 6> retryable_states{"25006", "40001", "40P01",
                                                           "55P03", "53300", "57P03"};
constexpr std::array<std::string_view, 8> schema_mismatches{"42P01", "42703", "42P18", "42883",
                                                            "42804", "3F000", "42P02", "42846"};

constexpr std::array<std::string_view, 5> duplicates{"23505", "42701", "42P06", "42P07", "42710"};

ErrorCause cause_of(std::string_view state) {
    if (state == "40001" || state == "40P01") return ErrorCause::conflict;
    if (state == "55P03") return ErrorCause::lock_not_available;
    if (state == "25006") return ErrorCause::read_only;
    if (state == "23502") return ErrorCause::missing_value;
    if (is_one_of(state, duplicates)) return ErrorCause::duplicate;
    if (state == "42501" || state.starts_with("28")) return ErrorCause::permission_denied;
    return ErrorCause::other;
}

bool has_session_ended(std::string_view state) {
    return state.starts_with("08") || is_one_of(state, session_ended);
}

std::string_view reason(std::string_view state) {
    if (state == "40001") return "it conflicts with a concurrent transaction";
    if (state == "40P01") return "the statement was part of a deadlock";
    if (state == "55P03") return "a lock was not available in time";
    if (state == "42P01") return "a table does not exist";
    if (state == "42703") return "a column does not exist";
    if (state == "3F000") return "a schema does not exist";
    if (state == "42501") return "the user lacks a required privilege";
    if (state == "25P02") return "an earlier statement of the transaction failed";
    if (state == "25006") return "the transaction, session or server is read only";
    if (state == "57014") return "it was cancelled or took too long";
    if (state == "26000") return "the prepared statement does not exist in this session";
    if (state == "0A000") return "it uses an unsupported feature, or its result type has changed";
    return {};
}

// Removes the quoted value from a data exception's message, because it may be a payload. A value
// that starts with "rowq: " is a message from rowq's own SQL, and is returned on its own.
std::string without_quotes(std::string text) {
    constexpr std::string_view ours = "\"rowq: ";
    if (const auto start = text.find(ours); start != std::string::npos)
        return text.substr(start + ours.size(), text.rfind('"') - start - ours.size());
    const auto first = text.find('"');
    const auto last = text.rfind('"');
    if (first == std::string::npos) return text;
    return text.replace(first, last - first + 1, "...");
}

// A distributed server reports 40003 when it cannot tell whether a commit succeeded. Citus has no
// SQLSTATE for a data node that does not answer a COMMIT.
bool is_commit_in_doubt(const PGresult& response) {
    return sqlstate_of(response) == "40003" ||
           field(response, PG_DIAG_SOURCE_FUNCTION) == "ErrorIfPostCommitFailedShardPlacements";
}

} // namespace

std::string sqlstate_of(const PGresult& response) { return field(response, PG_DIAG_SQLSTATE); }

std::string server_text_of(const PGresult& response) {
    const std::string state = sqlstate_of(response);
    std::string text = field(response, PG_DIAG_MESSAGE_PRIMARY);
    if (text.empty()) text = PQresultErrorMessage(&response);
    if (state.starts_with("22")) return one_line(without_quotes(std::move(text)));
    // The detail of a constraint violation contains row data, so use the constraint's name instead.
    const char more = state.starts_with("23") ? PG_DIAG_CONSTRAINT_NAME : PG_DIAG_MESSAGE_DETAIL;
    if (const std::string detail = field(response, more);
        !detail.empty() && text.find(detail) == std::string::npos)
        text += ": " + detail;
    return one_line(std::move(text));
}

bool ends_session(const PGresult& response) {
    const std::string state = sqlstate_of(response);
    const std::string severity = field(response, PG_DIAG_SEVERITY_NONLOCALIZED);
    return state.empty() || severity == "FATAL" || severity == "PANIC" || has_session_ended(state);
}

// A pooler has no source function to name, and none of the states with which a server ends a session.
bool is_answer_of_server(const PGresult& response) {
    if (field(response, PG_DIAG_SOURCE_FUNCTION).empty()) return false;
    return field(response, PG_DIAG_SEVERITY_NONLOCALIZED) == "ERROR" ||
           is_one_of(sqlstate_of(response), session_ended);
}

bool is_about_other_server(const PGresult& response) {
    return field(response, PG_DIAG_SEVERITY_NONLOCALIZED) == "ERROR" &&
           has_session_ended(sqlstate_of(response));
}

bool is_stale_statement(const PGresult& response) {
    const std::string state = sqlstate_of(response);
    if (state == "26000" || state == "42P05") return true;
    // 0A000 means either an outdated cached plan or "feature not supported". The name of the server
    // function that raised it distinguishes them and, unlike the message, is never translated.
    return state == "0A000" && field(response, PG_DIAG_SOURCE_FUNCTION) == "RevalidateCachedQuery";
}

Error statement_error(const PGresult& response, bool preparing) {
    const std::string state = sqlstate_of(response);
    // A migration changed the type of a result column: running the transaction again succeeds.
    const bool migrated = state == "0A000" && is_stale_statement(response);
    const bool invalid_sql = preparing && state.starts_with("42");
    Error::Details details{.sqlstate = state, .server_text = server_text_of(response)};
    details.outcome_unknown = is_commit_in_doubt(response);
    details.retryable = details.outcome_unknown || is_one_of(state, retryable_states) ||
                        (is_stale_statement(response) && !invalid_sql);
    details.cause = migrated ? ErrorCause::conflict : cause_of(state);
    const bool schema = migrated || invalid_sql || is_one_of(state, schema_mismatches);
    details.row_moved =
        state == "40001" && field(response, PG_DIAG_SOURCE_FUNCTION) == "heapam_tuple_lock";
    const std::string_view why = details.row_moved
                                     ? "a concurrent transaction moved a row to another partition"
                                     : reason(state);
    return {
        schema ? ErrorCode::schema : ErrorCode::database,
        fmt::format("PostgreSQL refused the statement{}{}", why.empty() ? "" : ": ", why),
        std::move(details)};
}

std::string sqlstate_in(std::string_view text) {
    const auto is_state = [](std::string_view word) {
        return std::ranges::all_of(
            word, [](char c) { return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z'); });
    };
    // Example: "FATAL:  28P01: password authentication failed".
    for (auto at = text.find(":  "); at != std::string_view::npos; at = text.find(":  ", at + 1)) {
        const auto word = text.substr(at + 3, 7);
        if (word.size() == 7 && word.substr(5) == ": " && is_state(word.substr(0, 5)))
            return std::string(word.substr(0, 5));
    }
    return {};
}

Error connect_error(std::string_view name, std::string text) {
    Error::Details details;
    details.sqlstate = sqlstate_in(text);
    const std::string_view state = details.sqlstate;
    std::string_view why;
    if (state == "28P01") why = ": authentication failed; check the user and password";
    if (state == "28000") why = ": authentication failed; check the role and pg_hba.conf";
    if (state == "3D000") why = ": there is no such database";
    if (state == "53300") why = ": the server, database or role is at its connection limit";
    if (state == "57P03") why = ": the server is starting, stopping or in recovery";
    details.retryable = !state.starts_with("28") && state != "3D000";
    details.cause = cause_of(state);
    if (state == "53300") details.cause = ErrorCause::too_many_connections;
    // PgBouncer has no SQLSTATE of its own for this.
    for (const char* refusal : {"no more connections allowed", "client connections exceeded"}) {
        if (text.find(refusal) != std::string::npos)
            details.cause = ErrorCause::too_many_connections;
    }
    // libpq gives no SQLSTATE when target_session_attrs rejects a host.
    for (const char* rejection : {"session is read-only", "server is in hot standby mode"}) {
        if (details.retryable && text.find(rejection) != std::string::npos)
            details.cause = ErrorCause::read_only;
    }
    details.server_text = one_line(std::move(text));
    return {
        ErrorCode::connect, fmt::format("cannot connect to {}{}", name, why), std::move(details)};
}

} // namespace rowq::detail::db
