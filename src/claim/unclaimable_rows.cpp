#include "claim/unclaimable_rows.hpp"

#include "claim/candidates.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace rowq::detail::claim {

namespace {

// A claim fails after this many newly rejected rows, because the cause is then unlikely to be the
// rows. The next claim skips them and gets further.
constexpr int max_rejected = 100;

// Maximum number of known unclaimable rows that one claim retries.
constexpr std::size_t max_retried_rows = 10;

// Delay before a rejected row is tried again.
constexpr std::chrono::seconds rejected_row_delay{10};
// Shorter delay for a row that was unavailable: another worker may have claimed and released it.
constexpr std::chrono::seconds missing_row_delay{1};

constexpr std::int64_t candidate_page_size = 100;

// Once this many unclaimable rows are remembered, all are forgotten and may be reported again.
constexpr std::size_t max_known = 100'000;

// SQLSTATE classes of errors that one row can cause: cardinality, data, constraints, check options,
// and exceptions raised by stored routines.
constexpr std::array<std::string_view, 6> row_classes{"21", "22", "23", "44", "45", "P0"};

// SQLSTATE classes of errors in the statement, the session or the server.
constexpr std::array<std::string_view, 13> server_classes{"08", "25", "26", "3D", "40", "42", "53",
                                                          "57", "58", "70", "HY", "XA", "XX"};

// MySQL reports these row errors under the same SQLSTATE as timeouts and I/O errors: invalid or
// missing values, check options, missing partitions, SIGNAL and CHECK constraints. The driver
// appends the error number to the server's text.
constexpr std::array<std::string_view, 12> mysql_row_errors{"(1265)", "(1300)", "(1364)", "(1366)",
                                                            "(1369)", "(1411)", "(1525)", "(1526)",
                                                            "(1644)", "(1977)", "(3819)", "(3854)"};

bool has_sqlstate_class(const Error& error, std::span<const std::string_view> classes) {
    return std::ranges::any_of(classes, [&](auto c) { return error.sqlstate().starts_with(c); });
}

bool has_general_cause(const Error& error) {
    return error.connection_lost() || error.retryable() ||
           (error.cause() != ErrorCause::other && error.cause() != ErrorCause::duplicate);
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
               std::ranges::any_of(mysql_row_errors, [&](auto number) {
                   return error.details().server_text.ends_with(number);
               });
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

Error unclaimable_error(const Queue& queue, const Id& id, const Error& cause) {
    const auto text =
        fmt::format("the row cannot be claimed and is skipped for now: {}", cause.text());
    return queue.located(Error(cause.code(), text, cause.details()), id);
}

std::vector<ClaimedRow> UnclaimableRows::claim(
    const Scope& scope, const Cursor& cursor, std::size_t& n, const TryClaim& try_claim) {
    const auto& scan = scan_of(scope);
    const bool can_resume = scan && scan->after_cursor;
    try {
        auto rows = try_claim(cursor, n);
        const bool none_again = rows.empty() && found_none_;
        found_none_ = rows.empty();
        if (!none_again || !can_resume) return rows;
    } catch (const Error& error) {
        if (queue_.table.fifo() || !is_rejected_update(queue_, error)) throw;
    }
    n = 1;
    return can_resume ? claim_next(scope, cursor, try_claim)
                      : claim_next_by_exclusion(scope, try_claim);
}

// For tables whose claims cannot start after a given row, such as those with nullable sort columns.
std::vector<ClaimedRow> UnclaimableRows::claim_next_by_exclusion(
    const Scope& scope, const TryClaim& try_claim) {
    const auto& scan = scan_of(scope).value();
    for (int rejected = 1;; ++rejected) {
        try {
            return try_claim(std::nullopt, 1);
        } catch (const Error& error) {
            if (!is_rejected_update(queue_, error) || rejected == max_rejected) throw;
            Candidates due(
                queue_, scan, query::run_in(queue_.database, limits_), std::nullopt, scope);
            due.exclude(skipped_);
            const auto head = due.next(1);
            if (head.rows() == 0) return {};
            skipped_.add(query::position_of(scan.from_head, head, 0).id, error);
        }
    }
}

std::vector<ClaimedRow> UnclaimableRows::claim_next(
    const Scope& scope, Cursor cursor, const TryClaim& try_claim) {
    const auto& scan = scan_of(scope).value();
    const auto last = last_to_try();
    int rejected = 0;
    Candidates due(queue_, scan, query::run_in(queue_.database, limits_), cursor, scope);
    for (;;) {
        const auto page = due.next(candidate_page_size);
        if (page.rows() == 0) return {};
        for (std::size_t i = 0; i < page.rows(); ++i) {
            auto position = query::position_of(scan.from_head, page, i);
            const auto known = known_.find(position.id);
            if (known == known_.end() || known->second.next_try <= last) {
                auto rows = try_row(position.id, rejected, [&] { return try_claim(cursor, 1); });
                if (!rows.empty()) return rows;
            }
            cursor = std::move(position);
        }
    }
}

// Returns the latest `next_try` that this claim retries. Thousands of known rows may be due, so
// only the `max_retried_rows` most overdue are retried.
UnclaimableRows::Time UnclaimableRows::last_to_try() const {
    const auto now = Time::clock::now();
    std::vector<Time> tries;
    for (const auto& [id, known] : known_) {
        if (known.next_try <= now) tries.push_back(known.next_try);
    }
    if (tries.size() <= max_retried_rows) return now;
    const auto last = tries.begin() + (max_retried_rows - 1);
    std::ranges::nth_element(tries, last);
    return *last;
}

std::vector<ClaimedRow> UnclaimableRows::try_row(
    const Id& id, int& rejected, const std::function<std::vector<ClaimedRow>()>& try_claim) {
    if (known_.size() >= max_known) known_.clear();
    try {
        auto rows = try_claim();
        if (rows.empty()) known_[id].next_try = Time::clock::now() + missing_row_delay;
        return rows;
    } catch (const Error& error) {
        if (!is_rejected_update(queue_, error)) throw;
        auto& known = known_[id];
        known.next_try = Time::clock::now() + rejected_row_delay;
        if (std::exchange(known.rejected, true)) return {};
        if (report_) report_(unclaimable_error(queue_, id, error));
        if (++rejected == max_rejected) throw;
    }
    return {};
}

} // namespace rowq::detail::claim
