// A temporary, isolated database for one test.
#include "db/database.hpp"
#include "db/url.hpp"
#include "sql/dialect.hpp"

#include <rowq/testing.hpp>

#include <fmt/format.h>
#include <stdlib.h>

#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <random>
#include <span>
#include <system_error>

namespace rowq {

namespace detail::testing {

namespace {

Answer run_on(db::Database& database, std::string sql, std::vector<Value> parameters) {
    const db::Query query(std::move(sql));
    const db::Call call{&query, std::move(parameters)};
    auto results = database.write(std::span(&call, 1));
    auto& result = results.front();
    return {result.columns, result.affected, std::move(result.values)};
}

} // namespace

// A temporary directory. The destructor removes it and its contents.
class Folder {
public:
    Folder() {
        auto name = (std::filesystem::temp_directory_path() / "rowq_test_XXXXXX").string();
        if (mkdtemp(name.data()) == nullptr)
            throw std::system_error(errno, std::generic_category(), "cannot create " + name);
        path_ = name;
    }
    ~Folder() {
        std::error_code ignored;
        std::filesystem::remove_all(path_, ignored);
    }
    Folder(const Folder&) = delete;
    Folder& operator=(const Folder&) = delete;
    [[nodiscard]] const std::string& path() const noexcept { return path_; }

private:
    std::string path_;
};

// A temporary schema. The destructor drops it and its contents.
class Schema {
public:
    explicit Schema(std::string_view url)
        : server_(db::open_database(url, {})),
          name_(fmt::format("rowq_test_{:08x}{:08x}", random_(), random_())) {
        run_on(*server_, dialect().create_schema(name_), {});
    }
    ~Schema() {
        try {
            run_on(*server_, dialect().drop_schema(name_), {});
        } catch (...) {
            return; // the server may already have shut down
        }
    }
    Schema(const Schema&) = delete;
    Schema& operator=(const Schema&) = delete;

    [[nodiscard]] std::string address(std::string_view url) const {
        if (server_->kind() != db::Kind::postgres) return db::with_path(url, name_);
        return db::with_option(url, "options", "-csearch_path%3D" + name_);
    }

private:
    [[nodiscard]] const sql::Dialect& dialect() const { return sql::dialect_for(server_->kind()); }

    std::random_device random_;
    std::unique_ptr<db::Database> server_;
    std::string name_;
};

} // namespace detail::testing

namespace db = detail::db;

struct TestDatabase::State {
    std::unique_ptr<detail::testing::Folder> folder;
    std::unique_ptr<detail::testing::Schema> schema;
    std::string url;
    std::unique_ptr<db::Database> database;
};

TestDatabase::TestDatabase() : TestDatabase("sqlite:") {}

TestDatabase::TestDatabase(std::string_view url) : state_(std::make_unique<State>()) {
    if (db::scheme_of(url) == db::Scheme::sqlite) {
        state_->folder = std::make_unique<detail::testing::Folder>();
        state_->url = "sqlite:" + state_->folder->path() + "/test.db";
    } else {
        state_->schema = std::make_unique<detail::testing::Schema>(url);
        state_->url = state_->schema->address(url);
    }
    state_->database = db::open_database(state_->url, {});
}

TestDatabase::~TestDatabase() = default;
TestDatabase::TestDatabase(TestDatabase&&) noexcept = default;
TestDatabase& TestDatabase::operator=(TestDatabase&&) noexcept = default;

const std::string& TestDatabase::url() const noexcept { return state_->url; }

detail::Answer TestDatabase::run_with(std::string sql, std::vector<Value> parameters) {
    return detail::testing::run_on(*state_->database, std::move(sql), std::move(parameters));
}

} // namespace rowq
