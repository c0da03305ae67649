// The JSON codec refuses a payload whose value would reach the handler changed.
#include <rowq/json.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

namespace rowq::test { namespace {

struct PricedLine {
    int cents = 0;
    std::uint8_t count = 1;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(PricedLine, cents, count)

struct PricedOrder {
    std::int64_t user_id = 0;
    std::uint64_t serial = 0;
    float weight = 0;
    std::vector<PricedLine> lines;
    std::set<int> shelves;
    std::map<std::string, int> stock;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(
    PricedOrder, user_id, serial, weight, lines, shelves, stock)

// Accepts a former spelling, and clamps its value.
struct Volume {
    int max_level = 0;
};
void to_json(nlohmann::json& json, const Volume& volume) {
    json = {{"max_level", volume.max_level}};
}
void from_json(const nlohmann::json& json, Volume& volume) {
    volume.max_level = std::min(json.value("max_level", json.value("maxLevel", 0)), 10);
}

template <class T>
std::string decode_error_of(const std::string& payload) try {
    static_cast<void>(DefaultCodec<T>{}.decode(payload));
    return "";
} catch (const std::range_error& error) {
    return error.what();
}

TEST(JsonLosses, a_number_that_does_not_fit_its_member_is_refused) {
    for (const std::string number :
         {"5000000000", "-5000000000", "2147483648", "4294967296", "12.99", "-0.5"})
        EXPECT_EQ(
            decode_error_of<PricedLine>(R"({"cents":)" + number + "}"),
            R"("cents" is not an integer that fits the handler's type)")
            << number;
    const std::map<std::string, std::string> places{
        {R"({"lines":[{"cents":12},{"cents":12.5}]})", "lines/1/cents"},
        {R"({"lines":[{"count":256}]})", "lines/0/count"},
        {R"({"lines":[{"count":-1}]})", "lines/0/count"},
        {R"({"serial":-1})", "serial"},
        {R"({"user_id":18446744073709551615})", "user_id"},
        {R"({"stock":{"a/b":1.5}})", "stock/a~1b"},
        {R"({"shelves":[1,4294967298]})", "shelves/1"}};
    for (const auto& [payload, place] : places)
        EXPECT_TRUE(decode_error_of<PricedOrder>(payload).starts_with('"' + place + '"'))
            << payload;
    EXPECT_NE(decode_error_of<std::vector<int>>("[4294967297,1]"), "");
}

// The conversion itself is undefined for such numbers, so these are the results of real processors.
TEST(JsonLosses, a_floating_point_number_that_overflows_is_found) {
    const auto is_found = [](double given, auto kept) {
        return detail::json_losses::find_loss(given, kept).has_value();
    };
    EXPECT_TRUE(is_found(5e9, INT32_MIN));
    EXPECT_TRUE(is_found(5e9, INT32_MAX));
    EXPECT_TRUE(is_found(1e30, INT64_MIN));
    EXPECT_TRUE(is_found(1e30, std::uint64_t{0}));
    EXPECT_FALSE(is_found(5e9, std::int64_t{5'000'000'000}));
}

TEST(JsonLosses, a_member_that_differs_only_in_case_or_underscores_is_refused) {
    EXPECT_EQ(
        decode_error_of<PricedLine>(R"({"Cents":500})"),
        R"(the member "Cents" is unknown to the handler's type: spell it "cents")");
    EXPECT_NE(decode_error_of<PricedOrder>(R"({"userId":7})"), "");
    EXPECT_NE(decode_error_of<PricedOrder>(R"({"lines":[{"_count":2}]})"), "");
}

TEST(JsonLosses, other_differences_are_left_alone) {
    for (const std::string payload :
         {"{}", R"({"unknown":1.5})", R"({"user_id":7,"userId":8})", R"({"user_id":5.0})",
          R"({"weight":0.1})", R"({"shelves":[257,1,1]})", R"({"stock":{"A":1,"a":2}})",
          R"({"serial":18446744073709551615,"user_id":-9223372036854775808})"})
        EXPECT_EQ(decode_error_of<PricedOrder>(payload), "") << payload;
    EXPECT_EQ(DefaultCodec<Volume>{}.decode(R"({"maxLevel":7})").max_level, 7);
    EXPECT_EQ(DefaultCodec<Volume>{}.decode(R"({"max_level":11})").max_level, 10);
}

}} // namespace rowq::test
