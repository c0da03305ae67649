// Classifies claim errors and skips the rows that cause them.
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
constexpr int max_refused = 100;

// Maximum number of known unclaimable rows that one claim retries.
constexpr std::size_t max_again = 10;

// Delay before a rejected row is tried again.
constexpr std::chrono::seconds pause{10};
// Shorter delay for a row that was unavailable: another worker may have claimed and released it.
constexpr std::chrono::seconds pause_if_gone{1};

constexpr std::int64_t a_page = 100;

// At this size the set of known rows is cleared, and rows are reported again.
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

bool is_for_a_row(const Queue& queue, const Error& error) {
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
    if (is_for_a_row(queue, error)) return true;
    return queue.database.kind() != db::Kind::sqlite && error.code() == ErrorCode::database &&
           !has_general_cause(error) && !error.sqlstate().empty() &&
           !has_sqlstate_class(error, server_classes);
}

Error unclaimable_error(const Queue& queue, const Id& id, const Error& cause) {
    const auto text =
        fmt::format("the row cannot be claimed and is skipped for now: {}", cause.text());
    return queue.located(Error(cause.code(), text, cause.details()), id);
}

void add_leased(
    std::vector<ClaimedRow>& rows, const sql::Statement& claim, db::Result& found, Timestamp now) {
    rows.reserve(rows.size() + found.rows());
    for (std::size_t i = 0; i < found.rows(); ++i) {
        auto row = read_claimed(claim, found, i);
        if (row.token > now) rows.push_back(std::move(row));
    }
}

std::vector<ClaimedRow> UnclaimableRows::pass(
    const Behind& behind, std::size_t& n, const Take& take) {
    const bool may_pass = !queue_.statements.candidates_behind.empty();
    try {
        auto rows = take(behind, n);
        const bool none_again = rows.empty() && found_none_;
        found_none_ = rows.empty();
        if (!none_again || !may_pass) return rows;
    } catch (const Error& error) {
        if (queue_.table.fifo() || !is_rejected_update(queue_, error)) throw;
    }
    n = 1;
    return may_pass ? take_next(behind, take) : take_next_by_exclusion(take);
}

// For tables whose claims cannot start after a given row, such as those with nullable sort columns.
std::vector<ClaimedRow> UnclaimableRows::take_next_by_exclusion(const Take& take) {
    for (int refused = 1;; ++refused) {
        try {
            return take(std::nullopt, 1);
        } catch (const Error& error) {
            if (!is_rejected_update(queue_, error) || refused == max_refused) throw;
            const auto ask = [&](const db::Call& call) {
                return std::move(queue_.database.write(std::span(&call, 1), limits_).front());
            };
            Candidates due(queue_, ask, std::nullopt);
            due.exclude(skipped_);
            const auto head = due.next(1);
            if (head.rows() == 0) return {};
            skipped_.add(
                query::position_of(queue_.statements.candidates.statement(), head, 0).id, error);
        }
    }
}

std::vector<ClaimedRow> UnclaimableRows::take_next(Behind behind, const Take& take) {
    const auto ask = [&](const db::Call& call) {
        return std::move(queue_.database.write(std::span(&call, 1), limits_).front());
    };
    const auto& statement = queue_.statements.candidates.statement();
    const auto last = last_to_try();
    int refused = 0;
    Candidates due(queue_, ask, behind);
    for (;;) {
        const auto page = due.next(a_page);
        if (page.rows() == 0) return {};
        for (std::size_t i = 0; i < page.rows(); ++i) {
            auto place = query::position_of(statement, page, i);
            const auto known = known_.find(place.id);
            if (known == known_.end() || known->second.next_try <= last) {
                auto rows = try_row(place.id, refused, [&] { return take(behind, 1); });
                if (!rows.empty()) return rows;
            }
            behind = std::move(place);
        }
    }
}

// Returns the latest `next_try` that this claim retries. Thousands of known rows may be due, so
// only the `max_again` most overdue are retried.
UnclaimableRows::Time UnclaimableRows::last_to_try() const {
    const auto now = Time::clock::now();
    std::vector<Time> tries;
    for (const auto& [id, known] : known_) {
        if (known.next_try <= now) tries.push_back(known.next_try);
    }
    if (tries.size() <= max_again) return now;
    const auto last = tries.begin() + (max_again - 1);
    std::ranges::nth_element(tries, last);
    return *last;
}

std::vector<ClaimedRow> UnclaimableRows::try_row(
    const Id& id, int& refused, const std::function<std::vector<ClaimedRow>()>& take) {
    if (known_.size() >= max_known) known_.clear();
    try {
        auto rows = take();
        if (rows.empty()) known_[id].next_try = Time::clock::now() + pause_if_gone;
        return rows;
    } catch (const Error& error) {
        if (!is_rejected_update(queue_, error)) throw;
        auto& known = known_[id];
        known.next_try = Time::clock::now() + pause;
        if (std::exchange(known.refused, true)) return {};
        tell(id, error);
        if (++refused == max_refused) throw;
    }
    return {};
}

void UnclaimableRows::tell(const Id& id, const Error& why) const {
    if (report_) report_(unclaimable_error(queue_, id, why));
}

} // namespace rowq::detail::claim
