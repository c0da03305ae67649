// Runs statements and transactions on an SQLite connection.
#include "core/storage/db/sqlite/connection.hpp"

#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/sqlite/error.hpp"

#include <fmt/format.h>

#include <cmath>
#include <cstddef>
#include <cstdlib>
#include <new>
#include <string>
#include <utility>
#include <variant>

namespace rowq::detail::db {

Value read_value(sqlite3_stmt* statement, int column) {
    switch (sqlite3_column_type(statement, column)) {
    case SQLITE_INTEGER: return std::int64_t{sqlite3_column_int64(statement, column)};
    case SQLITE_FLOAT: return sqlite3_column_double(statement, column);
    case SQLITE_TEXT: {
        const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(statement, column));
        if (text == nullptr) throw std::bad_alloc();
        return std::string(text, static_cast<std::size_t>(sqlite3_column_bytes(statement, column)));
    }
    case SQLITE_BLOB: {
        const auto* bytes = static_cast<const std::byte*>(sqlite3_column_blob(statement, column));
        const auto size = static_cast<std::size_t>(sqlite3_column_bytes(statement, column));
        return size == 0 ? Bytes{} : Bytes(bytes, bytes + size);
    }
    default: return Null{};
    }
}

int bind_value(sqlite3_stmt* prepared, int index, const Value& value) {
    if (const auto* number = std::get_if<std::int64_t>(&value))
        return sqlite3_bind_int64(prepared, index, *number);
    if (const auto* flag = std::get_if<bool>(&value))
        return sqlite3_bind_int(prepared, index, *flag ? 1 : 0);
    if (const auto* real = std::get_if<double>(&value)) {
        if (!std::isnan(*real)) return sqlite3_bind_double(prepared, index, *real);
        throw Error(ErrorCode::database, "a parameter is NaN, which SQLite cannot store");
    }
    if (const auto* bytes = std::get_if<Bytes>(&value)) {
        // An empty vector's data() may be null, which SQLite would bind as NULL.
        if (bytes->empty()) return sqlite3_bind_zeroblob(prepared, index, 0);
        return sqlite3_bind_blob64(prepared, index, bytes->data(), bytes->size(), SQLITE_STATIC);
    }
    const auto bind_text = [&](const auto& text, sqlite3_destructor_type lifetime) {
        return sqlite3_bind_text64(
            prepared, index, text.data(), text.size(), lifetime, SQLITE_UTF8);
    };
    if (const auto* text = std::get_if<std::string>(&value)) return bind_text(*text, SQLITE_STATIC);
    if (const auto* time = std::get_if<Timestamp>(&value))
        return bind_text(timestamp_text(*time), SQLITE_TRANSIENT);
    return sqlite3_bind_null(prepared, index);
}

namespace {

// The /* rowq */ tag keeps a handler's BEGIN or COMMIT from matching these in the statement cache.
// A cache hit would bypass the authorizer, which runs only when a statement is compiled.
struct TransactionQueries {
    Query begin_read{"BEGIN /* rowq */"};
    // Takes the write lock up front, because upgrading a read transaction fails instead of waiting.
    Query begin_write{"BEGIN IMMEDIATE /* rowq */"};
    Query commit{"COMMIT /* rowq */"};
    Query savepoint{"SAVEPOINT rowq_run"};
    Query release{"RELEASE rowq_run"};
    Query rollback_to{"ROLLBACK TO rowq_run"};
};
const TransactionQueries& control() {
    static const auto& queries = never_destroyed<TransactionQueries>();
    return queries;
}

// Releases a statement's read snapshot and bound parameters.
void reset_statement(sqlite3_stmt* statement) {
    sqlite3_reset(statement);
    sqlite3_clear_bindings(statement);
}

} // namespace

SqliteConnection::SqliteConnection(const SqliteUrl& url, Use use, SqliteLimits limits)
    : handle_(url, use, limits) {
    install_hooks();
}

void SqliteConnection::set_up(const OnConnect& hook) {
    check_usable();
    session_state_.forget_baseline();
    handle_.allow_writes(); // a reader's hook may create temporary views
    const auto ran = capture_error([&] {
        setup_.run(hook, handle_.name());
        return Results();
    });
    // Restore what rowq depends on even after a failure, because other brokers share the writer.
    check_usable();
    prepared_.clear(); // a cached statement would bypass the authorizer
    handle_.restore_required_settings();
    if (ran.error) throw Error(*ran.error);
}

void SqliteConnection::install_hooks() {
    sqlite3_set_authorizer(
        handle_.get(),
        [](void* self, int action, const char*, const char*, const char* database, const char*) {
            auto& connection = *static_cast<SqliteConnection*>(self);
            if (!connection.handler_access_) return SQLITE_OK;
            connection.session_state_.observe(action, database);
            return action == SQLITE_TRANSACTION ? SQLITE_DENY : SQLITE_OK;
        },
        this);
    const auto count_commit = [](void* self) {
        ++static_cast<SqliteConnection*>(self)->commits_;
        return 0;
    };
    if (handle_.is_writer()) sqlite3_commit_hook(handle_.get(), count_commit, this);
}

