// Formats rowq::Error as one line: the message, its context and the server's error text.
#include <rowq/error.hpp>
#include <rowq/internal/text.hpp>

#include <array>
#include <utility>

namespace rowq {

namespace {

constexpr std::size_t max_server_text = 500;

std::string in_quotes(std::string_view name) { return std::string("\"").append(name) + '"'; }

std::string full_text(std::string_view text, const Error::Details& details) {
    std::string context;
    const auto add = [&context](std::string_view word, std::string_view name) {
        if (!context.empty()) context += ", ";
        context.append(word).append(name);
    };
    if (!details.table.empty()) add("table ", in_quotes(details.table));
    if (!details.subscription.empty() && details.subscription != details.table)
        add("subscription ", in_quotes(details.subscription));
    if (details.job_id) add("job ", shortened(to_string(*details.job_id), max_server_text));
    if (!details.server_text.empty() || !details.sqlstate.empty()) {
        context.append(context.empty() ? "" : "; ").append("the server says:");
        if (!details.server_text.empty())
            context.append(" ").append(shortened(details.server_text, max_server_text));
        if (!details.sqlstate.empty()) context.append(" [").append(details.sqlstate).append("]");
    }
    std::string line(text);
    if (!context.empty()) line.append(" (").append(context).append(")");
    return on_one_line(std::move(line));
}

} // namespace

std::string_view to_string(ErrorCode code) noexcept {
    static constexpr std::array<std::string_view, 17> names{
        "connect",
        "schema",
        "invalid_config",
        "missing_driver",
        "server_too_old",
        "already_subscribed",
        "database",
        "lease_lost",
        "lock_lost",
        "batch_rolled_back",
        "transaction_escaped",
        "listen",
        "publish",
        "header",
        "no_route",
        "closed",
        "not_found"};
    return names.at(static_cast<std::size_t>(code));
}

Error::Error(ErrorCode code, std::string_view text) : Error(code, text, Details{}) {}

Error::Error(ErrorCode code, std::string_view text, Details details)
    : std::runtime_error(full_text(text, details)),
      code_(code),
      what_(std::make_shared<const std::string>(std::runtime_error::what())),
      text_(std::make_shared<const std::string>(text)),
      details_(std::make_shared<const Details>(std::move(details))) {}

Error Error::at(
    std::string_view table, std::string_view subscription, std::optional<Id> job_id) const {
    Details located = *details_;
    if (located.table.empty()) located.table = table;
    if (located.subscription.empty()) located.subscription = subscription;
    if (!located.job_id) located.job_id = std::move(job_id);
    return {code_, *text_, std::move(located)};
}

} // namespace rowq
