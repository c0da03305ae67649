// Claims jobs with file locks. A claim locks a candidate and then reads its row again. Workers
// unlock only after committing, so the second read reveals any concurrent settlement.
#include "core/engine/claim/file_lock/file_lock_claims.hpp"

#include "core/engine/claim/candidates.hpp"
#include "core/engine/claim/detached_claim.hpp"
#include "core/engine/claim/fifo/sequences.hpp"
#include "core/engine/claim/settle/settlement.hpp"
#include "core/foundation/base/stable_hash.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/sql/text.hpp"

#include <algorithm>
#include <set>
#include <span>
#include <string>
#include <utility>

namespace rowq::detail::claim {

namespace {

// Page size limits. The first page matches the request; later ones grow to get past locked rows.
constexpr std::int64_t smallest_page = 8;
constexpr std::int64_t largest_page = 1'024;

// Once a claim has a job, it skips at most this many rows in search of more, because thousands may
// be waiting for one key.
constexpr std::size_t max_skipped_rows = 100;

// Member order matters: release the file lock before notifying waiters.
struct TrackedLock {
    InFlightLocks::Entry entry;
    db::FileLock file;
    db::FileLock row = {}; // held in addition if `file` locks a FIFO group
};

class FileLockClaim final : public DetachedClaim {
public:
    FileLockClaim(Content&& c, const Queue& queue, TrackedLock h)
        : DetachedClaim(std::move(c), queue), lock(std::move(h)) {}
    TrackedLock lock;
    std::shared_ptr<TrackedLock>
        group; // in a sequence, whose jobs all keep the lock of their group
};

struct LockedCandidate {
    ClaimedRow row;
    TrackedLock lock;
    bool due = false;         // still claimable after it was locked
    bool unclaimable = false; // the database ignored or rejected the update
};
using LockedCandidates = std::vector<LockedCandidate>;

class FileLockClaims final : public DetachedClaims {
public:
    using DetachedClaims::DetachedClaims;

    ClaimResult claim(const ClaimRequest& request) override;
    // Limited because the kernel scans all locks on the file for each lock or unlock.
    std::size_t max_prefetch() const noexcept override { return 100; }
    void release(ClaimedJob& held, bool unstarted) override;

private:
    using Ids = std::set<Id>;
    void claim_from(
        Scan& scan, std::size_t n, const std::stop_token& stop, Ids& unclaimable,
        ClaimResult& claimed);
    [[nodiscard]] ClaimResult claim_jobs(const ClaimRequest& request);
    [[nodiscard]] std::size_t extend(
        FileLockClaim& head, const Filter& filter, std::size_t n, ClaimResult& claimed);
    void claim_heads(const ClaimRequest& request, ClaimResult& claimed);
    [[nodiscard]] std::uint64_t number_of(const ClaimedRow& candidate) const;
    [[nodiscard]] std::uint64_t row_number_of(const ClaimedRow& candidate) const;
    struct ScanLimits {
        std::size_t rows;
        std::size_t& skipped; // number of rows skipped so far
        const Ids& unclaimable;
    };
    [[nodiscard]] Position lock_page(
        db::Result& page, std::size_t& row, ScanLimits limits, ClaimResult& claimed,
        LockedCandidates& held);
    [[nodiscard]] TrackedLock try_lock(const ClaimedRow& candidate, bool& blocked);
    void collect_due(LockedCandidates& held, ClaimResult& claimed) const;
    void claim_locked(const Filter& filter, std::span<LockedCandidate> held);
    void claim_together(const Filter& filter, std::span<LockedCandidate> held);
    void recheck(const Filter& filter, std::span<LockedCandidate> held, const RunCall& run) const;
    void count_attempts(
        const Filter& filter, std::span<LockedCandidate> held, const RunCall& run) const;
    [[nodiscard]] bool is_counted(const ClaimedRow& row, Inputs inputs, const RunCall& run) const;

