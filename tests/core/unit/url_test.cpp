// Tests connection URLs: driver selection, validation and password redaction.
#include "core/storage/db/database.hpp"
#include "core/storage/db/url.hpp"

#include <rowq/error.hpp>

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

namespace rowq::test { namespace {

using namespace detail::db;

std::optional<Error> error_of_opening(std::string_view url) {
    try {
        static_cast<void>(open_database(url, {}));
        return std::nullopt;
    } catch (const Error& error) {
        return error;
    }
}

TEST(Url, scheme_decides_the_driver) {
    EXPECT_EQ(scheme_of("postgresql://h/d"), Scheme::postgres);
    EXPECT_EQ(scheme_of("postgres://h/d"), Scheme::postgres);
    EXPECT_EQ(scheme_of("mysql://h/d"), Scheme::mysql);
    EXPECT_EQ(scheme_of("mariadb://h/d"), Scheme::mysql);
    EXPECT_EQ(scheme_of("sqlite:app.db"), Scheme::sqlite);
    EXPECT_EQ(scheme_of("sqlite::memory:"), Scheme::sqlite);
    for (const auto* unknown :
         {"", "app.db", "postgres:/h", "http://h", "host=h dbname=d", "Sqlite:x"})
        EXPECT_EQ(scheme_of(unknown), Scheme::other) << unknown;
}

TEST(Url, is_shown_without_its_passwords) {
    const std::vector<std::pair<std::string, std::string>> cases{
        {"postgresql://h/d", "postgresql://h/d"},
        {"postgresql://", "postgresql://"},
        {"postgresql:///d?host=/run/x&port=5", "postgresql:///d?host=/run/x&port=5"},
        {"postgresql://u@h:1,[::1]:2/d", "postgresql://u@h:1,[::1]:2/d"},
        {"postgresql://u:secret@h/d", "postgresql://u:***@h/d"},
        {"postgresql://u:@h/d", "postgresql://u:***@h/d"},
        {"postgresql://u:s%40cret@h1,h2:3/d?user=b", "postgresql://u:***@h1,h2:3/d?user=b"},
        {"postgresql://h/d?password=secret&user=b", "postgresql://h/d?password=***&user=b"},
        {"postgresql://h/d?p%61ssword=secret", "postgresql://h/d?p%61ssword=***"},
        {"postgresql://h/d?pasword=secret", "postgresql://h/d?pasword=***"},
        {"postgresql://h/d?sslpassword=secret", "postgresql://h/d?sslpassword=***"},
        {"postgresql://h/d?user=x@y", "postgresql://h/d?user=x@y"},
        {"postgresql://u:a@b?secret@h/d", "postgresql://u:***"},
        {"postgresql://u:secret@h/d?user=x@y", "postgresql://u:***@h/d?user=x@y"},
        {"mysql://u:secret@h/d", "mysql://u:***@h/d"},
        {"sqlite:a:b@c.db", "sqlite:a:b@c.db"},
        {"secret", "***"},
    };
    for (const auto& [url, shown] : cases) EXPECT_EQ(redact(url), shown) << url;
}

TEST(Url, may_list_several_hosts) {
    std::string found;
    for (const auto& [name, port] : hosts_of("mysql://u:a,b@one:1,[::1]:2,three,[::2]/d?x=y,z"))
        found += name + " " + port + ";";
    EXPECT_EQ(found, "one 1;::1 2;three ;::2 ;");
    EXPECT_EQ(hosts_of("mysql://u@/d").size(), 1U);
#if ROWQ_WITH_MYSQL
    EXPECT_FALSE(error_of_opening("mysql://u@one:1,two/d"));
    for (const auto* url :
         {"mysql://u@one,/d", "mysql://u@one,two:0/d", "mysql://u@one,two/d?socket=/s"})
        EXPECT_TRUE(error_of_opening(url)) << url;
#endif
}

TEST(Url, path_and_options_can_be_changed) {
    EXPECT_EQ(with_path("mysql://u:p@h:1/a?socket=/x/y", "b"), "mysql://u:p@h:1/b?socket=/x/y");
    EXPECT_EQ(with_path("mysql://h", "b"), "mysql://h/b");
    EXPECT_EQ(with_option("postgresql://h/d", "options", "-cx"), "postgresql://h/d?options=-cx");
    EXPECT_EQ(
        with_option("postgresql:///d?options=-ca&port=1", "options", "-cx"),
        "postgresql:///d?options=-ca%20-cx&port=1");
}

TEST(Url, with_reserved_characters_in_the_password_is_refused_and_hidden) {
    for (const std::string url :
         {"postgresql://u:sec@ret@h/d", "postgresql://u:sec/ret@h/d", "postgresql://u:sec?ret@h/d",
          "postgresql://u:1/sec@ret@h/d", "postgresql://u:sec/ret?x=y@h",
          "postgresql://u:4711?sec=ret@h/d", "postgresql://u:sec:ret",
          "postgresql://u:a@sec?ret@h/d", "postgresql://u:a@sec/x?ret@h/d",
          "postgresql://u:a@sec?r=ret@h/d"}) {
        EXPECT_NE(ambiguity_in(url), "") << url;
        EXPECT_EQ(redact(url).find("sec"), std::string::npos) << redact(url);
        EXPECT_EQ(redact(url).find("ret"), std::string::npos) << redact(url);
    }
    for (const auto* url :
         {"postgresql://u:p@h:1/d", "postgresql://u:p@h/d?a=x@y", "postgresql://[::1]:5/d",
          "postgresql://h1:1,h2/d?a=x@y"})
        EXPECT_EQ(ambiguity_in(url), "") << url;
}

TEST(Url, encoded_and_decoded_passwords_are_scrubbed_from_text) {
    const auto found = passwords_in("postgresql://u:a%2Fb@h/d?password=abc");
    EXPECT_EQ(scrub("x a%2Fb y a/b z abc", found), "x *** y *** z ***");
    EXPECT_TRUE(passwords_in("postgresql://u@h/d?a=b").empty());
}

TEST(OpenDatabase, does_not_echo_a_password_behind_a_misplaced_question_mark) {
    for (const std::string scheme : {"mysql", "postgresql"}) {
        const auto error = error_of_opening(scheme + "://?u:hunter2@h:1/d?socket=/s");
        ASSERT_TRUE(error) << scheme;
        EXPECT_EQ(std::string(error->what()).find("hunter2"), std::string::npos) << error->what();
    }
}

TEST(OpenDatabase, rejects_invalid_urls_without_echoing_them) {
    for (const std::string url :
         {"", "hunter2", "host=h password=hunter2", "postgres:/u:hunter2@h/d",
          "http://u:hunter2@h"}) {
        const auto error = error_of_opening(url);
        ASSERT_TRUE(error) << url;
        EXPECT_EQ(error->code(), ErrorCode::connect);
        const std::string text = error->what();
        EXPECT_NE(text.find("postgresql://"), std::string::npos) << text;
        EXPECT_NE(text.find("sqlite:"), std::string::npos) << text;
        EXPECT_EQ(text.find("hunter2"), std::string::npos) << text;
    }
}

TEST(OpenDatabase, reports_a_missing_driver) {
#if !ROWQ_WITH_MYSQL
    for (const std::string url : {"mysql://u:hunter2@h/d", "mariadb://u:hunter2@h/d"}) {
        const auto error = error_of_opening(url);
        ASSERT_TRUE(error) << url;
        EXPECT_EQ(error->code(), ErrorCode::missing_driver);
        const std::string text = error->what();
        EXPECT_NE(text.find("MySQL"), std::string::npos) << text;
        EXPECT_EQ(text.find("hunter2"), std::string::npos) << text;
    }
#endif
#if !ROWQ_WITH_POSTGRES
    const auto error = error_of_opening("postgresql://u:hunter2@h/d");
    ASSERT_TRUE(error);
    EXPECT_EQ(error->code(), ErrorCode::missing_driver);
    EXPECT_NE(std::string(error->what()).find("libpq-dev"), std::string::npos) << error->what();
#endif
}

#if ROWQ_WITH_POSTGRES

TEST(OpenDatabase, connects_lazily_and_redacts_the_password) {
    const auto database = open_database("postgresql://u:hunter2@nowhere.invalid/d", {});
    EXPECT_EQ(database->kind(), detail::db::Kind::postgres);
    EXPECT_EQ(database->name(), "postgresql://u:***@nowhere.invalid/d");
    EXPECT_NE(database->pool(), nullptr);
    EXPECT_EQ(database->file_locks(), nullptr);
}

TEST(OpenDatabase, refuses_options_that_libpq_does_not_know) {
    const auto plain = error_of_opening("postgresql://h/d?nonsense=1");
    ASSERT_TRUE(plain);
    EXPECT_EQ(plain->code(), ErrorCode::connect);
    EXPECT_NE(std::string(plain->what()).find("nonsense"), std::string::npos) << plain->what();

    for (const std::string url :
         {"postgresql://u:hunter2@h/d?nonsense=1", "postgresql://u:x@h?hunter2",
          "postgresql://h/d?password=hunter2&nonsense=1", "postgresql://u:hunter2%@h/d",
          "postgresql://u:hunter2@[::1/d", "postgresql://u:hunter2@h@h/d",
          "postgresql://u:hun?ter2@h/d"}) {
        const auto error = error_of_opening(url);
        ASSERT_TRUE(error) << url;
        EXPECT_EQ(error->code(), ErrorCode::connect);
        for (const auto* part : {"hunter2", "hun?", "ter2"})
            EXPECT_EQ(std::string(error->what()).find(part), std::string::npos) << error->what();
    }
}

#endif

}} // namespace rowq::test
