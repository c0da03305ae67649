#include "core/engine/claim/skipped_rows.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <span>
#include <utility>

namespace rowq::detail::claim {

namespace {

// SQLSTATE classes of errors that one row can cause: cardinality, data, constraints, check options,
// and exceptions raised by stored routines.
constexpr std::array<std::string_view, 6> row_classes{"21", "22", "23", "44", "45", "P0"};

// SQLSTATE classes of errors in the statement, the session or the server.
constexpr std::array<std::string_view, 13> server_classes{"08", "25", "26", "3D", "40", "42", "53",
                                                          "57", "58", "70", "HY", "XA", "XX"};

// MySQL reports these row errors under the same SQLSTATE as timeouts and I/O errors: invalid or
// missing values, check options, missing partitions, SIGNAL and CHECK constraints.
constexpr std::array<unsigned, 12> mysql_row_errors{1265, 1300, 1364, 1366, 1369, 1411,
                                                    1525, 1526, 1644, 1977, 3819, 3854};

bool has_sqlstate_class(const Error& error, std::span<const std::string_view> classes) {
    return std::ranges::any_of(classes, [&](auto c) { return error.sqlstate().starts_with(c); });
}

bool has_general_cause(const Error& error) {
    return error.connection_lost() || error.retryable() ||
           (error.cause() != ErrorCause::other && error.cause() != ErrorCause::duplicate &&
            error.cause() != ErrorCause::missing_value);
}

// SQLite result codes that one row can cause: SQLITE_ERROR for invalid data such as malformed JSON,
// and SQLITE_CONSTRAINT for constraints and triggers.
constexpr int sqlite_error = 1, sqlite_constraint = 19;

} // namespace

bool is_row_error(const Queue& queue, const Error& error) {
    if (has_general_cause(error)) return false;
    const auto& state = error.sqlstate();
    if (queue.database.kind() != db::Kind::sqlite)
        return has_sqlstate_class(error, row_classes) ||
               std::ranges::count(mysql_row_errors, error.details().error_number) > 0;
    const int code = state.empty() ? 0 : std::stoi(state) & 0xff;
    return error.code() == ErrorCode::database &&
           (code == sqlite_error || code == sqlite_constraint);
}

bool is_rejected_update(const Queue& queue, const Error& error) {
    if (is_row_error(queue, error)) return true;
    return queue.database.kind() != db::Kind::sqlite && error.code() == ErrorCode::database &&
           !has_general_cause(error) && !error.sqlstate().empty() &&
           !has_sqlstate_class(error, server_classes);
}

SkippedRows::SkippedRows(const Queue& queue, ErrorCallback report)
    : queue_(queue), report_(std::move(report)) {}

bool SkippedRows::add(const Id& id, const std::optional<Error>& cause) {
    constexpr std::chrono::seconds retry_delay{10};
    // Spaces out retries, so that thousands of unclaimable rows cannot starve the other jobs.
    constexpr std::chrono::milliseconds retry_spacing{100};
    constexpr std::size_t max_entries = 100'000;

    const auto now = queue_.timeline.now();
    std::unique_lock lock(mutex_);
    if (entries_.size() >= max_entries)
        std::erase_if(entries_, [&](const auto& old) { return old.second.retry_at <= now; });
    last_retry_at_ = std::max<Time>(now + retry_delay, last_retry_at_ + retry_spacing);
    auto& entry = entries_[id];
    entry.retry_at = last_retry_at_;
    if (!cause || !std::exchange(entry.error, cause->what()).empty()) return false;
    lock.unlock();
    const auto text = "the row cannot be claimed and is skipped for now: " + cause->text();
    if (report_) report_(queue_.located(Error(cause->code(), text, cause->details()), id));
    return true;
}

std::vector<Id> SkippedRows::ids() const {
    const auto now = queue_.timeline.now();
    const std::lock_guard lock(mutex_);
    std::vector<Id> skipped;
    if (last_retry_at_ <= now) return skipped;
    for (const auto& [id, entry] : entries_) {
        if (entry.retry_at > now) skipped.push_back(id);
    }
    return skipped;
}

std::map<Id, std::string> SkippedRows::reasons(std::size_t limit) const {
    const auto since = queue_.timeline.now() - std::chrono::seconds(5); // a retry waits for a poll
    const std::lock_guard lock(mutex_);
    std::map<Id, std::string> found;
    for (const auto& [id, entry] : entries_) {
        if (found.size() == limit || last_retry_at_ <= since) break;
        if (entry.retry_at > since)
            found[id] =
                entry.error.empty() ? "a trigger or policy ignores the update" : entry.error;
    }
    return found;
}

void SkippedRows::exclude_from(Inputs& inputs) const {
    const auto skipped = ids();
    if (skipped.empty()) return;
    auto excluded =
        inputs.excluded ? *inputs.excluded : query::ExcludedIds{{}, queue_.dialect.list_of({}), {}};
    excluded.ids.insert(excluded.ids.end(), skipped.begin(), skipped.end());
    excluded.all = queue_.dialect.list_of(excluded.ids);
    inputs.excluded = std::make_shared<const query::ExcludedIds>(std::move(excluded));
}

bool SkippedRows::empty() const {
    const std::lock_guard lock(mutex_);
    return last_retry_at_ <= queue_.timeline.now();
}

} // namespace rowq::detail::claim
