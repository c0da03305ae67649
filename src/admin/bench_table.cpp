// Creates, finds and drops throwaway job tables.

#include "base/value_conversions.hpp"
#include "db/database.hpp"
#include "db/sqlite/url.hpp"
#include "db/url.hpp"
#include "sql/create_table.hpp"

#include <rowq/bench_table.hpp>

#include <cctz/time_zone.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <random>
#include <thread>
#include <utility>

namespace rowq {

namespace detail::admin { namespace {

constexpr std::string_view bench_prefix = "rowq_bench_";

// For example, rowq_bench_20261130_150405_3fa9c2d1.
std::string new_bench_name() {
    const auto now = std::chrono::system_clock::now();
    return fmt::format(
        "{}{}_{:08x}", bench_prefix, cctz::format("%Y%m%d_%H%M%S", now, cctz::utc_time_zone()),
        std::random_device()());
}

bool is_bench_name(std::string_view name) {
    constexpr std::string_view shape = "00000000_000000_ffffffff";
    const auto fits = [](char given, char wanted) {
        if (wanted == '_') return given == '_';
        return (given >= '0' && given <= '9') || (wanted == 'f' && given >= 'a' && given <= 'f');
    };
    return name.starts_with(bench_prefix) &&
           std::ranges::equal(name.substr(bench_prefix.size()), shape, fits);
}

// A connection for a few statements. Opening a new one each time outlasts outages and failovers.
class BenchConnection {
public:
    BenchConnection(std::string_view url, const BrokerOptions& options)
        : broker_(url, options), database_(database_of(broker_).lock()) {}

    [[nodiscard]] db::Kind kind() const noexcept { return database_->kind(); }

    std::vector<Value> run(const std::string& statement) {
        const db::Query query(statement);
        return std::move(database_->write(std::array{db::Call{&query, {}}}).back().values);
    }

private:
    Broker broker_;
    std::shared_ptr<db::Database> database_;
};

// The directory that really holds a SQLite file. Empty for a database server.
std::filesystem::path sqlite_directory([[maybe_unused]] std::string_view url) {
#if ROWQ_WITH_SQLITE
    if (db::scheme_of(url) == db::Scheme::sqlite) {
        const auto parsed = db::parse_sqlite_url(url);
        if (parsed.in_memory() || parsed.mode == db::SqliteMode::read_only)
            throw Error(
                ErrorCode::invalid_config,
                "an in-memory or read-only database cannot be measured: name a writable file");
        std::error_code error;
        const auto real = std::filesystem::weakly_canonical(parsed.path, error);
        return (error ? std::filesystem::path(parsed.path) : real).parent_path();
    }
#endif
    return {};
}

// Replaces the file in a SQLite URL and keeps the options.
std::string with_sqlite_file(std::string_view url, const std::string& path) {
    std::string result = "sqlite:";
    for (const char c : path) {
        result += c == '%' ? "%25" : c == '?' ? "%3F" : std::string(1, c);
    }
    return result.append(url.substr(std::min(url.find('?'), url.size())));
}

std::string bench_removal(
    db::Kind kind, const std::filesystem::path& directory, const std::string& name) {
    if (kind == db::Kind::sqlite) return "delete the directory " + (directory / name).string();
    return "run " + sql::drop_table_ddl(kind, name);
}

}} // namespace detail::admin

struct BenchTable::State {
    void create(const detail::sql::InitOptions& layout);
    void create_sqlite_file();
    void remove() const;

