// Adapts an HTTP endpoint as a handler.
#pragma once

#include "post/http_client.hpp"
#include "post/options.hpp"
#include "post/signing.hpp"

#include <rowq/delivery.hpp>
#include <rowq/detail/description.hpp>
#include <rowq/outcome.hpp>

#include <chrono>
#include <exception>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::cli::post {

// Posts each delivery; shared by the workers.
class PostHandler {
public:
    struct Config {
        Options options;
        std::string table;
        std::optional<std::chrono::milliseconds> timeout;
        std::chrono::milliseconds grace;   // time from the start of shutdown to the abort
        std::function<bool()> is_stopping; // whether the broker is shutting down
    };

    // Reads the files that the options name. Throws UsageError if an option is invalid.
    explicit PostHandler(Config config);

    // Throws if the job was not delivered, so that the failure is logged and counted.
    [[nodiscard]] Outcome run(std::string_view body, const Delivery& delivery);

    // The subscription's failure policy.
    [[nodiscard]] static Outcome on_failure(const std::exception& error, const Delivery& delivery);

private:
    [[nodiscard]] std::vector<std::string> headers_of(
        std::string_view body, const Delivery& delivery) const;
    [[nodiscard]] std::vector<std::string> secrets_of(std::span<const std::string> headers) const;

    Config config_;
    std::set<long> retry_statuses_;
    std::vector<std::string> given_headers_;
    std::vector<std::string> common_headers_;
    std::optional<Signer> signer_;
    HttpClient client_;
};

// Makes the table's created_at column, if any, a header of each job. It then counts towards the
// idempotency key, and tells apart equal jobs with a reused id or from different databases.
void add_creation_time_header(detail::Description& description);

} // namespace rowq::cli::post
