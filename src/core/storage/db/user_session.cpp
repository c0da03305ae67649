#include "core/storage/db/user_session.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/db/tx_scope.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace rowq::detail::db {

namespace {

class ClientUserSession final : public UserSession {
public:
    // `database` is needed only for MySQL and MariaDB.
    ClientUserSession(ClientSession& client, Kind kind, const Database* database = nullptr) noexcept
        : client_(client), kind_(kind), database_(database) {}

    [[nodiscard]] bool in_transaction() const noexcept override {
        return has_own_transaction_ || client_.in_transaction();
    }

private:
    Results execute(
        std::string_view before, std::span<const Call> calls, std::string_view after) override {
        if (!before.empty()) command(before);
        Results results;
        for (const Call& call : calls) results.push_back(send(call));
        if (!after.empty()) command(after);
        return results;
    }
    void command(std::string_view text) override {
        if (text == "BEGIN") has_own_transaction_ = true; // an interrupted BEGIN may take effect
        run_in_client(std::string(text), {});
        if (text == "COMMIT" || text == "ROLLBACK") has_own_transaction_ = false;
    }
    [[nodiscard]] bool is_atomic(std::span<const Call> calls) const override {
        return calls.size() + notifications.size() == 1 ||
               (kind_ == Kind::postgres && in_transaction());
    }
    Result send(const Call& call);
    ClientSession::Result run_in_client(const std::string& text, std::span<const Value> values) {
        if (!is_mysql()) return client_.execute(text, values);
        // Only a plain insert, which locks no other row, can come before the broker's first connection.
        return client_.execute(
            for_any_mysql_session(text, database_->has_snapshot_isolation()), values);
    }
    [[nodiscard]] bool is_mysql() const { return kind_ == Kind::mysql || kind_ == Kind::mariadb; }
    [[nodiscard]] std::string rewritten(const Call& call, std::vector<Value>& values) const;

    ClientSession& client_;
    Kind kind_;
    const Database* database_;
    bool has_own_transaction_ = false; // the client reports only the application's transactions
};

Result ClientUserSession::send(const Call& call) {
    std::vector<Value> values;
    const auto text = rewritten(call, values);
    for (auto& value : values) {
        if (const auto* time = std::get_if<Timestamp>(&value))
            value = format_timestamp(*time) + (kind_ == Kind::postgres ? "+00" : "");
    }
    auto rows = run_in_client(text, values);
    if (is_mysql() && rows.empty() && text.starts_with("INSERT"))
        rows = client_.execute("SELECT LAST_INSERT_ID() FROM DUAL WHERE LAST_INSERT_ID() > 0", {});
    Result result;
    for (auto& row : rows) {
        result.columns = row.size();
        std::ranges::move(row, std::back_inserter(result.values));
    }
    return result;
}

// Gives each use of a parameter its own placeholder and value. rowq's statements have no comments,
// and escape a quote by doubling it.
std::string ClientUserSession::rewritten(const Call& call, std::vector<Value>& values) const {
    const auto style = client_.placeholders();
    const std::string& source = call.query->text();
    const char* const end = source.data() + source.size();
    std::string text;
    char quote = 0;
    for (const char* next = source.data(); next != end;) {
        const char c = *next++;
        if (quote == 0 && (c == '$' || c == '?')) {
            std::size_t number = 0;
            next = std::from_chars(next, end, number).ptr;
            values.push_back(call.parameters.at(number - 1));
            text += style == Placeholders::dollar_number ? "$" + std::to_string(values.size())
                    : style == Placeholders::percent_s   ? "%s"
                                                         : "?";
            continue;
        }
        if (c == quote)
            quote = 0;
        else if (quote == 0 && (c == '\'' || c == '"' || c == '`'))
            quote = c;
        text.append(c == '%' && style == Placeholders::percent_s ? 2 : 1, c);
    }
    return text;
}

} // namespace

std::unique_ptr<UserSession> open_user_session(Database& database, const SessionTarget& target) {
    if (target.client != nullptr)
        return std::make_unique<ClientUserSession>(*target.client, database.kind(), &database);
    if (!target.native && target.tx == nullptr) TxScope::refuse_separate_write(database);
    if (!target.native) return nullptr;
    check_library(target.native->library, library_of(database.kind()));
    if (target.native->handle == nullptr) reject_user_connection("it is null");
    return database.wrap_connection(target.native->handle);
}

