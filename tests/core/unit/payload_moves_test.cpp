// Payloads can be large, so they must be moved, never copied, between database and handler.
#include "core/storage/query/bind.hpp"

#include <rowq/detail/batch_handler.hpp>

#include <gtest/gtest.h>

#include <span>
#include <string_view>

#if ROWQ_WITH_POSTGRES
#include "core/storage/db/postgres/parameters.hpp"
#include "core/storage/db/postgres/result_decoding.hpp"
#endif

namespace rowq::detail { namespace {

const std::string long_text(1'000, 'x'); // too long for the small-string optimization

class FakeState final : public DeliveryState {
public:
    using DeliveryState::DeliveryState;
    void settle(Outcome) override {}
    void settle_async(Outcome, SettledCallback) override {}
    void fail(const std::exception&) override {}
    void release_unsettled() noexcept override {}
    [[nodiscard]] std::stop_token stop_token() const override { return {}; }
    [[nodiscard]] bool lost() const noexcept override { return false; }
};

struct Row {
    std::int64_t id = 0;
    std::string text;
    std::optional<Bytes> bytes;
};

constexpr auto jobs = rowq::table("jobs").id("id").payload("payload");
constexpr auto rows = rowq::table<Row>("rows")
                          .id("id", &Row::id)
                          .column("text", &Row::text)
                          .column("bytes", &Row::bytes);

class PayloadMoves : public testing::Test {
protected:
    // Calls the handler with a delivery of the payload.
    template <class F>
    void handle(Value payload, F handler) {
        Content content;
        content.payload = std::move(payload);
        auto delivery = Access::make<Delivery>(std::make_unique<FakeState>(std::move(content)));
        static_cast<void>(make_handler(jobs, std::move(handler), nullptr).call(delivery));
    }
};

TEST_F(PayloadMoves, text_into_the_handler) {
    std::string text = long_text;
    const char* const place = text.data();
    handle(std::move(text), [&](const std::string& taken) { EXPECT_EQ(taken.data(), place); });
    text = long_text;
    const char* const second = text.data();
    handle(std::move(text), [&](std::string taken) { EXPECT_EQ(taken.data(), second); }); // NOLINT
}

TEST_F(PayloadMoves, bytes_into_the_handler) {
    Bytes bytes(1'000);
    const std::byte* const place = bytes.data();
    handle(std::move(bytes), [&](const Bytes& taken) { EXPECT_EQ(taken.data(), place); });
}

TEST_F(PayloadMoves, a_view_points_to_the_original_buffer) {
    std::string text = long_text;
    const char* const place = text.data();
    handle(std::move(text), [&](std::string_view seen) {
        EXPECT_EQ(seen.data(), place);
        EXPECT_EQ(seen, long_text);
    });
    Bytes bytes(1'000);
    const std::byte* const first = bytes.data();
    handle(std::move(bytes), [&](std::span<const std::byte> seen) {
        EXPECT_EQ(seen.data(), first);
        EXPECT_EQ(seen.size(), 1'000U);
    });
}

TEST_F(PayloadMoves, a_view_lives_as_long_as_the_delivery) {
    std::optional<Delivery> kept;
    std::string_view view;
    handle(long_text, [&](std::string_view seen, Delivery&& delivery) {
        view = seen;
        kept = std::move(delivery);
    });
    EXPECT_EQ(view, long_text);
}

TEST_F(PayloadMoves, columns_into_the_members_of_a_row) {
    Content content;
    content.row = {std::int64_t{7}, long_text, Bytes(1'000)};
    const char* const text = std::get<std::string>(content.row[1]).data();
    const std::byte* const bytes = std::get<Bytes>(content.row[2]).data();
    auto delivery = Access::make<Delivery>(std::make_unique<FakeState>(std::move(content)));
    const auto handler = make_handler(
        rows,
        [&](const Row& row) {
            EXPECT_EQ(row.text.data(), text);
            EXPECT_EQ(row.bytes.value().data(), bytes);
        },
        nullptr);
    static_cast<void>(handler.call(delivery));
}

TEST_F(PayloadMoves, a_new_row_into_its_call) {
    std::vector<Value> values{long_text};
    const char* const place = std::get<std::string>(values.front()).data();
    const query::NewRow row{.values = values};
    query::Inputs inputs;
    inputs.row = &row;
    const sql::Statement insert("", {sql::Parameter::payload}, {});
    const auto call = query::bind(insert, inputs);
    EXPECT_EQ(std::get<std::string>(call.parameters[0]).data(), place);
}

#if ROWQ_WITH_POSTGRES
TEST_F(PayloadMoves, a_call_into_the_parameters_of_libpq) {
    const db::Parameters values{long_text, long_text, Bytes(1'000)};
    db::PgParameters parameters;
    parameters.add({Null{}}, {db::pg::text});
    parameters.add(values, {db::pg::text, db::pg::jsonb, db::pg::bytea});
    const auto laid_out = parameters.from(1);
    EXPECT_EQ(laid_out.values[0], std::get<std::string>(values[0]).data());
    EXPECT_EQ(laid_out.values[1], std::get<std::string>(values[1]).data());
    EXPECT_EQ(
        static_cast<const void*>(laid_out.values[2]),
        static_cast<const void*>(std::get<Bytes>(values[2]).data()));
}
#endif

}} // namespace rowq::detail
