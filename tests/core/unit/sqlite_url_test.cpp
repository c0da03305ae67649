// Tests parsing of SQLite connection URLs.
#include "core/storage/db/sqlite/url.hpp"
#include "support/sqlite_files.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <string>

namespace rowq::test { namespace {

using namespace std::chrono_literals;
using detail::db::parse_sqlite_url;
using detail::db::SqliteMode;

std::string in_folder(const std::string& name) {
    return (std::filesystem::current_path() / name).string();
}

TEST(SqliteUrl, names_a_file_in_four_ways) {
    EXPECT_EQ(parse_sqlite_url("sqlite:app.db").path, in_folder("app.db"));
    EXPECT_EQ(parse_sqlite_url("sqlite:/var/app.db").path, "/var/app.db");
    EXPECT_EQ(parse_sqlite_url("sqlite://sub/app.db").path, in_folder("sub/app.db"));
    EXPECT_EQ(parse_sqlite_url("sqlite:///var/app.db").path, "/var/app.db");
}

TEST(SqliteUrl, names_memory) {
    EXPECT_TRUE(parse_sqlite_url("sqlite::memory:").in_memory());
    EXPECT_TRUE(parse_sqlite_url("sqlite::memory:?synchronous=off").in_memory());
    EXPECT_FALSE(parse_sqlite_url("sqlite:./:memory:").in_memory());
}

TEST(SqliteUrl, decodes_percents_in_the_path_alone) {
    EXPECT_EQ(parse_sqlite_url("sqlite:/a%20b%3Fc%25.db").path, "/a b?c%.db");
    EXPECT_EQ(parse_sqlite_url("sqlite:/a%2fb").path, "/a/b");
    EXPECT_EQ(parse_sqlite_url("sqlite:/a#b+c").path, "/a#b+c");
}

TEST(SqliteUrl, takes_options) {
    const auto address = parse_sqlite_url("sqlite:/a?synchronous=normal&busy_timeout=1500&mode=ro");
    EXPECT_EQ(address.path, "/a");
    EXPECT_EQ(address.synchronous, 1);
    EXPECT_EQ(address.busy_timeout, 1500ms);
    EXPECT_EQ(address.mode, SqliteMode::read_only);
    const auto plain = parse_sqlite_url("sqlite:/a?");
    EXPECT_EQ(plain.synchronous, std::nullopt);
    EXPECT_EQ(plain.busy_timeout, std::nullopt);
    EXPECT_EQ(plain.mode, SqliteMode::create);
    EXPECT_EQ(parse_sqlite_url("sqlite:/a?synchronous=off").synchronous, 0);
    EXPECT_EQ(parse_sqlite_url("sqlite:/a?synchronous=full").synchronous, 2);
    EXPECT_EQ(parse_sqlite_url("sqlite:/a?synchronous=extra").synchronous, 3);
    EXPECT_EQ(parse_sqlite_url("sqlite:/a?mode=rw").mode, SqliteMode::read_write);
    EXPECT_EQ(parse_sqlite_url("sqlite:/a?mode=rwc").mode, SqliteMode::create);
}

struct Refused {
    const char* url;
    const char* because;
};

class InvalidSqliteUrl : public testing::TestWithParam<Refused> {};

TEST_P(InvalidSqliteUrl, invalid_urls) {
    const auto error = error_of([&] { (void)parse_sqlite_url(GetParam().url); });
    ASSERT_TRUE(error) << GetParam().url;
    EXPECT_EQ(error->code(), ErrorCode::connect);
    EXPECT_NE(error->text().find(GetParam().because), std::string::npos) << error->text();
    EXPECT_NE(error->text().find(GetParam().url), std::string::npos) << error->text();
}

INSTANTIATE_TEST_SUITE_P(
    All, InvalidSqliteUrl,
    testing::Values(
        Refused{"postgres:a", "does not start with sqlite:"}, Refused{"sqlite:", "names no file"},
        Refused{"sqlite://", "names no file"}, Refused{"sqlite:?mode=ro", "names no file"},
        Refused{"sqlite:a%", "two hexadecimal digits"},
        Refused{"sqlite:a%4", "two hexadecimal digits"},
        Refused{"sqlite:a%g1", "two hexadecimal digits"}, Refused{"sqlite:a%00b", "zero byte"},
        Refused{
            "sqlite:a?cache=shared",
            "\"cache\"; valid options are synchronous, busy_timeout, mode"},
        Refused{"sqlite:a?=1", "unknown option \"\""},
        Refused{"sqlite:a?synchronous", "valid values are off, normal, full, extra"},
        Refused{"sqlite:a?synchronous=2", "valid values are off, normal, full, extra"},
        Refused{"sqlite:a?busy_timeout=-1", "takes milliseconds"},
        Refused{"sqlite:a?busy_timeout=5s", "takes milliseconds"},
        Refused{"sqlite:a?busy_timeout=99999999999", "takes milliseconds"},
        Refused{"sqlite:a?busy_timeout=", "takes milliseconds"},
        Refused{"sqlite:a?mode=memory", "valid values are ro"},
        Refused{"sqlite:a?mode=ro&mode=rw", "sets mode twice"},
        Refused{"sqlite::memory:?mode=ro", "in-memory"}));

}} // namespace rowq::test
