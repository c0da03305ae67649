// Creates, finds and drops throwaway job tables.

#include "bench/bench_table.hpp"

#include <rowq/internal/database.hpp>
#include <rowq/internal/table_setup.hpp>
#include <rowq/internal/text.hpp>
#include <rowq/standard_table.hpp>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <random>
#include <thread>
#include <utility>

namespace rowq::cli {

namespace {

using Driver = DatabaseInfo::Driver;

constexpr std::string_view bench_prefix = "rowq_bench_";

// For example, rowq_bench_20261130_150405_3fa9c2d1.
std::string new_bench_name() {
    return fmt::format(
        "{}{:%Y%m%d_%H%M%S}_{:08x}", bench_prefix, fmt::gmtime(std::time(nullptr)),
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

// The names of bench tables need no quoting.
std::string drop_statement(const std::string& name) { return "DROP TABLE IF EXISTS " + name; }

// Selects at least the bench tables that need no schema in their names.
const char* select_bench_tables(Driver driver) {
    if (driver == Driver::postgres)
        return "SELECT CAST(relname AS text) FROM pg_class WHERE relkind = 'r'"
               " AND relname LIKE 'rowq_bench%' AND pg_table_is_visible(oid)";
    return "SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE()"
           " AND table_name LIKE 'rowq_bench%'";
}

// The directory that really holds a SQLite file. Empty for a database server.
std::filesystem::path sqlite_directory(std::string_view url) {
    const auto parsed = database_info(url);
    if (parsed.driver != Driver::sqlite) return {};
    if (parsed.file.empty() || parsed.read_only)
        throw Error(
            ErrorCode::invalid_config,
            "an in-memory or read-only database cannot be measured: name a writable file");
    std::error_code error;
    const auto real = std::filesystem::weakly_canonical(parsed.file, error);
    return (error ? std::filesystem::path(parsed.file) : real).parent_path();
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
    Driver driver, const std::filesystem::path& directory, const std::string& name) {
    if (driver == Driver::sqlite) return "delete the directory " + (directory / name).string();
    return "run " + drop_statement(name);
}

} // namespace

struct BenchTable::State {
    void create(const StandardTableOptions& layout);
    void create_sqlite_file();
    void remove() const;

    std::string url;
    BrokerOptions options;
    AnyTable table;
    std::string name;
    Driver driver;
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
    url = with_sqlite_file(url, file);
}

void BenchTable::State::create(const StandardTableOptions& layout) {
    if (driver == Driver::sqlite) create_sqlite_file();
    Broker broker(url, options);
    const auto sql = standard_table_sql(broker, layout);
    if (!sql.replication_check.empty()) {
        if (const auto rows = run_sql(broker, sql.replication_check); !rows.empty())
            throw Error(
                ErrorCode::invalid_config, as_text(rows.front().front()).value_or(""),
                {.cause = ErrorCause::replication});
    }
    // The name is new, so this only proves the privilege, which MySQL grants apart from CREATE.
    run_sql(broker, drop_statement(name));
    needs_drop = true; // a statement can take effect although its reply is lost
    for (const auto& statement : sql.table) run_sql(broker, statement);
}

void BenchTable::State::remove() const {
    using namespace std::chrono_literals;
    if (driver == Driver::sqlite) {
        std::filesystem::remove_all(parent / name);
        return;
    }
    const auto deadline = std::chrono::steady_clock::now() + 15s;
    for (;; std::this_thread::sleep_for(250ms)) {
        try {
            Broker broker(url, options); // a new connection outlasts outages and failovers
            run_sql(broker, drop_statement(name));
            return;
        } catch (const Error& error) {
            if (error.cause() == ErrorCause::permission_denied) throw;
            if (std::chrono::steady_clock::now() > deadline) throw;
        }
    }
}

BenchTable::BenchTable(
    std::string_view url, ClaimStrategy claim, const BrokerOptions& options,
    bool allow_replication) {
    const auto name = new_bench_name();
    // Lock keys are database-wide, so the plain key {id} would block other tables' jobs.
    const StandardTableOptions layout{
        .name = name,
        .claim = claim,
        .lock_key = claim == ClaimStrategy::advisory ? name + "-{id}" : "",
        .allow_replication = allow_replication};
    const auto driver = database_info(url).driver;
    state_ = std::make_unique<State>(State{
        .url = std::string(url),
        .options = options,
        .table = standard_table(layout),
        .name = name,
        .driver = driver,
        .parent = sqlite_directory(url)});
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
            bench_removal(state_->driver, state_->parent, state_->name), error.what()));
}

std::vector<FoundBenchTable> find_bench_tables(std::string_view url, const BrokerOptions& options) {
    Broker broker(url, options);
    const auto driver = database_info(url).driver;
    const auto directory = sqlite_directory(url);
    std::vector<std::string> names;
    if (driver == Driver::sqlite) {
        std::error_code ignored; // creating a table there reports the problem
        for (const auto& entry : std::filesystem::directory_iterator(directory, ignored))
            names.push_back(entry.path().filename().string());
    } else {
        for (const auto& row : run_sql(broker, select_bench_tables(driver)))
            names.push_back(as_text(row.front()).value_or(""));
    }
    std::ranges::sort(names);
    std::vector<FoundBenchTable> found;
    for (const auto& name : names) {
        if (is_bench_name(name)) found.push_back({name, bench_removal(driver, directory, name)});
    }
    return found;
}

} // namespace rowq::cli
