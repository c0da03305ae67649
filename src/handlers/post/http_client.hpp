// Sends POST requests to one URL through libcurl. It knows nothing about queues.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::handlers::post {

struct Reply {
    long status = 0;              // 0 if no final status arrived
    std::string retry_after = {}; // the header's value
    std::string body = {};        // at most `max_body` bytes
    std::string error = {};       // why the response is missing or incomplete; otherwise empty
    bool connected = false;       // if not, no part of the request was sent
    bool aborted = false;
    bool timed_out = false;
};

// Keeps one connection alive for each request that was in progress at the same time. Verifies TLS
// certificates and follows no redirects. Thread safe.
class HttpClient {
public:
    struct Config {
        std::string url;
        std::optional<std::string> ca_file;
        std::chrono::milliseconds timeout; // for a whole request, including connecting
    };

    // For resolving the name, and for the handshakes with the proxy and the server.
    static constexpr std::chrono::seconds connect_timeout{10};

    // Throws UsageError unless the URL is a valid http or https URL.
    explicit HttpClient(Config config);

    // Calls `should_abort` at least once a second; it must not throw.
    [[nodiscard]] Reply post(
        std::span<const std::string> headers, std::string_view body, std::size_t max_body,
        const std::function<bool()>& should_abort);

    // Opens and closes a connection, and sends no request. Returns why that failed, or nothing.
    [[nodiscard]] std::string probe(const std::function<bool()>& should_abort) const;

    // The credentials in the URL and in libcurl's proxy variables, in each form that may be sent.
    // These include the query's values and long parts of the path, where webhooks have their tokens.
    [[nodiscard]] std::vector<std::string> credentials() const;

private:
    using Handle = std::unique_ptr<void, void (*)(void*)>;

    [[nodiscard]] Handle new_handle() const;
    [[nodiscard]] Handle take_handle();

    Config config_;
    std::mutex mutex_;
    std::vector<Handle> idle_; // guarded by mutex_
};

} // namespace rowq::handlers::post