void SqliteConnection::check_usable() const {
    if (!usable())
        throw Error(
            ErrorCode::closed,
            fmt::format("this connection to {} is already closed", handle_.name()));
}

void SqliteConnection::check_deferred_foreign_keys() const {
    if (!in_transaction()) return;
    int violated = 0;
    int unused = 0;
    sqlite3_db_status(handle_.get(), SQLITE_DBSTATUS_DEFERRED_FKS, &violated, &unused, 0);
    if (violated == 0) return;
    throw Error(
        ErrorCode::database,
        fmt::format("a transaction on {} violates a deferred foreign key", handle_.name()),
        {.sqlstate = std::to_string(SQLITE_CONSTRAINT_FOREIGNKEY),
         .server_text = "FOREIGN KEY constraint failed"});
}

Results SqliteConnection::run(std::span<const Call> calls, Frame frame) {
    if (frame.optional != nullptr) frame = send_optional(frame);
    check_usable();
    if (handler_access_) session_state_.suspend(calls);
    const bool implicit = calls.size() > 1 && !frame.begin && !frame.commit && !in_transaction();
    handle_.start_timeouts();
    try {
        if (frame.begin || implicit)
            execute_control(
                handle_.is_writer() && !read_only_ ? control().begin_write : control().begin_read);
        Results results;
        for (const Call& call : calls) results.push_back(execute(call));
        check_moves(calls, results);
        if (frame.commit || implicit) {
            handle_.timeouts().set(clock::now() + handle_.limits().lock);
            execute_control(control().commit);
        }
        return results;
    } catch (...) {
        if (frame.commit || implicit) rollback();
        throw;
    }
}

Result SqliteConnection::run_user(std::span<const Call> calls) {
    session_state_.resume();
    handle_.start_timeouts();
    return execute(calls.back());
}

void SqliteConnection::set_handler_access(bool on) {
    handler_access_ = on;
    if (on || !usable()) return;
    handle_.timeouts().attach(handle_.get()); // setting busy_timeout replaces the busy handler
    session_state_.reset();
}

Results SqliteConnection::read(std::span<const Call> calls) {
    if (usable())
        handle_.check_not_replaced(); // never deliver jobs from a deleted or replaced file
    read_only_ = true;
    try {
        Results results = run(calls);
        read_only_ = false;
        return results;
    } catch (...) {
        read_only_ = false;
        throw;
    }
}

void SqliteConnection::rollback() noexcept {
    if (!in_transaction()) return;
    sqlite3_exec(handle_.get(), "ROLLBACK", nullptr, nullptr, nullptr);
    if (in_transaction()) close();
}

bool SqliteConnection::in_transaction() const noexcept {
    return usable() && sqlite3_get_autocommit(handle_.get()) == 0;
}

void SqliteConnection::close() noexcept {
    prepared_.clear();
    handle_.close();
}

bool SqliteConnection::try_begin(clock::time_point until) {
    check_usable();
    handle_.check_not_replaced();
    session_state_.reset();
    handle_.timeouts().set(until);
    const int code = step_control(control().begin_write);
    if (is_sqlite_busy(code)) return false;
    if (code != SQLITE_DONE) handle_.fail(code);
    return true;
}

bool SqliteConnection::try_commit(clock::time_point until) {
    handle_.keep_checkpoints_locked();
    handle_.timeouts().set(until);
    const int code = step_control(control().commit);
    if (code == SQLITE_DONE) return true;
    if ((code & 0xff) == SQLITE_BUSY && in_transaction()) return false;
    Error error = handle_.last_error(code); // before rollback() clears it
    rollback();
    throw Error(std::move(error));
}

void SqliteConnection::savepoint() { execute_without_timeout(control().savepoint); }

void SqliteConnection::release_savepoint() { execute_without_timeout(control().release); }

void SqliteConnection::rollback_to_savepoint() {
    execute_without_timeout(control().rollback_to);
    execute_without_timeout(control().release);
}

NativeSession SqliteConnection::native() {
    session_state_.resume();
    handle_.timeouts().set();
    return {library(), handle_.get()};
}

// Runs a savepoint command without a deadline. It never blocks, and must not be interrupted because
// earlier statements used up the timeout.
void SqliteConnection::execute_without_timeout(const Query& query) {
    handle_.timeouts().set();
    execute_control(query);
}

Error SqliteConnection::lock_timeout_error(std::chrono::milliseconds waited) const {
    return sqlite_error(nullptr, SQLITE_BUSY, handle_.name(), waited);
}

SqliteConnection::StatementPtr SqliteConnection::compile(const Query& query) {
    if (query.empty()) throw Error(ErrorCode::database, "an empty statement cannot be run");
    const char* const text = query.text().c_str();
    const char* tail = nullptr;
    sqlite3_stmt* raw = nullptr;
    // Including the terminating NUL in the size saves SQLite a copy of the text.
    const int size = static_cast<int>(query.text().size()) + 1;
    int code =
        sqlite3_prepare_v3(handle_.get(), text, size, SQLITE_PREPARE_PERSISTENT, &raw, &tail);
    StatementPtr statement{raw};
    if (code != SQLITE_OK)
        throw sqlite_prepare_error(handle_.get(), code, handle_.name(), handle_.limits().lock);
    sqlite3_stmt* more = nullptr;
    code = sqlite3_prepare_v3(handle_.get(), tail, -1, 0, &more, nullptr);
    const StatementPtr rest{more};
    if (raw == nullptr || more != nullptr || code != SQLITE_OK)
        throw Error(ErrorCode::schema, "the SQL text must contain exactly one statement");
    return statement;
}

