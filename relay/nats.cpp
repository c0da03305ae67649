// Publishes to NATS JetStream. Each message is a request, which its stream answers once it is stored.
#include "address.hpp"
#include "core/foundation/platform/threads.hpp"

#include <rowq/internal/certificates.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nats/nats.h>
#include <nlohmann/json.hpp>
#include <openssl/ssl.h>

#include <algorithm>
#include <cstring>
#include <future>
#include <thread>

namespace rowq::relay {

namespace {

using NatsOptions = Owned<natsOptions, natsOptions_Destroy>;
using NatsConnection = Owned<natsConnection, natsConnection_Destroy>;
using NatsMessage = Owned<natsMsg, natsMsg_Destroy>;
using Status = Receipt::Status;

// libnats keeps the details per thread, as "(file.c:line): text".
void check(natsStatus status) {
    if (status == NATS_OK) return;
    natsStatus last = NATS_OK;
    const char* details = nats_GetLastError(&last);
    const char* text = last == status && details != nullptr ? std::strstr(details, "): ") : nullptr;
    throw std::runtime_error(text != nullptr ? text + 3 : natsStatus_GetText(status));
}

// Calls a function of libnats that returns its object through the first parameter.
template <class Handle>
Handle create(auto function, auto... arguments) {
    typename Handle::pointer object = nullptr;
    check(function(&object, arguments...));
    return Handle(object);
}

// Turns TLS on, and returns the OpenSSL context that libnats has created for it. libnats has no
// accessor for that, but OpenSSL announces each new context to those who register extra data.
// Returns null if libnats has its own copy of OpenSSL.
SSL_CTX* enable_tls(natsOptions* options) {
    static thread_local SSL_CTX* newest = nullptr;
    CRYPTO_EX_new* const remember = [](void* context, auto...) {
        newest = static_cast<SSL_CTX*>(context);
    };
    [[maybe_unused]] static const int registered =
        SSL_CTX_get_ex_new_index(0, nullptr, remember, nullptr, nullptr);
    newest = nullptr;
    check(natsOptions_SetSecure(options, true));
    return newest;
}

// libnats would add the file to the system's certificates, so those are removed first.
void trust_only(const std::string& ca_file, natsOptions* options, SSL_CTX* context) {
    if (context == nullptr)
        throw std::runtime_error(
            "this libnats would trust the system's certificates besides the CA file: "
            "link libnats and rowq to the same OpenSSL, or leave the CA file out");
    auto* empty = X509_STORE_new();
    if (empty == nullptr) throw std::bad_alloc();
    SSL_CTX_set_cert_store(context, empty); // takes ownership
    check(natsOptions_LoadCATrustedCertificates(options, ca_file.c_str()));
}

NatsOptions options_for(const Address& address, const Address::Host& host) {
    auto owned = create<NatsOptions>(natsOptions_Create);
    auto* options = owned.get();
    const auto& given = address.options;
    check(natsOptions_SetURL(options, ("nats://" + host.with_port).c_str()));
    check(natsOptions_SetName(options, "rowq relay"));
    check(natsOptions_SetAllowReconnect(options, false)); // the relay repeats what is unconfirmed
    check(natsOptions_SetTimeout(options, given.timeout.count()));
    check(natsOptions_SetWriteDeadline(options, given.timeout.count()));
    check(natsOptions_SetPingInterval(options, given.timeout.count()));
    const natsErrHandler ignore = [](auto...) {}; // the default one prints
    check(natsOptions_SetErrorHandler(options, ignore, nullptr));
    if (address.tls) {
        auto* context = enable_tls(options);
        if (!given.ca_file.empty())
            trust_only(given.ca_file, options, context);
        else if (const auto store = system_certificates(); !store.file.empty())
            check(natsOptions_LoadCATrustedCertificates(options, store.file.c_str()));
        check(natsOptions_SetExpectedHostname(options, host.name.c_str()));
    }
    if (!given.cert_file.empty())
        check(natsOptions_LoadCertificatesChain(
            options, given.cert_file.c_str(), given.key_file.c_str()));

    const auto secret = address.secret();
    const auto& user = address.user;
    const bool is_jwt = secret.find("BEGIN NATS USER JWT") != std::string::npos;
    const bool is_seed = secret.starts_with("SU") && secret.size() == 58;
    if ((is_jwt || is_seed) && given.secret_file.empty())
        throw std::runtime_error("credentials and NKey seeds must be in a file");
    if (is_seed && user.empty())
        throw std::runtime_error("an NKey seed needs its public key as the URL's user");
    if (is_jwt)
        check(natsOptions_SetUserCredentialsFromFiles(options, given.secret_file.c_str(), nullptr));
    else if (is_seed)
        check(natsOptions_SetNKeyFromSeed(options, user.c_str(), given.secret_file.c_str()));
    // libnats puts these into JSON without escaping them.
    const auto escaped = [](const std::string& text) {
        const auto json =
            nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
        return json.substr(1, json.size() - 2);
    };
    if (is_jwt || is_seed || (user.empty() && secret.empty())) return owned;
    if (user.empty() || secret.empty())
        check(natsOptions_SetToken(options, escaped(user + secret).c_str()));
    else
        check(natsOptions_SetUserInfo(options, escaped(user).c_str(), escaped(secret).c_str()));
    return owned;
}

// libnats 3.4 applies no timeout to the TLS handshake, so it gets a thread that can be abandoned.
NatsConnection open_connection(NatsOptions options, std::chrono::milliseconds timeout) {
    std::packaged_task<NatsConnection()> open([owned = std::move(options)] {
        return create<NatsConnection>(natsConnection_Connect, owned.get());
    });
    auto connection = open.get_future();
    auto thread = platform::start_thread("rowq-nats", std::move(open));
    if (connection.wait_for(2 * timeout) == std::future_status::timeout) {
        thread.detach();
        throw std::runtime_error("the handshake timed out");
    }
    thread.join();
    return connection.get();
}

bool has_blank(std::string_view text) {
    return std::ranges::any_of(text, [](unsigned char c) { return c <= ' ' || c == 0x7f; });
}

// libnats checks none of this. A line break in a subject would start a new command, and subjects that
// start with "$" control the server.
std::string subject_problem(const std::string& subject) {
    constexpr std::size_t max_length = 1'000; // a server's default limit is 4 KiB per command
    const auto has = [dotted = '.' + subject + '.'](const char* token) {
        return dotted.find(token) != std::string::npos;
    };
    if (subject.size() <= max_length && !has_blank(subject) && is_utf8(subject) &&
        !subject.starts_with('$') && !has("..") && !has(".*.") && !has(".>."))
        return {};
    return fmt::format(
        "\"{}\" is no NATS subject: it may have up to {} bytes, and no space, wildcard, empty part or leading $",
        printable(shortened(subject, 100)), max_length);
}

// JetStream 2.9 finds its own headers by searching the text of all, so none may mention them.
bool is_valid_header(const std::string& name, const std::string& value) {
    const auto has = [text = name + value](auto part) {
        return text.find(part) != std::string::npos;
    };
    return !name.empty() && !has_blank(name) && name.find(':') == std::string::npos && !has('\0') &&
           !has("Nats-Msg-") && !has("Nats-Expected-") && !has("Nats-Rollup");
}

std::string_view text_of(const NatsMessage& reply) {
    return {
        natsMsg_GetData(reply.get()), static_cast<std::size_t>(natsMsg_GetDataLength(reply.get()))};
}

nlohmann::json body_of(const NatsMessage& reply) {
    return nlohmann::json::parse(text_of(reply), nullptr, false);
}

// Empty if the reply is not from JetStream, but from an ordinary subscriber.
std::optional<Receipt> receipt_of(const NatsMessage& reply) {
    // Parsing every confirm is slow, so the usual form is recognized first.
    if (const auto text = text_of(reply);
        text.starts_with(R"({"stream":)") && text.find(R"("seq":)") != text.npos &&
        text.find(R"("duplicate")") == text.npos && text.find(R"("seq":0)") == text.npos &&
        text.find(R"("error")") == text.npos)
        return Receipt{Status::confirmed};
    const auto body = body_of(reply);
    if (!body.contains("stream") || !body.contains("seq")) return std::nullopt;
    const auto error = body.find("error");
    // A stored message has a sequence number from 1. A replicated stream of NATS 2.10 remembers the id
    // of a message that it has refused, and calls each retry a duplicate of number 0.
    if (error == body.end() && body.at("seq") == 0)
        return Receipt{
            Status::failed,
            "JetStream remembers the message's id, but has not stored the message; it is sent "
            "again until the stream's duplicate window has passed"};
    if (error == body.end()) return Receipt{Status::confirmed};
    const auto reason = error->value("description", "");
    // Only its size is the message's fault. Other errors, such as for a sealed stream, are not. A
    // stream's storage reports a message above its `max_bytes` without a code of its own.
    constexpr int message_too_large = 10054, headers_too_large = 10097;
    const int code = error->value("err_code", 0);
    const bool is_final =
        code == message_too_large || code == headers_too_large || reason.ends_with(" large");
    return Receipt{is_final ? Status::rejected : Status::failed, "JetStream: " + reason};
}

// One connection. Its methods throw std::runtime_error when it fails.
class NatsSession {
public:
    NatsSession(const Address& address, const Address::Host& host)
        : timeout_(address.options.timeout),
          connection_(open_connection(options_for(address, host), timeout_)),
          inbox_(create<Owned<natsInbox, natsInbox_Destroy>>(natsInbox_Create).get()),
          replies_(create<Replies>(
              natsConnection_SubscribeSync, connection_.get(), (inbox_ + ".>").c_str())) {
        check(natsSubscription_SetPendingLimits(replies_.get(), -1, -1));
        flush();
    }

