// Claims jobs with file locks. A claim locks a candidate and then reads its row again. Workers
// unlock only after committing, so the second read reveals any concurrent settlement.
#include "claim/file_lock/file_lock_claims.hpp"

#include "claim/candidates.hpp"
#include "claim/detached_claim.hpp"
#include "claim/fifo/round_robin_cursor.hpp"
#include "claim/in_flight_locks.hpp"
#include "claim/settle/settlement.hpp"
#include "claim/settle/settler.hpp"
#include "claim/skipped_rows.hpp"
#include "claim/unclaimable_rows.hpp"
#include "db/file_locks.hpp"
#include "db/retrying.hpp"
#include "sql/sql_builder.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace rowq::detail::claim {

namespace {

// Page size limits. The first page matches the request; later ones grow to get past locked rows.
constexpr std::int64_t smallest_page = 8;
constexpr std::int64_t largest_page = 1'024;

// Once a claim has a job, it skips at most this many rows in search of more, because thousands may
// be waiting for one key.
constexpr std::size_t max_passed = 100;

// SQLite identifiers are case-insensitive for ASCII letters only.
std::string lower(std::string_view name) {
    std::string text(name);
    for (char& c : text) {
        if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    }
    return text;
}

// Member order matters: release the file lock before notifying waiters.
struct Holding {
    InFlightLocks::Entry entry;
    db::FileLock hold;
};

class HeldByFileLock final : public DetachedClaim {
public:
    HeldByFileLock(Content&& c, const Queue& queue, Holding h)
        : DetachedClaim(std::move(c), queue), holding(std::move(h)) {}
    Holding holding;
};

struct HeldCandidate {
    ClaimedRow row;
    Holding holding;
    bool due = false;  // still claimable after it was locked
    bool kept = false; // the database ignored or rejected the update
};
using HeldCandidates = std::vector<HeldCandidate>;

class FileLockClaims final : public Claims {
public:
    FileLockClaims(const Queue& queue, Settler& settler, const Reports& reports)
        : queue_(queue),
          table_(lower(queue.table.relation())),
          skipped_(queue, reports.error),
          reports_(reports),
          outcomes_(settler, queue, reports_) {}

    Claimed claim(std::size_t n, std::stop_token stop) override;
    // Limited because the kernel scans all locks on the file for each lock or unlock.
    std::size_t max_prefetch() const noexcept override { return 100; }
    void settle(Finished finished, bool flush_now) override;
    void settle_batch(std::vector<Finished> batch, bool flush_now) override;
    void release(Held& held, bool unstarted) override;
    void wake(std::string_view) override { cursor_.freed(); }
    void abandon() noexcept override { outcomes_.abandon(); }

private:
    using Ask = Candidates::Ask;

    using Ids = std::set<Id>;
    void claim_from(
        SharedClaimCursor::Begun& begun, std::size_t n, const std::stop_token& stop, Ids& kept,
        Claimed& claimed);
    void claim_heads(std::size_t n, const std::stop_token& stop, Claimed& claimed);
    [[nodiscard]] db::Result read(const db::Call& call) const;
    [[nodiscard]] std::uint64_t number_of(const ClaimedRow& candidate) const;
    struct Wanted {
        std::size_t rows;
        std::size_t& passed; // number of rows skipped so far
        const Ids& kept;
    };
    [[nodiscard]] Position hold(
        db::Result& page, std::size_t& row, Wanted wanted, Claimed& claimed, HeldCandidates& held);
    [[nodiscard]] Holding hold(const ClaimedRow& candidate, bool& blocked);
    void keep(HeldCandidates& held, SmallVector<std::unique_ptr<Held>, 1>& rows) const;
    void take(std::span<HeldCandidate> held);
    void take_together(std::span<HeldCandidate> held);
    void look_again(std::span<HeldCandidate> held, const Ask& ask) const;
    void count_attempts(std::span<HeldCandidate> held, const Ask& ask) const;
    [[nodiscard]] bool is_counted(const ClaimedRow& row, Inputs inputs, const Ask& ask) const;