sqlite3_stmt* SqliteConnection::statement(const Query& query) {
    prepared_.begin_run();
    if (const auto* known = prepared_.find(query)) return known->get();
    StatementPtr fresh = compile(query);
    static_cast<void>(prepared_.make_room(1));
    return prepared_.add(query, std::move(fresh)).get();
}

void SqliteConnection::prepare(const Query& query) {
    check_usable();
    handle_.start_timeouts();
    static_cast<void>(statement(query));
}

Result SqliteConnection::execute(const Call& call) {
    if (call.query == nullptr)
        throw Error(ErrorCode::database, "internal error: no SQL statement to execute");
    sqlite3_stmt* const prepared = statement(*call.query);
    if (read_only_ && sqlite3_stmt_readonly(prepared) == 0 && sqlite3_stmt_isexplain(prepared) == 0)
        throw Error(ErrorCode::database, "cannot run a statement that writes in a read-only call");
    Result result;
    const std::int64_t before = sqlite3_total_changes64(handle_.get());
    int code = SQLITE_OK;
    {
        const UniqueHandle<sqlite3_stmt, reset_statement> reset{prepared};
        bind(prepared, call);
        result.columns = static_cast<std::size_t>(sqlite3_column_count(prepared));
        std::size_t bytes = 0;
        while ((code = sqlite3_step(prepared)) == SQLITE_ROW) {
            collect(prepared, result);
            for (const auto& value : std::span(result.values).last(result.columns))
                bytes += size_of(value);
            if (bytes >= call.max_bytes) break;
        }
        if (code != SQLITE_DONE && code != SQLITE_ROW) fail_step(code, *call.query);
    }
    for (int i = 0; call.from_user && i < sqlite3_column_count(prepared); ++i)
        result.column_names.emplace_back(sqlite3_column_name(prepared, i));
    // sqlite3_changes64() may report an earlier statement's count, so use it only if this statement
    // changed rows.
    if (result.columns > 0)
        result.affected = static_cast<std::int64_t>(result.rows());
    else if (sqlite3_total_changes64(handle_.get()) != before)
        result.affected = sqlite3_changes64(handle_.get());
    return result;
}

void SqliteConnection::collect(sqlite3_stmt* prepared, Result& result) {
    // Read the column count again: the first step recompiles the statement after a schema change.
    result.columns = static_cast<std::size_t>(sqlite3_column_count(prepared));
    const std::size_t first = result.values.size();
    result.values.resize(first + result.columns);
    for (std::size_t i = 0; i < result.columns; ++i)
        result.values[first + i] = read_value(prepared, static_cast<int>(i));
}

void SqliteConnection::bind(sqlite3_stmt* prepared, const Call& call) {
    const int expected = sqlite3_bind_parameter_count(prepared);
    check_parameter_count(static_cast<std::size_t>(expected), call.parameters.size());
    bool first_is_dollar = false;
    for (int index = 1; index <= expected; ++index) {
        // SQLite treats $2 as a name, and numbers names in order of first appearance.
        const char* name = call.from_user ? sqlite3_bind_parameter_name(prepared, index) : nullptr;
        auto number = static_cast<std::size_t>(index);
        const bool dollar = name != nullptr && name[0] == '$' && name[1] >= '0' && name[1] <= '9';
        if (dollar) number = name[1] == '0' ? 0 : parse_number<std::size_t>(name + 1).value_or(0);
        if (index == 1) first_is_dollar = dollar;
        if (number == 0 || number > call.parameters.size() || dollar != first_is_dollar)
            throw Error(
                ErrorCode::database,
                fmt::format(
                    "unexpected placeholder {}: write $1 to ${}, without gaps or other "
                    "placeholder styles",
                    name != nullptr ? name : "?", expected));
        const int code = bind_value(prepared, index, call.parameters[number - 1]);
        if (code != SQLITE_OK) handle_.fail(code);
    }
}

int SqliteConnection::step_control(const Query& query) {
    sqlite3_stmt* const prepared = statement(query);
    const int code = sqlite3_step(prepared);
    sqlite3_reset(prepared);
    return code;
}

void SqliteConnection::execute_control(const Query& query) {
    const int code = step_control(query);
    if (code != SQLITE_DONE) handle_.fail(code);
}

// Throws the error of a failed step. The cause may be a failed recompilation after a schema change,
// so compile the statement again to report that case as a `schema` error.
void SqliteConnection::fail_step(int code, const Query& query) {
    Error error = handle_.last_error(code);
    if ((code & 0xff) == SQLITE_ERROR) static_cast<void>(compile(query));
    throw Error(std::move(error));
}

} // namespace rowq::detail::db
