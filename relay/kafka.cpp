// Publishes to Kafka. librdkafka connects, retries and finds partition leaders on its own threads.
#include "address.hpp"

#include <rowq/internal/certificates.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <librdkafka/rdkafka.h>

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::relay {

namespace {

using Status = Receipt::Status;
using Metadata = Owned<const rd_kafka_metadata_t, rd_kafka_metadata_destroy>;
using Configuration = Owned<rd_kafka_conf_t, rd_kafka_conf_destroy>;

// Empty for OpenSSL's default, which is the only way to use both SSL_CERT_FILE and SSL_CERT_DIR.
std::string ca_location(const Address& address) {
    if (!address.tls || !address.options.ca_file.empty()) return address.options.ca_file;
    if (address.parameters.contains("ssl.ca.pem")) return {}; // the URL has its own certificates
    const auto store = system_certificates();
    return store.directory.empty() ? store.file : std::string();
}

// The URL's parameters override the defaults, but not what the guarantees or the options depend on.
Configuration configuration_of(const Address& address) {
    const auto& given = address.options;
    const auto timeout = std::to_string(given.timeout.count());
    const bool uses_sasl = !address.user.empty() || address.parameters.contains("sasl.mechanism") ||
                           address.parameters.contains("sasl.mechanisms");
    using Properties = std::map<std::string, std::string>;
    const Properties defaults{
        {"client.id", "rowq"},
        {"partitioner", "murmur2_random"}, // as in Java's client, and so in Debezium
        {"reconnect.backoff.max.ms", "1000"},
        // A missing topic must be reported before its messages time out.
        {"topic.metadata.propagation.max.ms", std::to_string(given.timeout.count() / 2)},
        {"sasl.mechanism", uses_sasl ? "PLAIN" : ""}};
    const Properties fixed{
        {"bootstrap.servers", address.host_list()},
        {"enable.idempotence", "true"},
        {"acks", "all"},
        {"delivery.report.only.error", "false"},
        {"message.timeout.ms", timeout},
        {"security.protocol",
         fmt::format("{}{}", uses_sasl ? "sasl_" : "", address.tls ? "ssl" : "plaintext")},
        {"enable.ssl.certificate.verification", "true"},
        {"ssl.endpoint.identification.algorithm", "https"},
        {"ssl.ca.location", ca_location(address)},
        {"ssl.certificate.location", given.cert_file},
        {"ssl.key.location", given.key_file},
        {"sasl.username", address.user},
        {"sasl.password", address.secret()}};

    Configuration configuration(rd_kafka_conf_new());
    for (const auto* properties : {&defaults, &address.parameters, &fixed}) {
        for (const auto& [name, value] : *properties) {
            if (properties != &fixed && fixed.contains(name))
                address.invalid(
                    fmt::format("rowq sets the property {} itself: leave it out", name));
            std::array<char, 256> error{}; // not shown, because it quotes the value
            if (!value.empty() && rd_kafka_conf_set(
                                      configuration.get(), name.c_str(), value.c_str(),
                                      error.data(), error.size()) != RD_KAFKA_CONF_OK)
                address.invalid(
                    fmt::format("librdkafka has no property {}, or its value is invalid", name));
        }
    }
    return configuration;
}

// Empty if Kafka allows the name.
std::string topic_problem(const std::string& name) {
    constexpr std::string_view allowed =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    if (name.size() <= 249 && name.find_first_not_of(allowed) == std::string::npos && name != "." &&
        name != "..")
        return {};
    return fmt::format(
        "\"{}\" is no Kafka topic: it may have up to 249 letters, digits, dots, hyphens and underscores",
        printable(shortened(name, 100)));
}

// A broker reports these for a whole record batch, although one record is the cause.
bool is_about_one_record(rd_kafka_resp_err_t error) {
    return error == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE ||
           error == RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE ||
           error == RD_KAFKA_RESP_ERR_INVALID_RECORD;
}

// Returns what to do about an error that is the topic's fault, or else null.
const char* remedy_for(rd_kafka_resp_err_t error) {
    switch (error) {
    case RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC:
    case RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION:
    case RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART:
    case RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION: return "create the topic, or correct its name";
    case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED: return "grant the permission";
    default: return nullptr;
    }
}

Receipt receipt_of(rd_kafka_resp_err_t error) {
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) return {Status::confirmed};
    const auto reason = fmt::format("Kafka: {}", rd_kafka_err2str(error));
    if (const char* remedy = remedy_for(error)) return {Status::failed, reason + ": " + remedy};
    return {is_about_one_record(error) ? Status::rejected : Status::missing, reason};
}

// Before 2.6.1, librdkafka repeats its nonce in SCRAM. Kafka 4 refuses that like a wrong password.
std::string with_known_cause(const std::string& reason) {
    constexpr int first_with_valid_scram = 0x02'06'01'00;
    const bool is_refused_scram = reason.find("invalid credentials") != std::string::npos &&
                                  reason.find("SCRAM") != std::string::npos;
    if (!is_refused_scram || rd_kafka_version() >= first_with_valid_scram) return reason;
    return fmt::format(
        "the password may be right, because librdkafka {} cannot log in to Kafka 4 with SCRAM: "
        "install librdkafka 2.6.1 or later, or use another sasl.mechanism ({})",
        rd_kafka_version_str(), reason);
}

class KafkaSink final : public Sink {
public:
    explicit KafkaSink(Address address) : address_(std::move(address)) {}

    // librdkafka reports many errors from which it recovers, so each only prompts a request.
    void connect() override {
        if (producer_) rd_kafka_poll(producer_.get(), 0);
        if (producer_ && last_error_.empty()) return;
        if (!producer_) create_producer();
        static_cast<void>(read_metadata());
    }

    void publish(std::span<const Message> messages, std::span<Receipt> receipts) override {
        reports_.assign(messages.size(), RD_KAFKA_RESP_ERR__MSG_TIMED_OUT);
        std::vector<std::size_t> sent;
        for (std::size_t i = 0; i < messages.size(); ++i) {
            if (auto refusal = send(messages[i], &reports_[i]))
                receipts[i] = std::move(*refusal);
            else
                sent.push_back(i);
        }
        rd_kafka_flush(producer_.get(), timeout_ms());

        std::string rejection;
        for (const auto i : sent) {
            receipts[i] = receipt_of(reports_[i]);
            if (is_about_one_record(reports_[i])) rejection = std::exchange(receipts[i], {}).reason;
        }
        explain_silence(messages, receipts);
        // Ending the producer drops late reports, and its memory of missing or forbidden topics. A
        // message that state_of() has held back leaves neither, so its topic is only looked up again.
        std::erase_if(topics_, [](const auto& one) { return remedy_for(one.second) != nullptr; });
        for (std::size_t i = 0; i < messages.size(); ++i) {
            if (receipts[i].status != Status::confirmed && topics_.contains(messages[i].topic))
                producer_.reset();
        }
        if (!rejection.empty()) throw Rejection(rejection);
    }

    void check_topic(const TopicPattern& topic) override {
        if (const auto problem = topic_problem(topic.example); !problem.empty())
            throw Rejection(problem);
        if (!topic.is_fixed() || remedy_for(state_of(topic.prefix)) == nullptr) return;
        // A cluster that creates topics on demand may call one unknown while it does so.
        rd_kafka_poll(producer_.get(), std::min(timeout_ms(), 1'000));
        topics_.erase(topic.prefix);
        const auto state = state_of(topic.prefix);
        if (remedy_for(state) == nullptr) return;
        producer_.reset();
        throw DestinationError(receipt_of(state).reason);
    }

private:
    // Asks the cluster once for each producer and topic. Otherwise a message for a missing or forbidden
    // topic would hold up its batch until it times out.
    rd_kafka_resp_err_t state_of(const std::string& topic) {
        if (const auto known = topics_.find(topic); known != topics_.end()) return known->second;
        const auto metadata = read_metadata(topic);
        return topics_[topic] =
                   metadata->topic_cnt == 1 ? metadata->topics->err : RD_KAFKA_RESP_ERR_NO_ERROR;
    }

    [[nodiscard]] int timeout_ms() const {
        return static_cast<int>(address_.options.timeout.count());
    }

    // The callbacks run inside rd_kafka_poll() and rd_kafka_flush().
    void create_producer() {
        topics_.clear();
        auto configuration = configuration_of(address_);
        rd_kafka_conf_set_opaque(configuration.get(), &last_error_);
        rd_kafka_conf_set_log_cb(configuration.get(), nullptr);
        rd_kafka_conf_set_error_cb(
            configuration.get(), [](rd_kafka_t*, int code, const char* reason, void* opaque) {
                auto& last = *static_cast<std::string*>(opaque);
                if (last.empty() || code != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) last = reason;
            });
        rd_kafka_conf_set_dr_msg_cb(
            configuration.get(), [](rd_kafka_t*, const rd_kafka_message_t* message, void*) {
                *static_cast<rd_kafka_resp_err_t*>(message->_private) = message->err;
            });
        std::array<char, 512> error{};
        producer_.reset(
            rd_kafka_new(RD_KAFKA_PRODUCER, configuration.get(), error.data(), error.size()));
        if (!producer_) address_.invalid(error.data());
        [[maybe_unused]] const auto* owned_by_producer = configuration.release();
    }

    // Messages also just time out if the cluster is down, or if it refuses to name a topic's leaders.
    void explain_silence(std::span<const Message> messages, std::span<Receipt> receipts) {
        if (std::ranges::count(receipts, Status::missing, &Receipt::status) == 0) return;
        const auto metadata = read_metadata();
        for (const auto& topic :
             std::span(metadata->topics, metadata->topics + metadata->topic_cnt)) {
            if (remedy_for(topic.err) == nullptr) continue;
            for (std::size_t i = 0; i < messages.size(); ++i) {
                if (receipts[i].status == Status::missing && messages[i].topic == topic.topic)
                    receipts[i] = receipt_of(topic.err);
            }
        }
    }

    // Covers one topic, or all that the producer has used. Throws if the cluster is unavailable.
    Metadata read_metadata(const std::string& topic = {}) {
        const rd_kafka_metadata_t* metadata = nullptr;
        auto error = rd_kafka_fatal_error(producer_.get(), nullptr, 0);
        if (error == RD_KAFKA_RESP_ERR_NO_ERROR) {
            const Owned<rd_kafka_topic_t, rd_kafka_topic_destroy> only(
                topic.empty() ? nullptr
                              : rd_kafka_topic_new(producer_.get(), topic.c_str(), nullptr));
            error = rd_kafka_metadata(producer_.get(), 0, only.get(), &metadata, timeout_ms());
        }
        rd_kafka_poll(producer_.get(), 0);
        const auto reason = std::exchange(last_error_, "");
        if (error == RD_KAFKA_RESP_ERR_NO_ERROR) return Metadata(metadata);
        producer_.reset();
        address_.unavailable(reason.empty() ? rd_kafka_err2str(error) : with_known_cause(reason));
    }

    // Returns nothing if the answer will be written to `report`.
    std::optional<Receipt> send(const Message& message, rd_kafka_resp_err_t* report) {
        if (auto problem = topic_problem(message.topic); !problem.empty())
            return Receipt{Status::rejected, std::move(problem)};
        if (const auto state = state_of(message.topic); remedy_for(state) != nullptr)
            return receipt_of(state);
        const auto data_of = [](const auto& text) {
            return text ? const_cast<char*>(text->data()) : nullptr;
        };
        const auto size_of = [](const auto& text) { return text ? text->size() : 0; };
        // If the topic is gone, librdkafka 2.0 frees headers twice unless they are passed as one list.
        Owned<rd_kafka_headers_t, rd_kafka_headers_destroy> headers(
            rd_kafka_headers_new(message.headers.size()));
        for (const auto& [name, value] : message.headers)
            rd_kafka_header_add(
                headers.get(), name.data(), std::ssize(name), value.data(), std::ssize(value));
        const std::vector<rd_kafka_vu_t> fields{
            {RD_KAFKA_VTYPE_TOPIC, {.cstr = message.topic.c_str()}},
            {RD_KAFKA_VTYPE_KEY, {.mem = {data_of(message.key), size_of(message.key)}}},
            {RD_KAFKA_VTYPE_VALUE, {.mem = {data_of(message.payload), size_of(message.payload)}}},
            {RD_KAFKA_VTYPE_MSGFLAGS, {.i = RD_KAFKA_MSG_F_COPY}},
            {RD_KAFKA_VTYPE_HEADERS, {.headers = headers.get()}},
            {RD_KAFKA_VTYPE_OPAQUE, {.ptr = report}}};
        const Owned<rd_kafka_error_t, rd_kafka_error_destroy> error(
            rd_kafka_produceva(producer_.get(), fields.data(), fields.size()));
        if (error) return receipt_of(rd_kafka_error_code(error.get()));
        [[maybe_unused]] const auto* owned_by_message = headers.release();
        return std::nullopt;
    }

    Address address_;
    std::string last_error_;
    std::map<std::string, rd_kafka_resp_err_t> topics_; // see state_of()
    std::vector<rd_kafka_resp_err_t> reports_; // one for each message of the current publish()
    Owned<rd_kafka_t, rd_kafka_destroy> producer_;
};

} // namespace

SinkFactory kafka(const SinkOptions& options) {
    const Address address("Kafka", {"kafka", 9092}, {"kafka+tls", 9093}, options);
    if (options.allow_unroutable)
        address.invalid("only RabbitMQ can allow unroutable messages: leave that option out");
    if (!address.path.empty()) address.invalid("the URL takes no path; set the topic separately");
    if (address.user.empty() != address.secret().empty())
        address.invalid("SASL needs both a user, as in kafka+tls://USER@HOST, and a secret");
    static_cast<void>(configuration_of(address));
    return [address] { return std::make_unique<KafkaSink>(address); };
}

} // namespace rowq::relay