void inspect_for_client(
    ClientSession* client, Kind kind, const ReadCatalog& read,
    const std::function<void(const ReadCatalog&)>& inspect) try {
    inspect(read);
} catch (const Error& error) {
    if (client == nullptr || kind != Kind::sqlite || error.code() != ErrorCode::schema) throw;
    inspect([&](const std::string& text) {
        const Query query(text);
        return ClientUserSession(*client, kind)
            .run(std::array{make_call(query)}, {.begin = true, .commit = true})
            .front();
    });
}

// Client libraries escape values according to a flag in each reply, which reflects the SQL mode
// NO_BACKSLASH_ESCAPES. MariaDB changes that flag for SET STATEMENT and never restores it. The insert
// must therefore add to the session's modes: replacing them would open the application's next
// statement to SQL injection. MySQL's hint accepts only a literal, but leaves the flag as it was.
std::string for_any_mysql_session(std::string statement, bool has_snapshot_isolation) {
    if (statement == "BEGIN") return "START TRANSACTION"; // BEGIN opens a block in the mode ORACLE
    if (statement == "COMMIT" || statement == "ROLLBACK") // overrides completion_type
        return statement + " AND NO CHAIN NO RELEASE";
    const auto verb = statement.substr(0, statement.find(' '));
    std::vector<std::string_view> settings;
    std::string_view hints;
    if (verb == "INSERT") {
        settings = {"time_zone = '+00:00'", "sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')"};
        hints = " /*+ SET_VAR(time_zone = '+00:00') SET_VAR(sql_mode = 'STRICT_ALL_TABLES') */";
    } else if (verb == "SELECT") {
        settings = {"sql_select_limit = 18446744073709551615"};
        hints = " /*+ SET_VAR(sql_select_limit = 18446744073709551615) */";
    } else if (verb != "UPDATE" && verb != "DELETE") {
        return statement;
    }
    if (has_snapshot_isolation) settings.emplace_back("innodb_snapshot_isolation = OFF");
    if (settings.empty()) return statement;
    // Each server takes the other's syntax for a comment.
    return statement.replace(
        0, verb.size(),
        fmt::format("/*M! SET STATEMENT {} FOR */ {}{}", fmt::join(settings, ", "), verb, hints));
}

void reject_user_connection(std::string_view why) {
    throw Error(
        ErrorCode::invalid_config,
        fmt::format("cannot write through the supplied connection: {}", why));
}

Error user_connection_lost(Error::Details details) {
    details.connection_lost = details.retryable = true;
    return {
        ErrorCode::database, "the connection passed to the publisher was lost", std::move(details)};
}

void check_library(std::string_view given, std::string_view needed) {
    if (given != needed)
        throw Error(
            ErrorCode::invalid_config,
            fmt::format(
                "the connection uses {}, but the publisher's broker uses {}; pass a connection "
                "to the broker's database",
                given, needed));
}

Results UserSession::run(std::span<const Call> calls, Frame frame) {
    std::string_view before, after;
    if (!begun_ && calls.empty()) return {};
    if (!begun_ && !(frame.commit && is_atomic(calls))) {
        in_user_transaction_ = in_transaction();
        before = in_user_transaction_ ? "SAVEPOINT rowq_push" : "BEGIN";
        begun_ = true;
    }
    if (frame.commit && begun_)
        after = in_user_transaction_ ? "RELEASE SAVEPOINT rowq_push" : "COMMIT";
    std::vector<Call> all;
    if (frame.commit && !notifications.empty()) {
        all.assign(calls.begin(), calls.end());
        all.insert(all.end(), notifications.begin(), notifications.end());
        calls = all;
    }
    auto results = execute(before, calls, after);
    if (frame.commit) begun_ = false;
    return results;
}

void UserSession::undo() noexcept {
    if (!std::exchange(begun_, false) || !in_transaction()) return;
    try {
        command(in_user_transaction_ ? "ROLLBACK TO SAVEPOINT rowq_push" : "ROLLBACK");
        if (in_user_transaction_) command("RELEASE SAVEPOINT rowq_push");
    } catch (...) {
        return;
    }
}

void write_atomically(UserSession& session, const std::function<Results(Transaction&)>& work) {
    const auto once = [&] {
        try {
            Transaction transaction(session, {.begin = true, .commit = true});
            static_cast<void>(work(transaction));
        } catch (...) {
            session.undo();
            throw;
        }
    };
    if (session.in_transaction()) return once();
    retry_on_conflict(nullptr, once);
}

} // namespace rowq::detail::db
