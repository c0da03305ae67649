// Tests the classification of errors that a test server cannot be made to produce on demand.
#if ROWQ_WITH_MYSQL

#include "core/storage/db/mysql/error.hpp"

#include <errmsg.h>
#include <gtest/gtest.h>

namespace rowq::test { namespace {

TEST(MysqlErrors, a_tls_handshake_is_retryable_only_if_it_was_interrupted) {
    const auto is_retryable = [](const std::string& text) {
        return detail::db::connect_error("db", {CR_SSL_CONNECTION_ERROR, "HY000", text}, text)
            .retryable();
    };
    EXPECT_TRUE(is_retryable("TLS/SSL error: unexpected eof while reading"));
    EXPECT_TRUE(is_retryable("TLS/SSL error: Connection reset by peer (104)"));
    EXPECT_FALSE(is_retryable("TLS/SSL error: self-signed certificate in certificate chain"));
}

}} // namespace rowq::test

#endif
