#include "core/storage/db/known_passwords.hpp"

#include <rowq/internal/database.hpp>

#include <gtest/gtest.h>

namespace rowq::test { namespace {

using detail::db::remember_password;

TEST(KnownPasswords, a_long_one_is_masked_in_any_spelling_but_only_as_a_whole) {
    remember_password("c0rrect h/rse%");
    for (const char* spelling :
         {"c0rrect h/rse%", "c0rrect%20h%2Frse%25", "c0rrect+h%2frse%25", "c0rr\nect h/rse%"})
        EXPECT_EQ(mask_passwords(std::string("a") + spelling + "b"), "a***b") << spelling;
    EXPECT_EQ(mask_passwords("c0rrect h/rse"), "c0rrect h/rse");
}

TEST(KnownPasswords, a_short_one_is_masked_only_where_it_is_a_password) {
    remember_password("postgres");
    EXPECT_EQ(
        mask_passwords("psql postgres://postgres:postgres@db/postgres?password=postgres&a=b"),
        "psql postgres://postgres:***@db/postgres?password=***&a=b");
    EXPECT_EQ(
        mask_passwords("PGPASSWORD='postgres' password=postgres"), "PGPASSWORD='***' password=***");
    EXPECT_EQ(mask_passwords("PG\033[31mPASSWORD\033[m\033[K=postgres"), "PGPASSWORD=***");
    EXPECT_EQ(mask_passwords("postgres: password=postgres2"), "postgres: password=postgres2");
}

TEST(KnownPasswords, one_that_is_still_in_use_outlasts_many_tokens) {
    for (int i = 0; i < 1'000; ++i) {
        remember_password("short-lived-token-" + std::to_string(i));
        if (i % 10 == 0) remember_password("a-lasting-password");
    }
    EXPECT_EQ(mask_passwords("short-lived-token-999 a-lasting-password"), "*** ***");
}

}} // namespace rowq::test