    std::string url;
    BrokerOptions options;
    AnyTable table;
    std::string name;
    detail::db::Kind kind;
    std::filesystem::path parent; // of the table's directory on SQLite; otherwise empty
    bool needs_drop = false;
};

void BenchTable::State::create_sqlite_file() {
    std::error_code error;
    needs_drop = std::filesystem::create_directory(parent / name, error);
    if (!needs_drop)
        throw Error(
            ErrorCode::database,
            fmt::format(
                "cannot create a directory in {} ({}): it must exist, and this user must be allowed "
                "to write to it",
                parent.string(), error.message()));
    const auto file = (parent / name / "bench.db").string();
    const std::ofstream empty(file); // mode=rw needs the file to exist
    url = detail::admin::with_sqlite_file(url, file);
}

void BenchTable::State::create(const detail::sql::InitOptions& layout) {
    if (kind == detail::db::Kind::sqlite) create_sqlite_file();
    detail::admin::BenchConnection connection(url, options);
    // The name is new, so this only proves the privilege, which MySQL grants apart from CREATE.
    connection.run(detail::sql::drop_table_ddl(kind, name));
    needs_drop = true; // a statement can take effect although its reply is lost
    for (const auto& statement : detail::sql::dialect_for(kind).init_ddl(layout))
        connection.run(statement);
    if (kind != detail::db::Kind::postgres) return;
    // DDL is not replicated, and a subscriber stops at the first row of a table that it lacks.
    const auto publications = connection.run(detail::sql::select_publications_of(name));
    if (!publications.empty())
        throw Error(
            ErrorCode::invalid_config,
            fmt::format(
                "the publication {} includes new tables, so the jobs could stop its subscribers: "
                "measure another database on this server",
                as_text(publications.front()).value_or("")));
}

void BenchTable::State::remove() const {
    using namespace std::chrono_literals;
    if (kind == detail::db::Kind::sqlite) {
        std::filesystem::remove_all(parent / name);
        return;
    }
    const auto deadline = std::chrono::steady_clock::now() + 15s;
    for (;; std::this_thread::sleep_for(250ms)) {
        try {
            detail::admin::BenchConnection(url, options)
                .run(detail::sql::drop_table_ddl(kind, name));
            return;
        } catch (const Error& error) {
            if (error.cause() == ErrorCause::permission_denied) throw;
            if (std::chrono::steady_clock::now() > deadline) throw;
        }
    }
}

BenchTable::BenchTable(std::string_view url, ClaimStrategy claim, const BrokerOptions& options) {
    const auto name = detail::admin::new_bench_name();
    // Lock keys are database-wide, so the plain key {id} would block other tables' jobs.
    const detail::sql::InitOptions layout{
        .table = name, .strategy = claim, .lock_key = name + "-{id}"};
    const auto kind = detail::admin::BenchConnection(url, options).kind();
    state_ = std::make_unique<State>(State{
        .url = std::string(url),
        .options = options,
        .table = detail::Access::make<Table<void>>(detail::sql::init_description(layout)),
        .name = name,
        .kind = kind,
        .parent = detail::admin::sqlite_directory(url)});
    try {
        state_->create(layout);
    } catch (const Error& error) {
        drop();
        throw Error(
            error.code(), "cannot create the temporary table: " + error.text(), error.details());
    } catch (...) {
        drop();
        throw;
    }
}

BenchTable::~BenchTable() {
    try {
        drop();
    } catch (...) {
        return; // find_bench_tables() reports the table
    }
}

const std::string& BenchTable::url() const noexcept { return state_->url; }

const AnyTable& BenchTable::table() const noexcept { return state_->table; }

void BenchTable::drop() try {
    if (std::exchange(state_->needs_drop, false)) state_->remove();
} catch (const std::exception& error) {
    throw Error(
        ErrorCode::database,
        fmt::format(
            "cannot drop the temporary table, so {} yourself: {}",
            detail::admin::bench_removal(state_->kind, state_->parent, state_->name),
            error.what()));
}

std::vector<FoundBenchTable> find_bench_tables(std::string_view url, const BrokerOptions& options) {
    detail::admin::BenchConnection connection(url, options);
    const auto kind = connection.kind();
    const auto directory = detail::admin::sqlite_directory(url);
    std::vector<std::string> names;
    if (kind == detail::db::Kind::sqlite) {
        std::error_code ignored; // creating a table there reports the problem
        for (const auto& entry : std::filesystem::directory_iterator(directory, ignored))
            names.push_back(entry.path().filename().string());
    } else {
        for (const auto& name : connection.run(
                 detail::sql::select_tables_with_prefix(kind, detail::admin::bench_prefix)))
            names.push_back(as_text(name).value_or(""));
    }
    std::ranges::sort(names);
    std::vector<FoundBenchTable> found;
    for (const auto& name : names) {
        if (detail::admin::is_bench_name(name))
            found.push_back({name, detail::admin::bench_removal(kind, directory, name)});
    }
    return found;
}

} // namespace rowq
