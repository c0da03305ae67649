// A temporary, isolated database for one test.
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/db/url.hpp"
#include "core/storage/sql/dialect.hpp"
#include "operations/testing/simulation.hpp"

#include <rowq/testing.hpp>

#include <fmt/format.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <span>
#include <system_error>

namespace rowq {

namespace detail::testing { namespace {

StatementResult run_on(db::Database& database, std::string sql, std::vector<Value> parameters) {
    const db::Query query(std::move(sql));
    const db::Call call{.query = &query, .parameters = std::move(parameters), .from_user = true};
    auto results = database.write(std::span(&call, 1));
    auto& result = results.front();
    return {std::move(result.column_names), result.affected, std::move(result.values)};
}

// A pooler may drop the option. The test would then use the real tables, and take their jobs.
std::string with_search_path(std::string_view url, const std::string& schema) {
    auto isolated = db::with_option(url, "options", "-csearch_path%3D" + schema);
    const auto current =
        run_on(*db::open_database(isolated, {}), sql::Dialect::select_current_schema(), {});
    if (as_text(current.values.at(0)) != schema)
        throw Error(
            ErrorCode::invalid_config,
            "cannot isolate a test database, because the connection ignores the search path in the "
            "URL's options, as a pooler may; connect directly to PostgreSQL");
    return isolated;
}

}} // namespace detail::testing

namespace db = detail::db;

// Owns a temporary directory (SQLite) or schema, and removes it with its contents.
struct TestDatabase::State {
    ~State() {
        database.reset();
        try {
            if (!directory.empty()) std::filesystem::remove_all(directory);
            if (!drop_schema.empty()) detail::testing::run_on(*server, drop_schema, {});
        } catch (...) {
            return; // the server may already have shut down
        }
    }

    std::shared_ptr<detail::testing::Simulation> simulation;
    std::string directory;
    std::string drop_schema; // the statement to run on `server`
    std::unique_ptr<db::Database> server;
    std::string url;
    std::unique_ptr<db::Database> database;
};

TestDatabase::TestDatabase() : TestDatabase("sqlite:") {}

TestDatabase::TestDatabase(std::string_view url) : state_(std::make_shared<State>()) {
    const auto name = fmt::format("rowq_test_{:016x}", detail::runtime::random_number());
    state_->simulation = std::make_shared<detail::testing::Simulation>(name);
    if (db::scheme_of(url) == db::Scheme::sqlite) {
        const auto directory = (std::filesystem::temp_directory_path() / name).string();
        if (mkdir(directory.c_str(), S_IRWXU) != 0)
            throw std::system_error(errno, std::generic_category(), "cannot create " + directory);
        state_->directory = directory;
        state_->url = "sqlite:" + directory + "/test.db";
    } else {
        state_->server = db::open_database(url, {});
        const auto& dialect = detail::sql::dialect_for(state_->server->kind());
        detail::testing::run_on(*state_->server, dialect.create_schema(name), {});
        state_->drop_schema = dialect.drop_schema(name);
        state_->url = state_->server->kind() == db::Kind::postgres
                          ? detail::testing::with_search_path(url, name)
                          : db::with_path(url, name);
    }
    state_->database = db::open_database(state_->url, {});
}

const std::string& TestDatabase::url() const noexcept { return state_->url; }

const std::shared_ptr<detail::testing::Simulation>& TestDatabase::simulation() const noexcept {
    return state_->simulation;
}

detail::StatementResult TestDatabase::run_with(
    std::string sql, std::vector<Value> parameters) const {
    return detail::testing::run_on(*state_->database, std::move(sql), std::move(parameters));
}

} // namespace rowq
