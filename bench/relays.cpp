// N7: relays events of 200 bytes over 1,000 keys in strict order. Needs ROWQ_TEST_NATS and
// ROWQ_TEST_RABBITMQ, which `tools/servers` sets.
#include "../relay/address.hpp"
#include "harness/consumers.hpp"
#include "harness/options.hpp"
#include "workloads/comparison.hpp"

#include <rowq/publisher.hpp>
#include <rowq/standard_table.hpp>

#include <amqp.h>
#include <amqp_tcp_socket.h>
#include <nats/nats.h>

namespace rowq::bench { namespace {

using namespace std::chrono_literals;

constexpr int key_count = 1'000;
constexpr const char* topic = "bench";
const std::string event(200, 'x');

void require(bool succeeded) {
    if (!succeeded) throw std::runtime_error("a call to the message broker has failed");
}

// An empty, durable stream, and a consumer that does not use rowq.
class JetStream {
public:
    static constexpr const char *name = "nats", *variable = "ROWQ_TEST_NATS";
    static constexpr auto sinks = relay::nats;

    explicit JetStream(const std::string& url) {
        require(natsConnection_ConnectTo(&connection_, url.c_str()) == NATS_OK);
        require(natsConnection_JetStream(&context_, connection_, nullptr) == NATS_OK);
        jsStreamConfig config;
        jsStreamConfig_Init(&config);
        config.Name = topic;
        require(js_AddStream(nullptr, context_, &config, nullptr, nullptr) == NATS_OK);
    }
    ~JetStream() {
        natsSubscription_Destroy(subscription_);
        js_DeleteStream(context_, topic, nullptr, nullptr);
        jsCtx_Destroy(context_);
        natsConnection_Destroy(connection_);
    }
    void subscribe() {
        require(
            js_SubscribeSync(&subscription_, context_, topic, nullptr, nullptr, nullptr) ==
            NATS_OK);
    }
    void receive() {
        natsMsg* message = nullptr;
        require(natsSubscription_NextMsg(&message, subscription_, 10'000) == NATS_OK);
        natsMsg_Ack(message, nullptr);
        natsMsg_Destroy(message);
    }

private:
    natsConnection* connection_ = nullptr;
    jsCtx* context_ = nullptr;
    natsSubscription* subscription_ = nullptr;
};

// The same for a classic queue.
class RabbitQueue {
public:
    static constexpr const char *name = "rabbitmq", *variable = "ROWQ_TEST_RABBITMQ";
    static constexpr auto sinks = relay::rabbitmq;

    explicit RabbitQueue(const std::string& url) {
        const auto host = relay::Address(name, {"amqp", 5672}, {}, {url}).hosts.front();
        require(amqp_socket_open(amqp_tcp_socket_new(state_), host.name.c_str(), host.port) == 0);
        amqp_login(
            state_, "/", 0, AMQP_DEFAULT_FRAME_SIZE, 0, AMQP_SASL_METHOD_PLAIN, "guest", "guest");
        amqp_channel_open(state_, 1);
        require(amqp_queue_declare(state_, 1, queue_, 0, 1, 0, 0, amqp_empty_table) != nullptr);
    }
    ~RabbitQueue() {
        amqp_queue_delete(state_, 1, queue_, 0, 0);
        amqp_destroy_connection(state_);
    }
    void subscribe() {
        amqp_basic_consume(state_, 1, queue_, amqp_empty_bytes, 0, 1, 0, amqp_empty_table);
    }
    void receive() {
        amqp_envelope_t envelope;
        const timeval limit{10, 0};
        require(
            amqp_consume_message(state_, &envelope, &limit, 0).reply_type == AMQP_RESPONSE_NORMAL);
        amqp_destroy_envelope(&envelope);
    }

private:
    amqp_connection_state_t state_ = amqp_new_connection();
    amqp_bytes_t queue_ = amqp_cstring_bytes(topic);
};

// Measures until all jobs are settled.
struct Outbox {
    Outbox(
        test::Server server, Ordering order, ClaimStrategy claim = ClaimStrategy::lease,
        bool trigger = false)
        : database(test::make_database(server)),
          table(create_standard_table(
              broker, {.name = "jobs", .claim = claim, .order = order, .trigger = trigger})) {}

    double drain_rate(Subscription subscription, long long jobs) {
        const bool has_keys = orders_by_key(AnyTable(table).order());
        std::string rows;
        for (int key = 0; key < key_count; ++key)
            rows += fmt::format(
                "{}('{}', '{}'{})", key > 0 ? "," : "", topic, event,
                has_keys ? fmt::format(", '{}'", key) : "");
        for (long long done = 0; done < jobs; done += key_count)
            database->session().run(fmt::format(
                "INSERT INTO jobs (queue, payload{}) VALUES {}", has_keys ? ", partition_key" : "",
                rows));
        analyze(*database);
        subscription.drain();
        const auto start = SteadyClock::now();
        broker.run();
        errors->require_none();
        return static_cast<double>(jobs) / Seconds(SteadyClock::now() - start).count();
    }

    std::unique_ptr<test::TestDatabase> database;
    std::shared_ptr<ErrorCounter> errors = std::make_shared<ErrorCounter>();
    Broker broker{url_of(*database), BrokerOptions().observer(errors)};
    Table<void> table;
};

double plain_rate(test::Server server, long long jobs) {
    Outbox plain(server, Ordering::none);
    return plain.drain_rate(
        plain.broker.subscribe(plain.table, topic, [](const std::string&) {}).workers(8), jobs);
}

template <class Destination>
double relay_rate(
    const std::string& url, test::Server server, ClaimStrategy claim, long long jobs) {
    const Destination destination(url);
    Outbox outbox(server, Ordering::key, claim);
    return outbox.drain_rate(
        relay::subscribe(outbox.broker, outbox.table, Destination::sinks({url}), {topic}), jobs);
}

// The sink without a database, with one message of each key in flight.
template <class Destination>
double client_rate(const std::string& url, long long jobs) {
    const Destination destination(url);
    const auto sink = Destination::sinks({url})();
    sink->connect();
    std::vector<relay::Message> messages(key_count, {.topic = topic, .payload = event});
    const auto start = SteadyClock::now();
    for (long long id = 0; id < jobs;) {
        for (auto& message : messages) {
            message.id = std::to_string(++id);
            message.headers = {
                {"rowq-id", message.id}, {"rowq-key", std::to_string(id % key_count)}};
        }
        std::vector<relay::Receipt> receipts(messages.size());
        sink->publish(messages, receipts);
        require(receipts.back().status == relay::Receipt::Status::confirmed);
    }
    return static_cast<double>(jobs) / Seconds(SteadyClock::now() - start).count();
}

// The publisher is another process as far as the relay can tell, so only the database wakes it.
template <class Destination>
double median_latency_ms(const std::string& url, test::Server server) {
    Destination destination(url);
    destination.subscribe();
    Outbox outbox(server, Ordering::key, ClaimStrategy::lease, server == test::Server::postgres);
    relay::subscribe(outbox.broker, outbox.table, Destination::sinks({url}), {topic});
    outbox.broker.start();
    std::vector<double> times;
    for (int key = 0; key < 30; ++key) {
        std::this_thread::sleep_for(30ms);
        outbox.database->session().run(fmt::format(
            "INSERT INTO jobs (queue, payload, partition_key) VALUES ('{}', '{}', '{}')", topic,
            event, key));
        const auto committed = SteadyClock::now();
        destination.receive();
        times.push_back(Seconds(SteadyClock::now() - committed).count() * 1e3);
    }
    return median(times);
}

template <class Destination>
void compare(test::Server server, const Options& options) {
    const char* url = std::getenv(Destination::variable);
    const auto name = fmt::format("{}/{}", test::to_string(server), Destination::name);
    if (url == nullptr || test::missing(server) || !name.starts_with(options.only)) return;
    const bool has_target = server == test::Server::postgres;
    const auto jobs = has_target ? options.rows : std::max<long long>(options.rows / 5, key_count);
    Comparison to_plain, to_client, to_slower, row_locks, latency;
    for (int round = 0; round < (has_target ? options.rounds : 1); ++round) {
        const double plain = plain_rate(server, jobs), client = client_rate<Destination>(url, jobs);
        const double relayed = relay_rate<Destination>(url, server, ClaimStrategy::lease, jobs);
        row_locks.add_round(
            relay_rate<Destination>(url, server, ClaimStrategy::row_lock, jobs),
            std::min(plain, client));
        to_plain.add_round(relayed, plain);
        to_client.add_round(relayed, client);
        to_slower.add_round(relayed, std::min(plain, client));
        latency.add_round(median_latency_ms<Destination>(url, server), 10);
    }
    to_plain.print(name, "events/s", "a plain queue");
    to_client.print(name, "events/s", "the client alone");
    to_slower.print(name, "events/s", "the slower one", {.at_least = has_target ? 0.7 : 0});
    row_locks.print(name, "events/s, with row locks", "the slower one");
    latency.print(name, "p50 to consumer, ms", "10 ms", {.at_most = has_target ? 1.0 : 0});
}

}} // namespace rowq::bench

int main(int argc, char** argv) try {
    using namespace rowq::bench;
    const auto options = read_options({argv + 1, argv + argc}, {.workers = {8}, .rows = 100'000});
    if (!options)
        throw std::runtime_error("usage: relays [--rounds N] [--rows N] [--only DATABASE/BROKER]");
    fmt::print(
        "N7: {} events of 200 bytes over 1,000 keys in strict order, with leases; {} rounds. Other\n"
        "databases than PostgreSQL get one round of a fifth of the events.\n\n",
        options->rows, options->rounds);
    Comparison::print_header();
    for (const auto server : rowq::test::all_servers()) {
        compare<JetStream>(server, *options);
        compare<RabbitQueue>(server, *options);
    }
} catch (const std::exception& error) {
    fmt::print(stderr, "relays: {}\n", error.what());
    return 1;
}
