// Builds a job's request, and maps the response to an outcome.
#include "handlers/post/post_handler.hpp"

#include "handlers/post/header_fields.hpp"
#include "handlers/post/response_rules.hpp"
#include "handlers/usage_error.hpp"

#include <rowq/internal/database.hpp>
#include <rowq/internal/input.hpp>
#include <rowq/internal/text.hpp>
#include <rowq/workflow.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <stdexcept>
#include <utility>

namespace rowq::handlers::post {

namespace {

constexpr std::chrono::seconds default_post_timeout{30};
constexpr std::size_t max_recorded_response = 1'024;

std::chrono::sys_seconds unix_now() {
    return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

std::vector<std::string> read_option_file(const std::string& path, std::string_view what) try {
    const auto name = fmt::format("the {} file {}", what, path);
    auto lines = Input::file(path, name).lines();
    if (lines.empty()) throw UsageError(name + " is empty");
    return lines;
} catch (const Error& error) {
    throw UsageError(error.what());
}

std::vector<std::string> read_given_headers(const Config::Handler& options) {
    std::vector<std::string> headers;
    for (const auto& given : options.headers) {
        if (!given.starts_with('@')) {
            headers.push_back(given);
            continue;
        }
        for (auto& line : read_option_file(given.substr(1), "header"))
            headers.push_back(std::move(line));
    }
    return headers;
}

std::set<long> read_success_statuses(const Config::Handler& options) {
    auto statuses = parse_statuses(
        options.success_statuses.value_or(std::string(default_success_statuses)), 200, 299);
    if (!statuses)
        throw UsageError(
            "success_statuses (--success-statuses) must list statuses from 200 to 299, such as 201,204");
    return std::move(*statuses);
}

std::set<long> read_retry_statuses(const Config::Handler& options) {
    auto statuses = parse_statuses(
        options.retry_statuses.value_or(std::string(default_retry_statuses)), 300, 599);
    if (!statuses)
        throw UsageError("retry_statuses must list statuses from 300 to 599, such as 409,429,5xx");
    return std::move(*statuses);
}

std::optional<Signer> read_signer(const Config::Handler& options) {
    if (options.secret_file)
        return Signer(
            fmt::to_string(fmt::join(read_option_file(*options.secret_file, "secret"), " ")));
    if (!options.secret_env) return std::nullopt;
    // The error omits the name, in case the user has passed the secret in its place.
    const char* secrets = std::getenv(options.secret_env->c_str());
    if (secrets == nullptr)
        throw UsageError("the environment variable that should hold the signing secret is not set");
    return Signer(secrets);
}

} // namespace

PostHandler::PostHandler(Config config)
    : config_(std::move(config)),
      success_statuses_(read_success_statuses(config_.options)),
      retry_statuses_(read_retry_statuses(config_.options)),
      given_headers_(read_given_headers(config_.options)),
      common_headers_(common_headers(given_headers_)),
      signer_(read_signer(config_.options)),
      client_(
          {config_.options.post.value_or(""), config_.options.ca_file,
           config_.timeout.value_or(default_post_timeout)}) {
    const auto& ca_file = config_.options.ca_file;
    const auto is_pem = [](const std::string& line) {
        return line.find("CERTIFICATE-----") != std::string::npos;
    };
    if (ca_file && std::ranges::none_of(read_option_file(*ca_file, "CA"), is_pem))
        throw UsageError(fmt::format("the CA file {} has no certificate in PEM format", *ca_file));
}

std::vector<std::string> PostHandler::headers_of(
    std::string_view body, const Delivery& delivery) const {
    auto headers = common_headers_;
    const auto add = [&](std::string_view name, std::string_view value) {
        if (!value.empty()) headers.push_back(fmt::format("{}: {}", name, value));
    };
    // A row as JSON includes the attempt and the lease, so the key uses only its other columns.
    const auto row_hash = delivery.row_hash();
    const auto id = to_string(delivery.id());
    const auto key = idempotency_key(
        {config_.table, id, delivery.headers(),
         row_hash ? std::string_view(std::to_string(*row_hash)) : body});
    add("Idempotency-Key", key);
    add("Rowq-Id", encode_field_value(id));
    add("Rowq-Attempt", std::to_string(delivery.attempt()));
    add("Rowq-Queue", encode_field_value(delivery.queue()));
    add("Rowq-Kind", encode_field_value(delivery.kind()));
    add("Rowq-Partition-Key", encode_field_value(delivery.partition_key().value_or("")));
    add("Rowq-Headers", encode_field_value(delivery.headers()));
    const auto trace = delivery.trace(); // validated, so it is printable ASCII
    add("traceparent", trace.traceparent);
    add("tracestate", trace.tracestate);
    if (!signer_) return headers;
    const auto timestamp = unix_now().time_since_epoch().count();
    add("webhook-id", key);
    add("webhook-timestamp", std::to_string(timestamp));
    add("webhook-signature", signer_->sign(key, timestamp, body));
    return headers;
}

// Returns what must not be stored or logged of a request with these headers.
std::vector<std::string> PostHandler::secrets_of(std::span<const std::string> headers) const {
    auto secrets = client_.credentials();
    for (const auto& line : given_headers_) {
        std::istringstream words(line.substr(line.find(':') + 1));
        for (std::string word; words >> word;) secrets.push_back(word);
    }
    for (const auto& line : headers) {
        if (const auto signature = field_value(line, "webhook-signature"))
            secrets.emplace_back(*signature);
    }
    return secrets;
}

// The stop token fires as soon as shutdown begins, but a request may use the grace period.
Outcome PostHandler::run(std::string_view body, const Delivery& delivery) {
    auto& reachability = *config_.reachability;
    if (!reachability.problem().empty()) return snooze(reachability.next_delay());
    std::optional<std::chrono::steady_clock::time_point> grace_deadline;
    const auto headers = headers_of(body, delivery);
    // A password at the end of the excerpt can be masked only as a whole.
    const auto max_body = delivery.keeps_result() ? max_value_bytes + 1 : 4 * max_recorded_response;
    const auto reply = client_.post(headers, body, max_body, [&] {
        if (delivery.maybe_lost() || delivery.cancelled()) return true;
        const auto now = std::chrono::steady_clock::now();
        if (!grace_deadline && config_.is_stopping()) grace_deadline = now + config_.grace;
        return grace_deadline && now >= *grace_deadline;
    });
    // Reading the stop token makes the broker release the job without using an attempt, if it is
    // stopping or the lease has expired in an outage.
    if (reply.aborted && delivery.stop_token().stop_requested())
        throw std::runtime_error("the request was aborted");
    if (!reply.connected) {
        if (reply.aborted) return snooze(std::chrono::seconds(0));
        // Only the job that finds an outage has it logged and recorded.
        if (reachability.connection_failed(reply.error)) delivery.set_error(reachability.problem());
        return snooze(reachability.next_delay());
    }
    // An endpoint may send its status first and fail later, so only a complete response counts.
    if (!reply.error.empty()) {
        const auto reason =
            (reply.status == 0
                 ? "no HTTP response: "
                 : fmt::format("incomplete HTTP response with status {}: ", reply.status)) +
            without_secrets(reply.error, secrets_of(headers));
        if (reply.timed_out) throw JobTimeout(reason);
        throw std::runtime_error(reason);
    }
    const auto status_class = classify_status(reply.status, success_statuses_, retry_statuses_);
    const bool is_result = status_class == StatusClass::delivered && delivery.keeps_result();
    if (is_result && reply.body.size() > max_value_bytes) {
        delivery.omit_result(
            "the response exceeds the limit of 1 MiB for a result: return the location of large data instead");
        return ack();
    }

    // The body may quote the payload, so it is stored, but the worker does not print it.
    const auto reason = fmt::format("HTTP status {}", reply.status);
    const auto excerpt = [&] {
        return printable(without_secrets(
            mask_passwords(reply.body).substr(0, max_recorded_response), secrets_of(headers)));
    };
    if (status_class == StatusClass::delivered) {
        if (delivery.log_limit() > 0)
            delivery.log(is_result || reply.body.empty() ? reason : reason + ": " + excerpt());
        delivery.set_result(reply.body);
        return ack();
    }
    const auto answer = excerpt();
    if (status_class == StatusClass::rejected) throw JobFailure(reason, dead_letter(), answer);
    constexpr int too_many_requests = 429;
    const auto delay = parse_retry_after(reply.retry_after, unix_now());
    // The other jobs of the key would each meet the same answer, and use up their attempts.
    if (delay && reply.status == too_many_requests && delivery.partition_key()) {
        if (delivery.log_limit() > 0)
            delivery.log(answer.empty() ? reason : reason + ": " + answer);
        return snooze(
            std::max<std::chrono::microseconds>(*delay, std::chrono::seconds(1)), PauseScope::key);
    }
    throw JobFailure(reason, delay ? std::optional(retry_after(*delay)) : std::nullopt, answer);
}

} // namespace rowq::handlers::post