    // A violation stays the connection's last error, and would be blamed on later messages.
    [[nodiscard]] bool is_usable() const {
        return !natsConnection_IsClosed(connection_.get()) && violation().empty();
    }

    void publish(std::span<const Message> messages, std::span<Receipt> receipts) {
        std::map<std::string, Receipt*, std::less<>> awaited; // by the subject of the reply
        for (std::size_t i = 0; i < messages.size(); ++i) {
            auto reply_to = next_inbox();
            if (auto problem = send(messages[i], reply_to); !problem.empty())
                receipts[i] = {Status::rejected, std::move(problem)};
            else
                awaited.emplace(std::move(reply_to), &receipts[i]);
        }
        flush();
        std::size_t unanswered = 0;
        for (const auto deadline = Clock::now() + timeout_; awaited.size() > unanswered;) {
            const auto reply = next_reply(deadline);
            if (!reply) {
                ++unanswered;
                continue;
            }
            const auto found = awaited.find(natsMsg_GetSubject(reply.get()));
            const auto receipt = receipt_of(reply);
            if (found == awaited.end() || !receipt) continue;
            *found->second = *receipt;
            awaited.erase(found);
        }
    }

    // A message also gets no answer while its stream restarts or elects a leader. The status is
    // `failed` only if JetStream says that no stream has the subject, which may have wildcards.
    [[nodiscard]] Receipt explain_silence(const std::string& subject) try {
        const auto reply_to = next_inbox();
        check(natsConnection_PublishRequestString(
            connection_.get(), "$JS.API.STREAM.NAMES", reply_to.c_str(),
            nlohmann::json{{"subject", subject}}.dump().c_str()));
        flush();
        const auto deadline = Clock::now() + timeout_;
        auto reply = next_reply(deadline);
        while (reply && reply_to != natsMsg_GetSubject(reply.get())) reply = next_reply(deadline);
        const auto body = reply ? body_of(reply) : nlohmann::json();
        if (!body.is_object())
            throw std::runtime_error("JetStream is disabled, or does not respond");
        if (body.contains("error"))
            throw std::runtime_error(body["error"].value("description", ""));
        if (body.value("total", 1) == 0)
            return {
                Status::failed,
                "no JetStream stream has this subject: create one, or correct the topic"};
        return {Status::missing, "its JetStream stream does not respond"};
    } catch (const DestinationError& forbidden) {
        return {
            Status::missing, fmt::format(
                                 "no JetStream stream responds, and the relay may not ask why: {}",
                                 forbidden.what())};
    }

private:
    using Clock = std::chrono::steady_clock;
    using Replies = Owned<natsSubscription, natsSubscription_Destroy>;

