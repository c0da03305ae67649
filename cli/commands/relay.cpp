#include "commands/relay.hpp"

#include <rowq/relay.hpp>

#include <fmt/format.h>

namespace rowq::cli {

#if ROWQ_WITH_RELAY

namespace {

relay::SinkFactory sinks_for(const relay::SinkOptions& options) {
    const auto& url = options.url;
#if ROWQ_WITH_NATS
    if (url.starts_with("nats")) return relay::nats(options);
#endif
#if ROWQ_WITH_RABBITMQ
    if (url.starts_with("amqp")) return relay::rabbitmq(options);
#endif
#if ROWQ_WITH_KAFKA
    if (url.starts_with("kafka")) return relay::kafka(options);
#endif
    for (const auto& [scheme, package] :
         {std::pair{"nats", "libnats-dev"},
          {"amqp", "librabbitmq-dev"},
          {"kafka", "librdkafka-dev"}}) {
        if (url.starts_with(scheme))
            throw Error(
                ErrorCode::missing_driver,
                fmt::format(
                    "this build cannot relay to {}://: install {}, and build rowq again", scheme,
                    package));
    }
    throw Error(
        ErrorCode::invalid_config,
        "the URL to relay to must start with nats://, amqp:// or kafka://, or for TLS with nats+tls://, amqps:// or kafka+tls://");
}

} // namespace

Subscription add_relay_subscription(Broker& broker, const WorkSubscription& work, bool check) try {
    auto options = work.options;
    const auto& handler = options.handler;
    relay::SinkOptions sink{
        .url = handler.to.value(),
        .secret_file = handler.secret_file.value_or(""),
        .secret_env = handler.secret_env.value_or(""),
        .ca_file = handler.ca_file.value_or(""),
        .cert_file = handler.cert_file.value_or(""),
        .key_file = handler.key_file.value_or(""),
        .allow_unroutable = handler.allow_unroutable};
    sink.timeout = std::exchange(options.timeout, {}).value_or(sink.timeout);
    const auto sinks = sinks_for(sink);
    const auto table = options.row_json ? work.table.to_table().row_json() : work.table.to_table();
    const relay::Options relayed{
        options.queue, options.all_queues, handler.topic.value_or(""), options.order};
    auto subscription = options.apply_to(relay::subscribe(broker, table, sinks, relayed));
    if (check) relay::check_destinations(broker, table, sinks, relayed);
    return subscription;
} catch (const Error& error) {
    if (error.code() == ErrorCode::invalid_config) reject_options(work.options, error.what());
    throw;
}

#else

Subscription add_relay_subscription(Broker&, const WorkSubscription&, bool) {
    throw Error(
        ErrorCode::missing_driver,
        "this build has no relays: use \"make install\", which includes them");
}

#endif

} // namespace rowq::cli
