// Columns and payloads convert to handler types without truncation, or fail with an error.
#include <rowq/detail/batch_handler.hpp>
#include <rowq/json.hpp>
#include <rowq/table.hpp>

#include <gtest/gtest.h>

#include <cstdint>
#include <limits>
#include <memory>
#include <string>
#include <string_view>

namespace rowq::test {

enum class Letter : char { a = 'a' };

struct Color {
    std::string name;
};

struct Entity {
    std::int64_t id = 0;
};
struct Order : Entity {
    std::string article;
};

} // namespace rowq::test

template <>
struct rowq::ColumnCodec<rowq::test::Color> {
    static std::string_view encode(const test::Color& color) { return color.name; }
    static test::Color decode(std::string_view name) { return {std::string(name)}; }
};

namespace rowq::test { namespace {

template <class T>
T read(Value value) {
    return detail::read_column<T>(value);
}

TEST(Members, hold_numbers_beyond_the_largest_signed_one) {
    EXPECT_EQ(read<std::uint64_t>(std::string("18446744073709551615")), UINT64_MAX);
    EXPECT_EQ(read<std::uint64_t>(std::int64_t{7}), 7U);
    for (const Value& value :
         {Value{std::int64_t{-1}}, Value{std::string("18446744073709551616")},
          Value{std::string("7x")}, Value{std::string()}, Value{Null{}}})
        EXPECT_THROW(read<std::uint64_t>(value), detail::Undecodable);
    EXPECT_THROW(read<std::int64_t>(std::string("18446744073709551615")), detail::Undecodable);
}

TEST(Members, of_character_types_are_numbers) {
    EXPECT_EQ(read<Letter>(std::int64_t{97}), Letter::a);
    EXPECT_EQ(detail::write_column(Letter::a), Value{std::int64_t{97}});
    EXPECT_THROW(read<char>(std::int64_t{1'000}), detail::Undecodable);
}

TEST(Members, reject_float_overflow) {
    EXPECT_EQ(read<float>(0.5), 0.5F);
    EXPECT_EQ(read<float>(std::numeric_limits<double>::infinity()), INFINITY);
    EXPECT_THROW(read<float>(1e300), detail::Undecodable);
}

TEST(Members, support_codecs_that_return_views) {
    const Color color{"a red that is too long to stand within a string"};
    const Value stored = detail::write_column(color);
    EXPECT_EQ(stored, Value{color.name});
    EXPECT_EQ(read<Color>(stored).name, color.name);
}

TEST(Members, may_be_inherited) {
    constexpr auto orders =
        table<Order>("orders").id("id", &Order::id).column("article", &Order::article);
    EXPECT_EQ(
        std::tuple_size_v<std::remove_cvref_t<decltype(detail::Access::members(orders))>>, 2U);
}

TEST(Parameters, may_be_ids) {
    EXPECT_EQ(detail::parameter(Id{std::int64_t{7}}), Value{std::int64_t{7}});
    EXPECT_EQ(detail::parameter(Id{std::string("seven")}), Value{std::string("seven")});
}

TEST(Payloads, must_fit_the_handlers_integer_type) {
    EXPECT_EQ(DefaultCodec<int>{}.decode("-7"), -7);
    EXPECT_EQ(DefaultCodec<int>{}.decode("5.0"), 5);
    EXPECT_EQ(DefaultCodec<std::uint64_t>{}.decode("18446744073709551615"), UINT64_MAX);
    for (const char* text : {"3000000000", "-3000000000", "1.9", "true", "\"7\"", "null"})
        EXPECT_ANY_THROW(static_cast<void>(DefaultCodec<int>{}.decode(text))) << text;
    EXPECT_ANY_THROW(static_cast<void>(DefaultCodec<unsigned>{}.decode("-1")));
    EXPECT_TRUE(DefaultCodec<bool>{}.decode("true"));
}

TEST(Handlers, may_be_move_only) {
    constexpr auto jobs = table("jobs").id("id").payload("payload");
    auto one = [kept = std::make_unique<int>(1)](const std::string&) {};
    auto many = [kept = std::make_unique<int>(1)](std::span<const std::string>) {};
    EXPECT_TRUE(detail::make_handler(jobs, std::move(one), nullptr).call);
    EXPECT_TRUE(detail::make_handler(jobs, std::move(many), nullptr).call_batch);
}

TEST(JsonCodec, rejects_nesting_that_could_overflow_the_stack) {
    const auto decode = [](const std::string& text) {
        return DefaultCodec<nlohmann::json>().decode(text);
    };
    const auto nested = [](std::size_t depth) {
        return std::string(depth, '[') + std::string(depth, ']');
    };
    EXPECT_NO_THROW(decode(nested(512)));
    EXPECT_NO_THROW(decode(R"("\")" + nested(600) + '"'));
    EXPECT_THROW(decode(R"(["\\",)" + nested(512) + "]"), std::range_error);
    EXPECT_THROW(decode(nested(300'000)), std::range_error);
}

}} // namespace rowq::test
