// Links each sink, and checks a relay with it.
#include <rowq/relay.hpp>
#include <rowq/standard_table.hpp>

int main() {
    namespace relay = rowq::relay;
    rowq::Broker broker("sqlite::memory:");
    const auto outbox = rowq::create_standard_table(broker);
    relay::subscribe(broker, outbox, relay::nats({"nats://localhost"}), {"a"});
    relay::subscribe(broker, outbox, relay::rabbitmq({"amqp://localhost"}), {"b"});
    relay::subscribe(broker, outbox, relay::kafka({"kafka://localhost"}), {"c"});
    broker.check();
}
