// Custom member types (an enum, JSON, a date, money) and typed headers.
#include "support/example_db.hpp"

#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <vector>

using namespace std::chrono_literals;

enum class Priority { standard = 1, express = 2 }; // stored as an integer

struct Address { // stored as JSON, like any type that nlohmann-json converts
    std::string city;
    std::string street;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Address, city, street)

struct Money { // stored by the ColumnCodec below
    std::int64_t cents = 0;
};

template <>
struct rowq::ColumnCodec<Money> {
    static std::string encode(Money money) {
        return std::to_string(money.cents / 100) + '.' +
               std::to_string(100 + money.cents % 100).substr(1);
    }
    static Money decode(const std::string& text) {
        const auto point = text.find('.');
        if (point + 3 != text.size()) throw std::invalid_argument("invalid amount: " + text);
        return {std::stoll(text.substr(0, point)) * 100 + std::stoll(text.substr(point + 1))};
    }
};

struct Shipment {
    std::int64_t id = 0;
    Priority priority = Priority::standard;
    Address to;
    std::vector<std::string> labels; // JSON as well
    Money value;
    std::chrono::sys_days day;
};

constexpr auto shipments = rowq::table<Shipment>("shipments")
                               .id("id", &Shipment::id, rowq::generated)
                               .headers("headers")
                               .column("priority", &Shipment::priority)
                               .column("send_to", &Shipment::to)
                               .column("labels", &Shipment::labels)
                               .column("value", &Shipment::value)
                               .column("day", &Shipment::day);

struct Trace {
    std::string request;
    int hops = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Trace, request, hops)

int main() {
    support::sql("CREATE TABLE shipments (id INTEGER PRIMARY KEY, headers TEXT, priority INTEGER,"
                 " send_to TEXT, labels TEXT, value TEXT, day TEXT)");
    rowq::Broker broker{support::url};

    rowq::Publisher<Shipment>{broker, shipments}.push(
        {.priority = Priority::express,
         .to = {.city = "Bern", .street = "Lindenweg"},
         .labels = {"fragile", "this way up"},
         .value = {12'05},
         .day = std::chrono::sys_days{2026y / 12 / 24}},
        {.headers = Trace{.request = "a7f3", .hops = 1}});
    support::expect(
        support::sql("SELECT priority || ' ' || value || ' ' || labels FROM shipments") ==
            R"(2 12.05 ["fragile","this way up"])",
        "the columns contain plain numbers, text and JSON");

    broker
        .subscribe(
            shipments,
            [](const Shipment& shipment, const rowq::Delivery& delivery) {
                const auto trace = delivery.headers<Trace>();
                std::cout << shipment.to.city << ", " << shipment.value.cents << " cents, request "
                          << trace.request << '\n';
                support::expect(shipment.labels.size() == 2, "the labels were decoded");
            })
        .drain();
    broker.run();
    support::expect(support::sql("SELECT count(*) FROM shipments") == "0", "the job was acked");
}