    const Queue& queue_;
    std::string table_; // lower-cased, so that all spellings share the same locks
    SharedClaimCursor cursor_{queue_};
    RoundRobinCursor round_{queue_};
    InFlightLocks in_flight_{cursor_};
    SkippedRows skipped_;
    const Reports reports_;
    Settler::SettleQueue outcomes_; // declared last: pending outcomes refer to in_flight_
};

Claimed FileLockClaims::claim(std::size_t n, std::stop_token stop) {
    if (queue_.table.all_groups()) {
        Claimed claimed;
        claim_heads(n, stop, claimed);
        return claimed;
    }
    const auto skipped = skipped_.ids();
    // Unclaimable rows are not locked, so that later jobs with the same key can run.
    Ids kept(skipped.begin(), skipped.end());
    for (;;) {
        Claimed claimed;
        auto begun = cursor_.begin();
        try {
            claim_from(begun, n, stop, kept, claimed);
        } catch (const Error&) {
            // Keep the jobs claimed so far. The next claim reports the error if it persists.
            if (claimed.rows.empty()) throw;
        }
        claimed.full = claimed.full || begun.behind();
        if (!claimed.rows.empty() || !claimed.full || stop.stop_requested()) return claimed;
    }
}

// Scans from the cursor. Sets `claimed.full` if it stops before the end of the queue.
void FileLockClaims::claim_from(
    SharedClaimCursor::Begun& begun, std::size_t n, const std::stop_token& stop, Ids& kept,
    Claimed& claimed) {
    Candidates candidates(
        queue_, [&](const db::Call& call) { return read(call); }, begun.behind());
    const auto freed = in_flight_.freed();
    std::size_t passed = 0;
    for (auto size = std::clamp(static_cast<std::int64_t>(n), smallest_page, largest_page);
         !stop.stop_requested(); size = std::min(size * 4, largest_page)) {
        auto page = candidates.next(size);
        if (page.rows() == 0) return;
        for (std::size_t row = 0; row < page.rows();) {
            const auto reached = SharedClaimCursor::Time::clock::now();
            HeldCandidates held;
            auto last = hold(page, row, {n, passed, kept}, claimed, held);
            take(held);
            for (const auto& candidate : held) {
                if (candidate.kept) kept.insert(candidate.row.content.id);
            }
            keep(held, claimed.rows);
            claimed.full = claimed.rows.size() == n || passed >= max_passed;
            if (claimed.full) return begun.found(std::move(last), reached);
        }
        // Restart if a skipped key was released: its next job precedes the rest of this scan.
        claimed.full = claimed.rows.empty() && in_flight_.freed() != freed;
        if (claimed.full) return;
    }
}

// For subscriptions to all FIFO groups: locks each group with a due head, then rechecks the head.
// The table does not show which jobs are in flight, so busy groups are detected by their locks.
void FileLockClaims::claim_heads(std::size_t n, const std::stop_token& stop, Claimed& claimed) {
    RoundRobinCursor::Way way(round_, [&](const db::Call& call) { return read(call); });
    while (claimed.rows.size() < n && !stop.stop_requested()) {
        const auto groups = way.next(n - claimed.rows.size());
        if (groups.empty()) return;
        HeldCandidates held;
        auto inputs = queue_.inputs();
        for (const auto& group : groups) {
            inputs.group = group;
            auto found = read(queue_.statements.candidates.call(inputs));
            if (found.rows() == 0) continue;
            auto candidate = read_claimed(queue_.statements.candidates.statement(), found, 0);
            auto holding = hold(candidate, claimed.blocked);
            if (holding.hold) held.push_back({std::move(candidate), std::move(holding)});
        }
        take(held);
        keep(held, claimed.rows);
        way.end_here();
    }
    claimed.full = true;
}

// Locks candidates from `page`, starting at `row`, until it has enough or has skipped `max_passed`
// rows. Returns the position of the last row examined.
Position FileLockClaims::hold(
    db::Result& page, std::size_t& row, Wanted wanted, Claimed& claimed, HeldCandidates& held) {
    const auto& statement = queue_.statements.candidates.statement();
    const std::size_t before = claimed.rows.size();
    held.reserve(std::min(page.rows() - row, wanted.rows - before));
    ClaimedRow last;
    bool last_is_held = false;
    while (row < page.rows() && before + held.size() < wanted.rows && wanted.passed < max_passed) {
        auto candidate = read_claimed(statement, page, row++);
        auto holding = wanted.kept.contains(candidate.content.id)
                           ? Holding{}
                           : hold(candidate, claimed.blocked);
        last_is_held = bool(holding.hold);
        if (last_is_held) {
            held.push_back({std::move(candidate), std::move(holding)});
        } else {
            last = std::move(candidate);
            if (before + held.size() > 0) ++wanted.passed;
        }
    }
    return place_of(last_is_held ? held.back().row : last);
}

void FileLockClaims::keep(HeldCandidates& held, SmallVector<std::unique_ptr<Held>, 1>& rows) const {
    for (auto& [row, holding, due, kept] : held) {
        if (!due) continue;
        if (!queue_.group.empty()) row.content.queue = queue_.group;
        rows.push_back(
            std::make_unique<HeldByFileLock>(std::move(row.content), queue_, std::move(holding)));
    }
}

db::Result FileLockClaims::read(const db::Call& call) const {
    return std::move(queue_.database.read(std::span(&call, 1)).front());
}

// Lower-cases a group name and trims trailing spaces, so that names that a collation treats as
// equal share a lock. With a stricter collation, such groups merely run one at a time.
std::string folded(std::string_view group) {
    group.remove_suffix(group.size() - (group.find_last_not_of(' ') + 1));
    return sql::lower(group);
}

std::uint64_t FileLockClaims::number_of(const ClaimedRow& candidate) const {
    if (queue_.table.strategy() == ClaimStrategy::advisory)
        return lock_number({"key:", candidate.key});
    if (queue_.table.ordered_by_key())
        return lock_number(
            {"key:", table_, "\n", folded(queue_.group), "\n",
             folded(candidate.content.partition_key.value_or(""))});
    if (queue_.table.fifo()) {
        const auto& group = queue_.group.empty() ? candidate.content.queue : queue_.group;
        return lock_number({"group:", table_, "\n", folded(group)});
    }
    return lock_number({"row:", table_, "\n", rowq::to_string(candidate.content.id)});
}

// Tries to lock the candidate. The result has no lock if it is already taken.
Holding FileLockClaims::hold(const ClaimedRow& candidate, bool& blocked) {
    const std::uint64_t number = number_of(candidate);
    bool waits = false;
    Holding holding{in_flight_.enter(number, candidate.content.id, waits), {}};
    blocked |= waits;
    if (!holding.entry) return {};
    auto hold = queue_.database.file_locks()->try_lock(number);
    blocked |= !hold;
    if (hold) holding.hold = std::move(*hold);
    return holding;
}

// If the database rejects the update, bisects the rows to find and skip those at fault.
void FileLockClaims::take(std::span<HeldCandidate> held) {
    try {
        return take_together(held);
    } catch (const Error& error) {
        if (queue_.statements.take.empty() || !is_rejected_update(queue_, error)) throw;
        if (held.size() == 1) {
            held[0].due = false;
            held[0].kept = true;
            return skipped_.add(held[0].row.content.id, error);
        }
    }
    take(held.first(held.size() / 2));
    take(held.subspan(held.size() / 2));
}

void FileLockClaims::take_together(std::span<HeldCandidate> held) {
    if (held.empty()) return;
    if (queue_.statements.take.empty())
        return look_again(held, [&](const db::Call& call) { return read(call); });
    db::retrying(queue_.database, [&] {
        return queue_.database.transact([&](db::Transaction& transaction) {
            const auto ask = [&](const db::Call& call) {
                return std::move(transaction.run(std::span(&call, 1)).front());
            };
            look_again(held, ask);
            count_attempts(held, ask);
            return transaction.finish({});
        });
    });
}

// Reads the locked candidates again and marks those that are still due.
void FileLockClaims::look_again(std::span<HeldCandidate> held, const Ask& ask) const {
    std::vector<Id> ids;
    ids.reserve(held.size());
    for (auto& candidate : held) {
        candidate.due = candidate.kept = false;
        ids.push_back(candidate.row.content.id);
    }
    auto inputs = queue_.inputs();
    inputs.ids = queue_.dialect.list_of(ids);
    const auto& statement = queue_.statements.still_due;
    auto found = ask(statement.call(inputs));
    auto place = held.begin();
    for (std::size_t i = 0; i < found.rows(); ++i) {
        auto row = read_claimed(statement.statement(), found, i);
        // Results are usually in candidate order, so search from the previous match.
        const auto is_it = [&](const auto& c) { return c.row.content.id == row.content.id; };
        place = std::find_if(place, held.end(), is_it);
        if (place == held.end()) place = std::find_if(held.begin(), held.end(), is_it);
        if (place == held.end() || place->row.key != row.key ||
            place->row.content.queue != row.content.queue ||
            (queue_.table.ordered_by_key() &&
             place->row.content.partition_key != row.content.partition_key))
            continue;
        place->row.content = std::move(row.content);
        place->due = true;
    }
}

void FileLockClaims::count_attempts(std::span<HeldCandidate> held, const Ask& ask) const {
    std::vector<Id> ids;
    ids.reserve(held.size());
    for (const auto& candidate : held) {
        if (candidate.due) ids.push_back(candidate.row.content.id);
    }
    if (ids.empty()) return;
    auto inputs = queue_.inputs();
    inputs.ids = queue_.dialect.list_of(ids);
    const auto taken = ask(queue_.statements.take.call(inputs));
    if (taken.affected == static_cast<std::int64_t>(ids.size())) return;
    for (auto& candidate : held) {
        if (!candidate.due) continue;
        candidate.due = is_counted(candidate.row, inputs, ask);
        candidate.kept = !candidate.due;
    }
}

// Checks that the attempt was incremented; a trigger may have ignored the update.
bool FileLockClaims::is_counted(const ClaimedRow& row, Inputs inputs, const Ask& ask) const {
    inputs.ids = queue_.dialect.list_of(std::span(&row.content.id, 1));
    const auto& statement = queue_.statements.still_due;
    auto found = ask(statement.call(inputs));
    return found.rows() > 0 &&
           read_claimed(statement.statement(), found, 0).content.attempt > row.content.attempt;
}

// If the database is unavailable, the settlement is retried for the length of a lease.
void FileLockClaims::settle(Finished finished, bool flush_now) {
    if (settle_with_writes(queue_, reports_, finished, {}, [&](Held& held, bool unstarted) {
            release(held, unstarted);
        }))
        return;
    outcomes_.add({std::move(finished), {queue_.clock.now() + queue_.lease}}, flush_now);
}

void FileLockClaims::settle_batch(std::vector<Finished> batch, bool flush_now) {
    std::vector<Settler::SettleQueue::Arrival> outcomes;
    const auto until = queue_.clock.now() + queue_.lease;
    for (auto& finished : batch) outcomes.push_back({std::move(finished), {until}});
    outcomes_.add(std::move(outcomes), flush_now);
}

void FileLockClaims::release(Held& held, bool unstarted) {
    static_cast<HeldByFileLock&>(held).loan.reset();
    const Holding holding = std::move(static_cast<HeldByFileLock&>(held).holding);
    if (!unstarted || queue_.statements.release.empty()) return;
    auto inputs = queue_.inputs();
    inputs.id = held.content.id;
    const std::array calls{queue_.statements.release.call(inputs)};
    static_cast<void>(queue_.database.write(calls));
}

} // namespace

std::unique_ptr<Claims> file_lock_claims(
    const Queue& queue, Settler& settler, const Reports& reports) {
    return std::make_unique<FileLockClaims>(queue, settler, reports);
}

std::uint64_t lock_number(std::initializer_list<std::string_view> text) noexcept {
    std::uint64_t hash = 0xcbf29ce484222325U;
    for (const auto part : text) {
        for (const char c : part) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3U;
    }
    hash = (hash ^ (hash >> 33U)) * 0xff51afd7ed558ccdU;
    hash = (hash ^ (hash >> 33U)) * 0xc4ceb9fe1a85ec53U;
    return (hash ^ (hash >> 33U)) & 0x7fffffffffffffffU;
}

} // namespace rowq::detail::claim
