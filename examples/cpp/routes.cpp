// Routes map names to tables and queues at run time.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <string>

constexpr auto mails =
    rowq::table("mails").id("id", rowq::generated).queue("queue").payload("payload");
constexpr auto events =
    rowq::table("events").id("id", rowq::generated).queue("name").payload("payload");

struct Refund {
    long long id = 0;
    int cents = 0;
};
constexpr auto refunds = rowq::table<Refund>("refunds")
                             .id("id", &Refund::id, rowq::generated)
                             .column("cents", &Refund::cents);

int main() {
    support::sql("CREATE TABLE mails (id INTEGER PRIMARY KEY, queue TEXT, payload TEXT);"
                 "CREATE TABLE events (id INTEGER PRIMARY KEY, name TEXT, payload TEXT);"
                 "CREATE TABLE refunds (id INTEGER PRIMARY KEY, cents INTEGER)");

    // begin: routes
    rowq::Routes routes;
    routes.add("welcome", mails).add_prefix("order.", events).add("refund", refunds);
    // end: routes

    rowq::Broker broker{support::url};
    const auto publish = [&](std::string_view name, const std::string& text) {
        rowq::Publisher<std::string>{broker, routes.find(name)}.push(text);
    };
    publish("welcome", "ada");
    publish("order.paid", "order 17");
    try {
        publish("invoice", "order 17");
    } catch (const rowq::Error& error) {
        std::cout << error.what() << '\n';
    }

    // begin: routes
    rowq::Publisher<Refund>{broker, routes.find("refund")}.push({.cents = 250});
    // end: routes
    int refunded = 0;
    broker.subscribe(routes.find("refund"), [&](const Refund& row) { refunded = row.cents; })
        .drain();

    std::string paid;
    broker.subscribe(routes.find("order.paid"), [&](const std::string& order) { paid = order; })
        .drain();
    broker.run();
    support::expect(refunded == 250, "a route can lead to a row-mode table");
    support::expect(paid == "order 17", "the routed job reached its subscription");
    support::expect(support::sql("SELECT queue FROM mails") == "welcome", "the mail is queued");
}
