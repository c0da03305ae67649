// Adapts an HTTP endpoint as a handler.
#pragma once

#include "handlers/post/http_client.hpp"
#include "handlers/post/reachability.hpp"
#include "handlers/post/signing.hpp"

#include <rowq/config.hpp>
#include <rowq/delivery.hpp>
#include <rowq/outcome.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::handlers::post {

// Posts each delivery; shared by the workers.
class PostHandler {
public:
    struct Config {
        rowq::Config::Handler options;
        std::string table;
        std::optional<std::chrono::milliseconds> timeout;
        std::chrono::milliseconds grace;            // time from the start of shutdown to the abort
        std::function<bool()> is_stopping;          // whether the broker is shutting down
        std::shared_ptr<Reachability> reachability; // shared by the kinds that use the endpoint
    };

    // Reads the files that the options name. Throws UsageError if an option is invalid.
    explicit PostHandler(Config config);

    // Throws if the job was not delivered, so that the failure is logged and counted. Snoozes
    // the job while the endpoint is unreachable.
    [[nodiscard]] Outcome run(std::string_view body, const Delivery& delivery);

private:
    [[nodiscard]] std::vector<std::string> headers_of(
        std::string_view body, const Delivery& delivery) const;
    [[nodiscard]] std::vector<std::string> secrets_of(std::span<const std::string> headers) const;

    Config config_;
    std::set<long> success_statuses_;
    std::set<long> retry_statuses_;
    std::vector<std::string> given_headers_;
    std::vector<std::string> common_headers_;
    std::optional<Signer> signer_;
    HttpClient client_;
};

} // namespace rowq::handlers::post
