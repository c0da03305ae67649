// Relays an outbox through a custom sink into an inbox, which applies each event once.
#include "support/example_db.hpp"

#include <rowq/relay.hpp>
#include <rowq/rowq.hpp>

using namespace std::chrono_literals;
using rowq::relay::Message, rowq::relay::Receipt;

// Stands for a message broker and its consumer. It delivers every message twice.
struct Loopback : rowq::relay::Sink {
    explicit Loopback(rowq::Publisher<std::string>& target) : inbox(target) {}
    void connect() override {}
    void publish(std::span<const Message> messages, std::span<Receipt> receipts) override {
        for (std::size_t i = 0; i < messages.size(); ++i) {
            consume(messages[i]);
            consume(messages[i]);
            receipts[i].status = Receipt::Status::confirmed;
        }
    }
    void consume(const Message& message) {
        inbox.push_unique(
            message.id, std::string(message.payload.value_or("")),
            {.window = 7 * 24h, .push = {.partition_key = message.key}});
    }
    rowq::Publisher<std::string>& inbox;
};

int main() {
    const auto order = rowq::Ordering::key;
    rowq::Broker shop{support::url}, billing{support::url};
    const auto outbox = rowq::create_standard_table(shop, {.name = "outbox", .order = order});
    const auto inbox = rowq::create_standard_table(billing, {.name = "inbox", .order = order});
    rowq::Publisher<std::string> events{shop, outbox, "orders"}, received{billing, inbox, "orders"};

    events.push_many({"placed", "paid"}, {.partition_key = "order-17"});
    // For a real one: rowq::relay::nats({.url = "nats://localhost"})
    const auto sinks = [&] { return std::make_unique<Loopback>(received); };
    rowq::relay::subscribe(shop, outbox, sinks, {.queue = "orders"}).drain();
    shop.run();

    support::sql("CREATE TABLE ledger (event TEXT)");
    const auto apply = [](const std::string& event, rowq::Tx& tx) {
        tx.run("INSERT INTO ledger VALUES ($1)", event); // commits with the ack
    };
    billing.subscribe(inbox, "orders", apply).drain();
    billing.run();
    support::expect(
        support::sql("SELECT group_concat(event) FROM ledger") == "placed,paid",
        "each event was applied once, in order");
}
