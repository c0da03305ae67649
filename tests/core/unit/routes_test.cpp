// Tests how routes map names to tables and queues.
#include <rowq/error.hpp>
#include <rowq/routes.hpp>

#include <gtest/gtest.h>

#include <string>

namespace rowq::test { namespace {

constexpr auto grouped =
    rowq::table("grouped").id("id", generated).queue("queue").payload("payload");
constexpr auto other = rowq::table("other").id("id", generated).queue("queue").payload("payload");
constexpr auto single = rowq::table("single").id("id", generated).payload("payload");

std::string found(const Routes& routes, std::string_view name) {
    try {
        const auto route = routes.find(name);
        return std::string(route.table.name()) + "/" + route.queue;
    } catch (const Error& error) {
        return std::string(to_string(error.code())) + ": " + std::string(error.text());
    }
}

TEST(Routes, lead_from_names_and_prefixes_to_queues) {
    const auto routes = Routes()
                            .add("mail", grouped)
                            .add("mail.urgent", grouped, "urgent")
                            .add("nightly", single)
                            .add_prefix("order", other)
                            .add_prefix("order.paid", grouped)
                            .add_prefix("order.z", single);
    EXPECT_EQ(found(routes, "mail"), "grouped/mail");
    EXPECT_EQ(found(routes, "mail.urgent"), "grouped/urgent");
    EXPECT_EQ(found(routes, "nightly"), "single/");
    EXPECT_EQ(found(routes, "order"), "other/order");
    EXPECT_EQ(found(routes, "order.new"), "other/order.new");
    EXPECT_EQ(found(routes, "order.paid.twice"), "grouped/order.paid.twice");
    EXPECT_EQ(found(routes, "order.zip"), "single/");
    EXPECT_EQ(found(routes, "order.paix"), "other/order.paix");
    EXPECT_EQ(
        found(routes, "mail.slow"),
        "no_route: no route matches \"mail.slow\": add this name, or a prefix of it, with the table "
        "it belongs to");
}

TEST(Routes, empty_prefix_matches_every_name) {
    EXPECT_EQ(found(Routes().add_prefix("", grouped), "anything"), "grouped/anything");
}

TEST(Routes, reject_duplicates) {
    Routes routes;
    routes.add("mail", grouped).add_prefix("mail", grouped);
    EXPECT_THROW(routes.add("mail", other), Error);
    EXPECT_THROW(routes.add_prefix("mail", other), Error);
    EXPECT_EQ(found(routes, "mail"), "grouped/mail");
}

}} // namespace rowq::test