    [[nodiscard]] std::string next_inbox() { return fmt::format("{}.{}", inbox_, ++requests_); }

    // Returns why the message cannot be sent, if it cannot.
    [[nodiscard]] std::string send(const Message& message, const std::string& reply_to) {
        if (auto problem = subject_problem(message.topic); !problem.empty()) return problem;
        const auto payload = message.payload.value_or("");
        const auto sent = create<NatsMessage>(
            natsMsg_Create, message.topic.c_str(), reply_to.c_str(), payload.data(),
            static_cast<int>(payload.size()));
        for (const auto& [name, value] : message.headers) {
            if (name.starts_with("Nats-")) continue; // these can purge a stream
            if (!is_valid_header(name, value))
                return fmt::format(
                    "NATS cannot carry the header \"{}\"", printable(shortened(name, 100)));
            check(natsMsgHeader_Set(sent.get(), name.c_str(), value.c_str()));
        }
        check(natsMsgHeader_Set(sent.get(), "Nats-Msg-Id", message.id.c_str()));
        const auto status = natsConnection_PublishMsg(connection_.get(), sent.get());
        if (status == NATS_MAX_PAYLOAD)
            return fmt::format(
                "the message is too large for the NATS server's max_payload of {} bytes",
                natsConnection_GetMaxPayload(connection_.get()));
        check(status);
        return {};
    }

