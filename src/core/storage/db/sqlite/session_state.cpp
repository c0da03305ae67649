#include "core/storage/db/sqlite/session_state.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/sqlite/connection.hpp"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::db {

namespace {

// The per-connection pragmas that can be changed within a transaction.
constexpr std::array connection_pragmas{
    "analysis_limit",
    "automatic_index",
    "cache_size",
    "cell_size_check",
    "checkpoint_fullfsync",
    "count_changes",
    "empty_result_callbacks",
    "full_column_names",
    "fullfsync",
    "ignore_check_constraints",
    "journal_size_limit",
    "legacy_alter_table",
    "main.locking_mode",
    "max_page_count",
    "mmap_size",
    "query_only",
    "read_uncommitted",
    "recursive_triggers",
    "reverse_unordered_selects",
    "secure_delete",
    "short_column_names",
    "threads",
    "trusted_schema",
    "wal_autocheckpoint",
    "writable_schema"};

// Builds a query that returns a DROP statement for each temporary object that meets `condition`.
// The newest comes first, so that a table is dropped before those that it references.
std::string temporary_drops(std::string_view condition) {
    return fmt::format(
        "SELECT printf('DROP %s IF EXISTS temp.\"%w\"', type, name) FROM sqlite_temp_master "
        "WHERE type <> 'index' AND name NOT GLOB 'sqlite_*' AND {} "
        "ORDER BY sql NOT GLOB 'CREATE VIRTUAL*', rowid DESC",
        condition);
}

} // namespace

void SqliteSessionState::observe(int action, const char* database) noexcept {
    // Creating a temporary object inserts into the schema table of "temp".
    const bool temporary =
        action == SQLITE_INSERT && database != nullptr && std::string_view(database) == "temp";
    if (!baseline_.empty() && (temporary || action == SQLITE_PRAGMA || action == SQLITE_ATTACH))
        dirty_ = true;
}

void SqliteSessionState::execute(const std::string& statement) {
    if (const int code = connection_.handle().pragma(statement.c_str()); code != SQLITE_OK)
        connection_.handle().fail(code);
}

// Runs a query that generates SQL statements, and returns them without executing them.
SqliteSessionState::Statements SqliteSessionState::generate(std::string query, Parameters values) {
    const Query text(std::move(query));
    const auto result = connection_.execute({&text, std::move(values)});
    Statements statements;
    for (const Value& value : result.values) statements.push_back(as_text(value).value_or(""));
    return statements;
}

SqliteSessionState::Statements SqliteSessionState::snapshot() {
    connection_.handle().start_timeouts();
    auto statements = generate("SELECT 'PRAGMA case_sensitive_like = ' || ('a' NOT LIKE 'A')");
    for (const char* name : connection_pragmas) {
        const auto value = generate(fmt::format("PRAGMA {}", name)); // none if not supported
        statements.push_back(value.empty() ? "" : fmt::format("PRAGMA {} = {}", name, value[0]));
    }
    return statements;
}

void SqliteSessionState::apply(const Statements& wanted, const Statements& current) {
    for (std::size_t i = 0; i < wanted.size(); ++i) {
        if (wanted[i] != current.at(i)) execute(wanted[i]);
    }
}

void SqliteSessionState::resume() {
    // rowq dropped a temporary object of the handler, whose statements might now reach the
    // permanent table of the same name.
    if (dropped_object_) throw shadowed_table_error();
    if (baseline_.empty()) {
        auto pragmas = snapshot();
        kept_ = cleanup_statements();
        baseline_ = std::move(pragmas); // last, because it activates observe()
    }
    if (const auto saved = std::exchange(suspended_, std::nullopt)) apply(*saved, baseline_);
}

void SqliteSessionState::suspend(std::span<const Call> calls) {
    if (!dirty_) return;
    connection_.handle().start_timeouts();
    if (!suspended_) apply(baseline_, suspended_.emplace(snapshot()));
    const auto shadowing = temporary_drops(
        "instr(lower(?1), lower(tbl_name)) AND lower(tbl_name) IN (SELECT lower(name) FROM main.sqlite_master)");
    for (const Call& call : calls) {
        for (const auto& drop : generate(shadowing, {call.query->text()})) {
            if (is_kept(drop)) continue;
            execute(drop);
            dropped_object_ = true;
        }
    }
}

// Returns the statements that drop all temporary objects and detach all databases.
SqliteSessionState::Statements SqliteSessionState::cleanup_statements() {
    auto cleanup = generate(temporary_drops("true"));
    for (auto& detach :
         generate("SELECT printf('DETACH \"%w\"', name) FROM pragma_database_list WHERE seq > 1"))
        cleanup.push_back(std::move(detach));
    return cleanup;
}

bool SqliteSessionState::is_kept(const std::string& cleanup) const {
    return std::ranges::count(kept_, cleanup) > 0;
}

void SqliteSessionState::forget_baseline() {
    reset();
    baseline_.clear();
}

void SqliteSessionState::reset() {
    if (!dirty_) return;
    suspended_.reset();
    dropped_object_ = false;
    connection_.prepared_.clear(); // a cached statement would bypass the authorizer
    apply(baseline_, snapshot());
    const auto cleanup = cleanup_statements();
    dirty_ = false;
    for (const auto& statement : cleanup)
        dirty_ |=
            !is_kept(statement) && connection_.handle().pragma(statement.c_str()) != SQLITE_OK;
}

} // namespace rowq::detail::db
