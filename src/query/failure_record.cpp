#include "query/failure_record.hpp"

#include "base/sanitize_text.hpp"
#include "base/value_conversions.hpp"
#include "base/worker_name.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rowq::detail::query {

std::shared_ptr<const Failure> failure_record(
    const Table& table, const sql::SettlementPlan::FailureLimits& limits,
    const FailedAttempt& failed) {
    constexpr std::size_t max_message_bytes = 2'000;
    constexpr std::size_t max_name_bytes = 255;
    const auto [attempt, time, message, left_queue] = failed;
    const auto fitted = [&](std::string_view text, std::size_t max_bytes) {
        auto clean = printable(text.substr(0, max_bytes), limits.character_bytes);
        return text.size() <= max_bytes ? clean : shortened(clean + "...", max_bytes - 3);
    };
    auto failure = std::make_shared<Failure>();
    failure->attempt = std::min(attempt, limits.attempt);
    if (table.has(Role::last_error))
        failure->last_error = fitted(message, std::min(max_message_bytes, limits.last_error_bytes));
    if (!table.has(Role::errors)) return failure;
    nlohmann::json entry{
        {"time", format_timestamp(time) + "Z"},
        {"worker", fitted(worker_name(), max_name_bytes)},
        {"message", fitted(message, max_message_bytes)}};
    if (attempt > 0) entry["attempt"] = attempt;
    if (!left_queue.empty()) entry["queue"] = fitted(left_queue, max_name_bytes);
    failure->entry = entry.dump();
    return failure;
}

} // namespace rowq::detail::query
