// Valid handler and publisher signatures. This file must compile.
#include <rowq/rowq.hpp>

#include <functional>
#include <span>
#include <string>
#include <string_view>

using namespace std::chrono_literals;

struct Transfer {
    long long id = 0;
    long long cents = 0;
};

struct Functor {
    void operator()(const std::string&) noexcept {}
};

void function(std::string) {}

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");
constexpr auto transfers = rowq::table<Transfer>("transfers")
                               .id("id", &Transfer::id, rowq::generated)
                               .column("cents", &Transfer::cents);

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, "group", [](const std::string&) {});
    broker.subscribe(
        jobs, [](std::string, const rowq::Delivery&) { return rowq::retry_after(1s); });
    broker.subscribe(jobs, [](const std::string&, rowq::Delivery&&) mutable {});
    broker.subscribe(transfers, [](const Transfer&) noexcept { return rowq::ack(); });
    broker.subscribe(jobs, Functor{});
    broker.subscribe(jobs, function);
    broker.subscribe(jobs, [](std::string_view) {});
    broker.subscribe(jobs, [](std::string_view, rowq::Delivery&&) {});
    broker.subscribe(jobs, [](std::span<const std::byte>, const rowq::Delivery&) {});
    broker.subscribe(jobs, std::function<rowq::Outcome(const std::string&)>{});
    broker.subscribe(jobs, [](const std::string&, rowq::Tx&) {});
    broker.subscribe(jobs, [](std::string_view, const rowq::Delivery&, rowq::Tx&) {});
    broker.subscribe(jobs, [](std::span<const std::string>) {});
    broker.subscribe(jobs, "group", [](std::span<const std::string_view>) { return rowq::ack(); });
    broker.subscribe(
        transfers, [](std::span<const Transfer> rows, std::span<const rowq::Delivery>) {
            return std::vector<rowq::Outcome>(rows.size(), rowq::drop());
        });
}

void publish(
    rowq::Publisher<std::string>& texts, rowq::Publisher<std::string_view>& views,
    rowq::Publisher<Transfer>& rows) {
    views.push("a");
    texts.push("a", {.delay = 1s});
    texts.push("a", {.priority = 3, .headers = "{}"});
    texts.push_many({});
    texts.push_many({"a"});
    texts.push_many({"a", "b"}, {.delay = 1s});
    rows.push({.cents = 3}, {.priority = -1});
    rows.push_many({{.cents = 3}, {.cents = 4}});
}