    // The server answers in order, so any permission violation has arrived afterwards.
    void flush() {
        check(natsConnection_FlushTimeout(connection_.get(), timeout_.count()));
        if (const auto text = violation(); !text.empty())
            throw DestinationError("NATS: " + text + ": grant the permission");
    }

    [[nodiscard]] std::string violation() const {
        const char* text = nullptr;
        return natsConnection_GetLastError(connection_.get(), &text) == NATS_NOT_PERMITTED ? text
                                                                                           : "";
    }

    // Null at the deadline, and once for each request without a subscriber. libnats does not say which.
    [[nodiscard]] NatsMessage next_reply(Clock::time_point deadline) {
        const auto left =
            std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now()).count();
        natsMsg* reply = nullptr;
        const auto status =
            natsSubscription_NextMsg(&reply, replies_.get(), std::max<std::int64_t>(left, 1));
        if (status != NATS_TIMEOUT && status != NATS_NO_RESPONDERS) check(status);
        return NatsMessage(reply);
    }

    std::chrono::milliseconds timeout_;
    NatsConnection connection_;
    std::string inbox_;
    Replies replies_;
    std::uint64_t requests_ = 0;
};

class NatsSink final : public Sink {
public:
    explicit NatsSink(Address address) : address_(std::move(address)) {}

    void connect() override {
        if (session_ && session_->is_usable()) return;
        address_.connect([&](const Address::Host& host) {
            session_.reset();
            auto session = std::make_unique<NatsSession>(address_, host);
            static_cast<void>(session->explain_silence("rowq")); // throws without JetStream
            // The user may lack the permission to ask.
            if (!session->is_usable()) session = std::make_unique<NatsSession>(address_, host);
            session_ = std::move(session);
        });
    }

    void publish(std::span<const Message> messages, std::span<Receipt> receipts) override try {
        session_->publish(messages, receipts);
        std::map<std::string, Receipt> by_subject;
        for (std::size_t i = 0; i < messages.size(); ++i) {
            if (receipts[i].status != Status::missing) continue;
            const auto& subject = messages[i].topic;
            if (!by_subject.contains(subject))
                by_subject[subject] = session_->explain_silence(subject);
            receipts[i] = by_subject[subject];
        }
    } catch (const DestinationError&) {
        throw;
    } catch (const std::exception& error) {
        disconnect(error);
    }

    void check_topic(const TopicPattern& topic) override {
        if (const auto problem = subject_problem(topic.example); !problem.empty())
            throw Rejection(problem);
        // A column may contain dots, so only the whole tokens before it are certain.
        const auto& prefix = topic.prefix;
        const auto filter =
            topic.is_fixed() ? prefix : prefix.substr(0, prefix.rfind('.') + 1) + '>';
        Receipt answer;
        try {
            answer = session_->explain_silence(filter);
        } catch (const std::exception& error) {
            disconnect(error);
        }
        if (answer.status == Status::failed) throw DestinationError(answer.reason);
    }

private:
    [[noreturn]] void disconnect(const std::exception& cause) {
        session_.reset();
        address_.unavailable(cause.what());
    }

    Address address_;
    std::unique_ptr<NatsSession> session_;
};

} // namespace

SinkFactory nats(const SinkOptions& options) {
    const Address address("NATS", {"nats", 4222}, {"nats+tls", 4222}, options);
    if (options.allow_unroutable)
        address.invalid("only RabbitMQ can allow unroutable messages: leave that option out");
    if (!address.path.empty() || !address.parameters.empty())
        address.invalid("the URL takes no path or parameters; the subject is set as the topic");
    try {
        static_cast<void>(options_for(address, address.hosts.front()));
    } catch (const std::runtime_error& error) {
        address.invalid(error.what());
    }
    return [address] { return std::make_unique<NatsSink>(address); };
}

} // namespace rowq::relay
