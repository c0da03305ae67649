#include "core/storage/db/postgres/session_state.hpp"

#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/postgres/connect.hpp"
#include "core/storage/db/postgres/connection.hpp"
#include "core/storage/db/postgres/session_settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

namespace rowq::detail::db {

namespace {

// The settings that can change the effect of rowq's statements. The session user and role come
// first, because they decide which of the others may be set.
constexpr auto suspended_settings = std::to_array<std::string_view>(
    {"session_authorization", "role", "client_encoding", "search_path", "TimeZone", "DateStyle",
     "IntervalStyle", "standard_conforming_strings", "array_nulls", "row_security",
     "session_replication_role", "application_name", "statement_timeout", "lock_timeout",
     "idle_in_transaction_session_timeout"});
constexpr std::size_t identity_settings = 2;

// Identifies a transaction behind a transaction pooler, where transaction_marker has no session
// value to return to. The result does not depend on any setting.
constexpr std::string_view transaction_start =
    "(extract(epoch FROM transaction_timestamp()) * 1000000)::bigint::text";

using SettingValues = std::map<std::string, std::string, std::less<>>;

// Returns `value` as SQL that is valid under any client_encoding and standard_conforming_strings.
std::string setting_literal(std::string_view value) {
    if (std::ranges::all_of(
            value, [](char c) { return c >= ' ' && c <= '~' && c != '\'' && c != '\\'; }))
        return fmt::format("'{}'", value);
    std::string hex;
    for (const char c : value) hex += fmt::format("{:02x}", static_cast<unsigned char>(c));
    return fmt::format("convert_from(decode('{}', 'hex'), 'UTF8')", hex);
}

// Returns SQL that changes a setting only if it differs, as the user may lack the privilege to.
std::string set_if_different(std::string_view name, std::string_view value, bool local) {
    return fmt::format(
        "CASE WHEN current_setting('{0}') <> {1} THEN set_config('{0}', {1}, {2}) END", name, value,
        local);
}

Query values_query(const std::vector<std::string>& columns) {
    std::string text;
    for (const auto& column : columns) text.append(text.empty() ? "VALUES (" : ", ").append(column);
    return Query(text + ")");
}

// Builds the query that switches from a handler's settings to rowq's (`baseline`). It returns the
// previous values of suspended_settings and synchronous_commit, then the transaction's marker.
Query suspend_query(SettingValues baseline, bool pooled) {
    // List pg_temp last, or a handler's temporary tables would hide rowq's tables.
    auto& path = baseline["search_path"];
    path += path.empty() ? "pg_temp" : ", pg_temp";
    std::vector<std::string> columns;
    const auto read = [&](std::string_view name) {
        columns.push_back(fmt::format("current_setting('{}', true)", name));
    };
    for (const auto name : suspended_settings) read(name);
    read("synchronous_commit");
    if (pooled)
        columns.emplace_back(transaction_start);
    else
        read(transaction_marker);
    for (const auto name : suspended_settings) {
        auto set = set_if_different(name, setting_literal(baseline[std::string(name)]), true);
        // A settlement disables timeouts in order to wait for locks; leave them disabled.
        if (name.ends_with("_timeout"))
            set = fmt::format("CASE WHEN current_setting('{}') <> '0' THEN {} END", name, set);
        columns.push_back(std::move(set));
    }
    return values_query(columns);
}

// The query that restores a handler's settings, passed as parameters. Sets the user and role last.
const Query& resume_query() {
    static const auto& query = never_destroyed<Query>([] {
        std::vector<std::string> columns(suspended_settings.size());
        for (std::size_t i = 0; i < columns.size(); ++i)
            columns[i] =
                set_if_different(suspended_settings.at(i), fmt::format("${}", i + 1), true);
        std::rotate(columns.begin(), columns.begin() + identity_settings, columns.end());
        return values_query(columns);
    }());
    return query;
}

Query restore_query(const SettingValues& baseline, bool pooled) {
    std::vector names(suspended_settings.begin(), suspended_settings.end());
    // Behind a transaction pooler, rowq's own settings must not become those of the session.
    for (const auto own : session_setting_names()) {
        std::erase(names, own);
        if (!pooled) names.push_back(own);
    }
    std::vector<std::string> columns;
    for (const auto name : names) {
        const auto found = baseline.find(name);
        // Skip lock_timeout, because its recorded value may have come from a SET LOCAL.
        if (found == baseline.end() || name == "lock_timeout") continue;
        const auto value = setting_literal(found->second);
        // Always set the user and role: RESET ALL skips them, and SET LOCAL may hide a change.
        columns.push_back(
            columns.size() < identity_settings
                ? fmt::format("set_config('{}', {}, false)", name, value)
                : set_if_different(name, value, false));
    }
    return values_query(columns);
}

// The settings that rowq depends on and that an on-connect hook therefore cannot change.
std::string required_settings() { return session_settings(false) + "SET client_encoding = 'UTF8'"; }

} // namespace

bool only_reads_or_writes_rows(const Call& call) {
    constexpr std::array verbs{"SELECT ", "WITH ", "INSERT ", "UPDATE ", "DELETE ", "VALUES "};
    return std::ranges::any_of(
        verbs, [&](const char* verb) { return call.query->text().starts_with(verb); });
}

PgSessionState::PgSessionState(PostgresConnection& connection) noexcept
    : connection_(connection), setup_(connection) {}

void PgSessionState::set_up(const OnConnect& hook) {
    if (connection_.shared_.pools_transactions())
        throw Error(
            ErrorCode::invalid_config,
            "an on-connect hook needs a dedicated session, but the connection goes through a "
            "transaction-pooling proxy; connect directly, use session pooling and add "
            "pool_mode=session to the connection URL, or configure the user instead (ALTER ROLE .. SET)");
    setup_.run(hook, connection_.shared_.url.name());
    run_script(required_settings());
}

// Repeats the hook's statements, because PostgreSQL cannot list custom settings to restore them.
// They run as the user that connected. If one fails, a new connection replaces this one.
void PgSessionState::repeat_setup() noexcept try {
    run_script("RESET SESSION AUTHORIZATION; RESET ROLE; RESET search_path");
    setup_.replay();
    run_script(required_settings());
} catch (...) {
    connection_.close();
}

// Runs several statements in one message, which pipeline mode does not allow.
void PgSessionState::run_script(const std::string& statements) {
    connection_.restore_pipeline_mode();
    PGconn* const handle = connection_.handle_.get();
    PQexitPipelineMode(handle);
    const auto ran = run_simple_query(handle, statements, connection_.deadline_of({}));
    if (ran.kind == SimpleQueryResult::Kind::complete && PQenterPipelineMode(handle) == 1) return;
    connection_.close();
    throw connection_error(
        connection_.shared_.url.name(), "could not be set up", {.server_text = ran.failure});
}

// Records rowq's session settings, once per connection. Uses SHOW, which takes no snapshot, so the
// handler can still run SET TRANSACTION.
void PgSessionState::read_baseline() {
    static const auto& all = never_destroyed<Query>("SHOW ALL");
    static const auto& user = never_destroyed<Query>("SHOW session_authorization");
    static const auto& role = never_destroyed<Query>("SHOW role");
    const auto shown =
        connection_.run_directly(std::array{Call{&all, {}}, Call{&user, {}}, Call{&role, {}}}, {});
    const auto text = [](const Value& value) { return as_text(value).value_or(""); };
    SettingValues baseline;
    for (std::size_t row = 0; row < shown[0].rows(); ++row)
        baseline.emplace(text(shown[0].at(row, 0)), text(shown[0].at(row, 1)));
    baseline.emplace("session_authorization", text(shown[1].at(0, 0)));
    baseline.emplace("role", text(shown[2].at(0, 0)));
    baseline.emplace(transaction_marker, marker_outside);
    const bool pooled = connection_.shared_.pools_transactions();
    restore_ = restore_query(baseline, pooled);
    suspend_ = suspend_query(std::move(baseline), pooled);
}

// Reads the value that changes when a handler ends the transaction and begins another.
Value PgSessionState::read_marker() {
    static const auto& setting = never_destroyed<Query>(fmt::format("SHOW {}", transaction_marker));
    static const auto& start =
        never_destroyed<Query>(fmt::format("VALUES ({})", transaction_start));
    const Query& query = connection_.shared_.pools_transactions() ? start : setting;
    return connection_.run_directly(std::array{Call{&query, {}}}, {}).front().at(0, 0);
}

bool PgSessionState::is_other_transaction(const Value& marker) const {
    if (connection_.shared_.pools_transactions()) return as_text(marker) != as_text(start_);
    return as_text(marker) == marker_outside;
}

// Runs `first`, which switches settings, and then `calls`. Takes one round trip, unless a call has
// yet to be prepared under the new settings.
Results PgSessionState::run_after(Call first, std::span<const Call> calls, const Frame& frame) {
    std::vector<Call> all;
    all.push_back(std::move(first));
    if (std::ranges::all_of(calls, [&](const Call& call) {
            return connection_.statements_.find(*call.query) != nullptr;
        })) {
        all.insert(all.end(), calls.begin(), calls.end());
        return connection_.run_directly(all, frame);
    }
    auto results = connection_.run_directly(all, frame);
    for (auto& result : connection_.run_directly(calls, frame))
        results.push_back(std::move(result));
    return results;
}

Result PgSessionState::run_user(std::span<const Call> calls) {
    if (suspend_.empty()) read_baseline();
    if (mode_ == Mode::clean && connection_.shared_.pools_transactions()) start_ = read_marker();
    auto results = std::exchange(mode_, Mode::user) == Mode::suspended
                       ? run_after({&resume_query(), saved_}, calls, {})
                       : connection_.run_directly(calls, {});
    if (last_tag_ == "PREPARE" || last_tag_ == "DEALLOCATE ALL") changed_prepared_ = true;
    if (last_tag_ == "COMMIT" || !connection_.in_transaction()) {
        ended_ = true;
    } else if (last_tag_ == "ROLLBACK") { // either TO SAVEPOINT or AND CHAIN
        ended_ = is_other_transaction(read_marker());
    }
    return std::move(results.back());
}

void PgSessionState::expose_native() {
    if (mode_ == Mode::suspended) static_cast<void>(run_user({}));
    native_ = active();
}

Results PgSessionState::suspend_and_run(std::span<const Call> calls, const Frame& frame) {
    if (mode_ == Mode::suspended) return connection_.run_directly(calls, frame);
    auto all = run_after({&suspend_, {}}, calls, frame);
    mode_ = Mode::suspended;
    saved_ = std::move(all.front().values);
    synchronous_commit_ = saved_.at(suspended_settings.size());
    if (is_other_transaction(saved_.at(suspended_settings.size() + 1))) ended_ = true;
    saved_.resize(suspended_settings.size());
    if (ended_) throw transaction_ended_error();
    Results results;
    for (std::size_t i = 1; i < all.size(); ++i) results.push_back(std::move(all[i]));
    return results;
}

Results PgSessionState::run_internal(std::span<const Call> calls, Frame frame) {
    if (!frame.commit) return suspend_and_run(calls, frame);
    // Fire deferred triggers under the handler's settings, and commit with its synchronous_commit.
    static const auto& fire_deferred = never_destroyed<Query>("SET CONSTRAINTS ALL IMMEDIATE");
    static const auto& durability =
        never_destroyed<Query>("VALUES (set_config('synchronous_commit', $1, true))");
    try {
        Frame open = frame;
        open.commit = false;
        auto results = suspend_and_run(calls, open);
        std::vector<Call> ending{{&resume_query(), saved_}, {&fire_deferred, {}}};
        add_reset(ending);
        ending.push_back({&durability, {synchronous_commit_}});
        connection_.run_directly(ending, frame);
        mode_ = Mode::clean;
        return results;
    } catch (const Error&) {
        connection_.rollback();
        throw;
    }
}

// Appends the statements that reset the session. Avoids DISCARD ALL, which cannot run in a
// transaction and would drop rowq's prepared statements and advisory locks.
void PgSessionState::add_reset(std::vector<Call>& calls) {
    was_reset_ = true;
    static const auto& queries = never_destroyed<std::array<Query, 4>>(std::array{
        Query("RESET ALL"), Query("CLOSE ALL"), Query("UNLISTEN *"), Query("DISCARD TEMP")});
    for (const Query& query : queries) calls.push_back({&query, {}});
    calls.push_back({&restore_, {}});
}

// After a rollback, resets the session only if the handler may have committed changes to it.
void PgSessionState::rolled_back() {
    const bool may_have_committed = std::exchange(ended_, false) || native_;
    if (std::exchange(mode_, Mode::clean) == Mode::clean || !may_have_committed) return;
    std::vector<Call> calls;
    add_reset(calls);
    connection_.run_directly(calls, {});
}

void PgSessionState::release() {
    if (active()) connection_.rollback();
    if (std::exchange(changed_prepared_, false)) connection_.statements_.clear();
    native_ = false;
    if (std::exchange(was_reset_, false) && !setup_.empty()) repeat_setup();
}

} // namespace rowq::detail::db