    const sql::FileLockPlan& plan_ = std::get<sql::FileLockPlan>(queue_.plan.claim);
    const RunCall read_ = [this](const db::Call& call) {
        return std::move(queue_.database.read({&call, 1}).front());
    };
    std::string table_ = sql::lower(queue_.table.relation()); // all spellings share the same locks
};

ClaimResult FileLockClaims::claim(const ClaimRequest& request) {
    auto claimed = claim_jobs(request);
    if (!queue_.plan.sequences) return claimed;
    auto heads = std::exchange(claimed.rows, {});
    OrderedBatch batch;
    batch.full = !heads.empty();
    for (std::size_t i = 0; i < heads.size(); ++i) {
        const auto share = (request.limit - claimed.rows.size()) / (heads.size() - i);
        auto& head = static_cast<FileLockClaim&>(*heads[i]);
        claimed.rows.push_back(std::move(heads[i]));
        batch.lengths.push_back(share > 1 ? extend(head, request.filter, share, claimed) : 1);
    }
    return batch.linked(std::move(claimed));
}

// Appends the jobs that follow `head`, and returns the length of their sequence, at most `n`.
std::size_t FileLockClaims::extend(
    FileLockClaim& head, const Filter& filter, std::size_t n, ClaimResult& claimed) {
    auto inputs = queue_.inputs(filter);
    inputs.queue = queue_.group_of(head.content);
    inputs.limit = static_cast<std::int64_t>(n);
    const auto call = query::bind(queue_.plan.sequences->first_jobs, inputs);
    std::map<Id, db::FileLock> locks;
    for (const auto& row : read_sequence(queue_, read_(call))) {
        if (row.content.id == head.content.id) continue;
        if (auto lock = queue_.database.file_locks()->try_lock(row_number_of(row)))
            locks.emplace(row.content.id, std::move(*lock));
    }
    auto rows = read_sequence(queue_, read_(call));
    if (rows.empty() || rows.front().content.id != head.content.id) return 1;
    head.group = std::make_shared<TrackedLock>(std::move(head.lock));
    std::size_t length = 1;
    for (; length < rows.size() && locks.contains(rows[length].content.id); ++length) {
        TrackedLock lock{{}, std::move(locks.at(rows[length].content.id))};
        auto job = std::make_unique<FileLockClaim>(
            std::move(rows[length].content), queue_, std::move(lock));
        job->group = head.group;
        claimed.rows.push_back(std::move(job));
    }
    return length;
}

ClaimResult FileLockClaims::claim_jobs(const ClaimRequest& request) {
    const auto& stop = request.stop;
    if (fifo_group_cursor_) {
        ClaimResult claimed;
        claim_heads(request, claimed);
        return claimed;
    }
    const auto skipped = skipped_.ids();
    // Unclaimable rows are not locked, so that later jobs with the same key can run.
    Ids unclaimable(skipped.begin(), skipped.end());
    for (;;) {
        ClaimResult claimed;
        Scan scan(cursor_, request.filter);
        try {
            claim_from(scan, request.limit, stop, unclaimable, claimed);
        } catch (const Error&) {
            // Keep the jobs claimed so far. The next claim reports the error if it persists.
            if (claimed.rows.empty()) throw;
        }
        claimed.full = claimed.full || scan.is_partial();
        if (!claimed.rows.empty() || !claimed.full || stop.stop_requested()) return claimed;
    }
}

// Scans from the cursor. Sets `claimed.full` if it stops before the end of the queue.
void FileLockClaims::claim_from(
    Scan& scan, std::size_t n, const std::stop_token& stop, Ids& unclaimable,
    ClaimResult& claimed) {
    const auto& plan = queue_.claim_plan<sql::FileLockPlan>(scan.filter());
    Candidates candidates(queue_, plan.candidates, read_, scan.after(), scan.filter());
    const auto freed = in_flight_.freed();
    std::size_t skipped = 0;
    for (auto size = std::clamp(static_cast<std::int64_t>(n), smallest_page, largest_page);
         !stop.stop_requested(); size = std::min(size * 4, largest_page)) {
        auto page = candidates.next(size);
        if (page.rows() == 0) return;
        for (std::size_t row = 0; row < page.rows();) {
            const auto reached = queue_.timeline.now();
            LockedCandidates held;
            auto last = lock_page(page, row, {n, skipped, unclaimable}, claimed, held);
            claim_locked(scan.filter().after(claimed.bytes), held);
            std::size_t bytes = claimed.bytes;
            for (const auto& candidate : held) {
                if (candidate.unclaimable) unclaimable.insert(candidate.row.content.id);
                if (candidate.due && (bytes += candidate.row.bytes) >= scan.filter().max_bytes)
                    last = position_of(candidate.row); // the later ones were not read
            }
            collect_due(held, claimed);
            claimed.full = claimed.rows.size() == n || skipped >= max_skipped_rows ||
                           claimed.bytes >= scan.filter().max_bytes;
            if (claimed.full) return scan.finish(std::move(last), true, reached);
        }
        // Restart if a skipped key was released: its next job precedes the rest of this scan.
        claimed.full = claimed.rows.empty() && in_flight_.freed() != freed;
        if (claimed.full) return;
    }
}

// For subscriptions to all FIFO groups: locks each group with a due head, then rechecks the head.
// The table does not show which jobs are in flight, so busy groups are detected by their locks.
void FileLockClaims::claim_heads(const ClaimRequest& request, ClaimResult& claimed) {
    const std::size_t n = request.limit;
    const auto& stop = request.stop;
    const auto& filter = request.filter;
    RoundRobinCursor::Pass pass(
        *fifo_group_cursor_, filter, [&](auto calls) { return queue_.database.read(calls); });
    while (claimed.rows.size() < n && claimed.bytes < filter.max_bytes && !stop.stop_requested()) {
        const auto groups = pass.next(n - claimed.rows.size());
        if (groups.empty()) return;
        LockedCandidates held;
        auto inputs = queue_.inputs(filter);
        for (const auto& group : groups) {
            inputs.queue = group;
            auto found = read_(query::bind(plan_.candidates.from_head, inputs));
            if (found.rows() == 0) continue;
            auto candidate = read_claimed(plan_.candidates.from_head, found, 0);
            auto lock = try_lock(candidate, claimed.blocked);
            if (lock.file) held.push_back({std::move(candidate), std::move(lock)});
        }
        claim_locked(filter.after(claimed.bytes), held);
        collect_due(held, claimed);
        pass.save_position();
    }
    claimed.full = true;
}

// Locks candidates from `page`, starting at `row`, until it has enough or has skipped
// `max_skipped_rows` rows. Returns the position of the last row examined.
Position FileLockClaims::lock_page(
    db::Result& page, std::size_t& row, ScanLimits limits, ClaimResult& claimed,
    LockedCandidates& held) {
    const auto& statement = plan_.candidates.from_head;
    const std::size_t before = claimed.rows.size();
    held.reserve(std::min(page.rows() - row, limits.rows - before));
    ClaimedRow last;
    bool last_is_held = false;
    while (row < page.rows() && before + held.size() < limits.rows &&
           limits.skipped < max_skipped_rows) {
        auto candidate = read_claimed(statement, page, row++);
        auto lock = limits.unclaimable.contains(candidate.content.id)
                        ? TrackedLock{}
                        : try_lock(candidate, claimed.blocked);
        last_is_held = bool(lock.file);
        if (last_is_held) {
            held.push_back({std::move(candidate), std::move(lock)});
        } else {
            last = std::move(candidate);
            if (before + held.size() > 0) ++limits.skipped;
        }
    }
    return position_of(last_is_held ? held.back().row : last);
}

void FileLockClaims::collect_due(LockedCandidates& held, ClaimResult& claimed) const {
    for (auto& [row, lock, due, unclaimable] : held) {
        if (!due) continue;
        if (!queue_.name.empty()) row.content.queue = queue_.name;
        claimed.bytes += row.bytes;
        claimed.rows.push_back(
            std::make_unique<FileLockClaim>(std::move(row.content), queue_, std::move(lock)));
    }
}

// Lower-cases a group name and trims trailing spaces, so that names that a collation treats as
// equal share a lock. With a stricter collation, such groups merely run one at a time.
std::string folded(std::string_view group) {
    group.remove_suffix(group.size() - (group.find_last_not_of(' ') + 1));
    return sql::lower(group);
}

std::uint64_t FileLockClaims::number_of(const ClaimedRow& candidate) const {
    if (queue_.table.strategy() == ClaimStrategy::advisory) return key_lock_number(candidate.key);
    if (queue_.table.ordered_by_key())
        return stable_hash(
            {"key:", table_, "\n", folded(queue_.name), "\n",
             folded(candidate.content.partition_key.value_or(""))});
    if (queue_.table.fifo()) {
        const auto& group = queue_.name.empty() ? candidate.content.queue : queue_.name;
        return stable_hash({"group:", table_, "\n", folded(group)});
    }
    return row_number_of(candidate);
}

std::uint64_t FileLockClaims::row_number_of(const ClaimedRow& candidate) const {
    return row_lock_number(table_, candidate.content.id);
}

// Tries to lock the candidate. The result has no lock if it is already taken.
TrackedLock FileLockClaims::try_lock(const ClaimedRow& candidate, bool& blocked) {
    const std::uint64_t number = number_of(candidate);
    bool waits = false;
    TrackedLock lock{in_flight_.enter(number, candidate.content.id, waits), {}};
    blocked |= waits;
    if (!lock.entry) return {};
    auto file = queue_.database.file_locks()->try_lock(number);
    // A worker without FIFO order does not look at the group's lock.
    if (file && queue_.table.fifo()) {
        auto row = queue_.database.file_locks()->try_lock(row_number_of(candidate));
        if (row)
            lock.row = std::move(*row);
        else
            file.reset();
    }
    blocked |= !file;
    if (file) lock.file = std::move(*file);
    return lock;
}

// If the database rejects the update, bisects the rows to find and skip those at fault.
void FileLockClaims::claim_locked(const Filter& filter, std::span<LockedCandidate> held) {
    try {
        return claim_together(filter, held);
    } catch (const Error& error) {
        if (!plan_.count_attempts || !is_rejected_update(queue_, error)) throw;
        if (held.size() == 1) {
            held[0].due = false;
            held[0].unclaimable = true;
            skipped_.add(held[0].row.content.id, error);
            return;
        }
    }
    claim_locked(filter, held.first(held.size() / 2));
    claim_locked(filter, held.subspan(held.size() / 2));
}

void FileLockClaims::claim_together(const Filter& filter, std::span<LockedCandidate> held) {
    if (held.empty()) return;
    if (!plan_.count_attempts) return recheck(filter, held, read_);
    db::retry_on_conflict(queue_.database, [&] {
        return queue_.database.transact([&](db::Transaction& transaction) {
            const auto run = query::run_in(transaction);
            recheck(filter, held, run);
            count_attempts(filter, held, run);
            return transaction.finish({});
        });
    });
}

// Reads the locked candidates again, as far as they fit, and marks those that are still due.
void FileLockClaims::recheck(
    const Filter& filter, std::span<LockedCandidate> held, const RunCall& run) const {
    std::vector<Id> ids;
    ids.reserve(held.size());
    for (auto& candidate : held) {
        candidate.due = candidate.unclaimable = false;
        ids.push_back(candidate.row.content.id);
    }
    auto inputs = queue_.inputs(filter);
    inputs.ids = queue_.dialect.list_of(ids);
    const auto& statement = plan_.recheck;
    auto call = query::bind(statement, inputs);
    call.max_bytes = filter.max_bytes;
    auto found = run(call);
    auto match = held.begin();
    for (std::size_t i = 0; i < found.rows(); ++i) {
        auto row = read_claimed(statement, found, i);
        // Results are usually in candidate order, so search from the previous match.
        const auto is_it = [&](const auto& c) { return c.row.content.id == row.content.id; };
        match = std::find_if(match, held.end(), is_it);
        if (match == held.end()) match = std::find_if(held.begin(), held.end(), is_it);
        if (match == held.end() || match->row.key != row.key ||
            match->row.content.queue != row.content.queue ||
            (queue_.table.ordered_by_key() &&
             match->row.content.partition_key != row.content.partition_key))
            continue;
        match->row.content = std::move(row.content);
        match->row.bytes = row.bytes;
        match->due = true;
    }
}

void FileLockClaims::count_attempts(
    const Filter& filter, std::span<LockedCandidate> held, const RunCall& run) const {
    std::vector<Id> ids;
    ids.reserve(held.size());
    for (const auto& candidate : held) {
        if (candidate.due) ids.push_back(candidate.row.content.id);
    }
    if (ids.empty()) return;
    auto inputs = queue_.inputs(filter);
    inputs.ids = queue_.dialect.list_of(ids);
    const auto counted = run(query::bind(plan_.count_attempts.value(), inputs));
    if (counted.affected == static_cast<std::int64_t>(ids.size())) return;
    for (auto& candidate : held) {
        if (!candidate.due) continue;
        candidate.due = is_counted(candidate.row, inputs, run);
        candidate.unclaimable = !candidate.due;
    }
}

// Checks that the attempt was incremented; a trigger may have ignored the update.
bool FileLockClaims::is_counted(const ClaimedRow& row, Inputs inputs, const RunCall& run) const {
    inputs.ids = queue_.dialect.list_of(std::span(&row.content.id, 1));
    const auto& statement = plan_.recheck;
    auto found = run(query::bind(statement, inputs));
    return found.rows() > 0 &&
           read_claimed(statement, found, 0).content.attempt > row.content.attempt;
}

void FileLockClaims::release(ClaimedJob& held, bool unstarted) {
    static_cast<FileLockClaim&>(held).pooled_transaction.reset();
    const TrackedLock lock = std::move(static_cast<FileLockClaim&>(held).lock);
    if (!unstarted) return;
    const auto calls = release_calls(queue_, held.content);
    if (!calls.empty()) static_cast<void>(queue_.database.write(calls));
}

} // namespace

std::unique_ptr<Claims> file_lock_claims(const ClaimContext& context) {
    return std::make_unique<FileLockClaims>(context);
}

std::uint64_t key_lock_number(std::string_view key) noexcept { return stable_hash({"key:", key}); }

std::uint64_t row_lock_number(std::string_view table, const Id& id) {
    return stable_hash({"row:", table, "\n", rowq::to_string(id)});
}

} // namespace rowq::detail::claim
