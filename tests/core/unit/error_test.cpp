// rowq::Error: one line that says what failed, where, and what the server says.
#include <rowq/error.hpp>

#include <gtest/gtest.h>

#include <atomic>
#include <map>
#include <thread>

namespace rowq::test { namespace {

Error::Details everything() {
    Error::Details details;
    details.table = "jobs";
    details.subscription = "mail";
    details.job_id = Id{std::int64_t{17}};
    details.sqlstate = "40001";
    details.server_text = "could not serialize access";
    return details;
}

TEST(ErrorText, includes_message_context_and_server_text) {
    const Error error(ErrorCode::database, "ack failed", everything());
    EXPECT_STREQ(
        error.what(), "ack failed (table \"jobs\", subscription \"mail\", job 17; the server says: "
                      "could not serialize access [40001])");
    EXPECT_EQ(error.text(), "ack failed");
}

TEST(ErrorText, leaves_out_what_is_not_known) {
    EXPECT_STREQ(Error(ErrorCode::closed, "the broker is closed").what(), "the broker is closed");
    Error::Details details;
    details.table = "jobs";
    EXPECT_STREQ(Error(ErrorCode::schema, "x", details).what(), "x (table \"jobs\")");
    details = {};
    details.subscription = "mail";
    details.job_id = Id{std::string("a-1")};
    EXPECT_STREQ(
        Error(ErrorCode::database, "x", details).what(), "x (subscription \"mail\", job a-1)");
    details = {};
    details.sqlstate = "5";
    EXPECT_STREQ(Error(ErrorCode::database, "x", details).what(), "x (the server says: [5])");
    details = {};
    details.server_text = "no";
    EXPECT_STREQ(Error(ErrorCode::database, "x", details).what(), "x (the server says: no)");
}

TEST(ErrorText, omits_a_subscription_named_like_its_table) {
    Error::Details details;
    details.table = details.subscription = "jobs";
    EXPECT_STREQ(Error(ErrorCode::database, "x", details).what(), "x (table \"jobs\")");
}

TEST(ErrorText, is_one_line_whatever_the_server_and_the_names_hold) {
    Error::Details details;
    details.table = "jo\nbs";
    details.server_text = std::string("a\nb\tc\0d\x1b[31m\x7f", 13);
    const Error error(ErrorCode::database, "x\r\ny", details);
    for (const char c : std::string_view(error.what()))
        EXPECT_GE(static_cast<unsigned char>(c), 0x20);
    EXPECT_STREQ(error.what(), "x  y (table \"jo bs\"; the server says: a b c d [31m )");
    EXPECT_EQ(error.server_text(), details.server_text) << "asked for, it is what the server said";
}

TEST(ErrorText, truncates_server_text_at_a_utf8_boundary) {
    const auto shown = [](const std::string& server_text) {
        Error::Details details;
        details.server_text = server_text;
        const std::string line = Error(ErrorCode::database, "x", details).what();
        const std::string before = "x (the server says: ";
        return line.substr(before.size(), line.size() - before.size() - 1);
    };
    const std::string full(500, 'a');
    EXPECT_EQ(shown(full), full);
    EXPECT_EQ(shown(full + "b"), full + "...");
    EXPECT_EQ(shown(std::string(10'000'000, 'a')), full + "...");
    // 498 bytes, then characters of three and four bytes across the limit.
    const std::string most(498, 'a');
    EXPECT_EQ(
        shown(
            most + "\xe2\x82\xac"
                   "end"),
        most + "...");
    EXPECT_EQ(
        shown(
            most + "\xf0\x9f\x98\x80"
                   "end"),
        most + "...");
    const std::string less(497, 'a');
    EXPECT_EQ(
        shown(
            less + "\xe2\x82\xac"
                   "end"),
        less + "\xe2\x82\xac"
               "...");
    EXPECT_EQ(shown(std::string(600, '\x80')), "...") << "not UTF-8: nothing to keep whole";
}

TEST(ErrorAt, adds_context_without_overwriting) {
    const Error bare(ErrorCode::lease_lost, "refused");
    const Error placed = bare.at("jobs", "mail", Id{std::int64_t{3}});
    EXPECT_STREQ(placed.what(), "refused (table \"jobs\", subscription \"mail\", job 3)");
    EXPECT_EQ(placed.code(), ErrorCode::lease_lost);
    EXPECT_EQ(placed.table(), "jobs");
    EXPECT_EQ(placed.subscription(), "mail");
    EXPECT_EQ(placed.job_id(), Id{std::int64_t{3}});
    const Error again = placed.at("other", "other", Id{std::int64_t{4}});
    EXPECT_STREQ(again.what(), placed.what());
    EXPECT_STREQ(bare.what(), "refused") << "the first stays as it is";
}

TEST(ErrorAt, preserves_server_details_and_flags) {
    Error::Details details = everything();
    details.table.clear();
    details.retryable = true;
    details.connection_lost = true;
    details.outcome_unknown = true;
    const Error error = Error(ErrorCode::database, "x", details).at("jobs", "");
    EXPECT_TRUE(error.retryable());
    EXPECT_TRUE(error.connection_lost());
    EXPECT_TRUE(error.outcome_unknown());
    EXPECT_EQ(error.sqlstate(), "40001");
    EXPECT_EQ(error.server_text(), "could not serialize access");
    EXPECT_EQ(error.subscription(), "mail");
    EXPECT_EQ(error.table(), "jobs");
}

// Only ThreadSanitizer can fail this test. The flag is relaxed, so that nothing but the error's own
// reference count orders the read before the release.
TEST(ErrorCopies, are_read_and_released_in_different_threads_without_a_race) {
    Error kept(ErrorCode::connect, "the first failure");
    std::atomic<bool> was_read = false;
    std::thread reader([&was_read, copy = std::optional(kept)]() mutable {
        EXPECT_EQ(std::string(copy->what()), "the first failure");
        copy.reset();
        was_read.store(true, std::memory_order_relaxed);
    });
    while (!was_read.load(std::memory_order_relaxed)) std::this_thread::yield();
    const Error next(ErrorCode::connect, "the next failure");
    kept = next;
    reader.join();
}

TEST(ErrorCopies, keep_their_message_as_a_plain_runtime_error) {
    const Error error(ErrorCode::database, "x", everything());
    EXPECT_STREQ(std::runtime_error(error).what(), error.what());
}

TEST(ErrorCodes, have_the_names_of_their_enumerators) {
    const std::map<ErrorCode, std::string_view> names{
        {ErrorCode::connect, "connect"},
        {ErrorCode::schema, "schema"},
        {ErrorCode::invalid_config, "invalid_config"},
        {ErrorCode::missing_driver, "missing_driver"},
        {ErrorCode::server_too_old, "server_too_old"},
        {ErrorCode::already_subscribed, "already_subscribed"},
        {ErrorCode::database, "database"},
        {ErrorCode::lease_lost, "lease_lost"},
        {ErrorCode::lock_lost, "lock_lost"},
        {ErrorCode::batch_rolled_back, "batch_rolled_back"},
        {ErrorCode::transaction_escaped, "transaction_escaped"},
        {ErrorCode::listen, "listen"},
        {ErrorCode::publish, "publish"},
        {ErrorCode::header, "header"},
        {ErrorCode::no_route, "no_route"},
        {ErrorCode::closed, "closed"}};
    for (const auto& [code, name] : names) EXPECT_EQ(to_string(code), name);
    EXPECT_EQ(names.size(), static_cast<std::size_t>(ErrorCode::closed) + 1);
}

TEST(Ids, are_formatted_as_plain_text) {
    EXPECT_EQ(rowq::to_string(Id{std::int64_t{9007199254740993}}), "9007199254740993");
    EXPECT_EQ(rowq::to_string(Id{std::int64_t{-1}}), "-1");
    EXPECT_EQ(rowq::to_string(Id{std::string("0c2f\"x")}), "0c2f\"x");
}

}} // namespace rowq::test
