// Outcomes whose rows somebody else has locked: they must not hold up the others for long.
#include "claim/settler.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <set>
#include <utility>

namespace rowq::detail::claim {

namespace {

constexpr int most_waits = 3; // a round, for each table

} // namespace

// Of one subscription. To wait for each locked row would keep all others waiting, so those are put off unless they are free by now. Returns the rest.
// locked: what they were refused with; null: each for itself.
std::span<Settler::Item> Settler::pass_locked(
    std::span<Item> items, const std::shared_ptr<const Error>& locked, Round& round) {
    const Line& line = *items[0].line;
    if (line.queue_.statements.renewable.empty() || line.abandoned_) return items;
    std::vector<bool> are;
    try {
        are = are_locked(items);
    } catch (const Error& error) {
        if (error.cause() != ErrorCause::lock_not_available)
            return items; // the next commit finds out
        round.waits[line.queue_.table.name()].table = true;
        postpone(items, round);
        return {};
    }
    std::size_t free = 0;
    for (std::size_t i = 0; i < items.size(); ++i) {
        if (are[i])
            failed(items[i], locked ? *locked : *items[i].locked, round);
        else if (free++ != i)
            items[free - 1] = std::move(items[i]);
    }
    return items.first(free);
}

// Rows that cannot be had, though they are there. Throws where the table is locked as a whole.
std::vector<bool> Settler::are_locked(std::span<const Item> items) const {
    const auto& queue = items[0].line->queue_;
    const auto& renewable = queue.statements.renewable;
    std::vector<Id> ids;
    for (const auto& item : items) ids.push_back(item.held->content.id);
    auto inputs = queue.inputs();
    inputs.ids = queue.dialect.list_of(ids);
    auto limits = queue.limits();
    limits.lock = wait_for_lock;
    auto found = std::move(database_.write(std::array{renewable.call(inputs)}, limits).back());
    std::set<Id> free;
    for (std::size_t i = 0; i < found.rows(); ++i)
        free.insert(read_claimed(renewable.statement(), found, i).content.id);
    std::vector<bool> locked;
    std::vector<db::Call> looks;
    for (const auto& id : ids) {
        locked.push_back(!free.contains(id));
        if (locked.back()) std::ranges::move(look_at(queue, id), std::back_inserter(looks));
    }
    if (looks.empty()) return locked;
    const auto looked = database_.read(looks);
    auto answer = looked.begin();
    for (std::size_t i = 0; i < ids.size(); ++i)
        if (locked[i]) locked[i] = (answer++)->rows() > 0;
    return locked;
}

bool Settler::waits_too_long(const Line& line, const Round& round) {
    const auto found = round.waits.find(line.queue_.table.name());
    return found != round.waits.end() && !line.abandoned_ &&
           (found->second.table || found->second.rows > most_waits);
}

void Settler::postpone(std::span<Item> items, Round& round) {
    for (auto& item : items) retry_blocked(item, until_unlocked, round);
}

void Settler::retry_blocked(Item& item, std::chrono::milliseconds delay, Round& round) {
    if (item.line->leases_ != nullptr) item.line->leases_->resume(item.lease);
    const auto now = std::chrono::steady_clock::now();
    if (!item.warn_at) item.warn_at = now + std::chrono::seconds(1);
    if (now >= *item.warn_at && (item.locked || !item.alone || item.line->queue_.gate->locked())) {
        item.warn_at = Time::max();
        LockWaitWarning(
            item.line->reports_, item.held->content.id, event_name(item.settlement.kind))
            .blocked();
    }
    item.again_at = now + delay;
    round.again.push_back(std::move(item));
}

// True if a lock has also prevented renewal and the lease has expired. Other brokers can claim the
// job once the lock ends, so its settlement waits in the server's lock queue instead of polling.
bool Settler::is_exposed(const Item& item) {
    const Line& line = *item.line;
    return item.locked && !line.abandoned_ && line.leases_ != nullptr &&
           line.queue_.database.pool() != nullptr &&
           line.leases_->ended(item.lease, line.queue_.clock.now());
}

// Suspends renewal for one attempt and fetches the current tokens. Leases that could expire during
// the attempt's lock wait are extended first.
void Settler::secure_leases(std::span<Item> items) const {
    const auto margin = database_.max_lock_wait(wait_for_lock);
    const auto needed_until = items.front().line->queue_.clock.now() + margin;
    std::map<Keeper::Line*, std::vector<LeaseBook::Number>> expiring;
    for (auto& item : items) {
        auto* const leases = item.line->leases_;
        if (leases == nullptr) continue;
        item.tokens = leases->begin_settling(item.lease);
        if (item.tokens.front() < needed_until) expiring[leases].push_back(item.lease);
    }
    if (expiring.empty() || database_.pool() == nullptr) return;
    for (const auto& [leases, numbers] : expiring) {
        try {
            leases->extend(numbers, margin);
        } catch (const Error& error) {
            if (error.retryable()) throw; // otherwise the settlement itself may still succeed
        }
    }
    for (auto& item : items) {
        if (item.line->leases_ != nullptr)
            item.tokens = item.line->leases_->begin_settling(item.lease);
    }
}

} // namespace rowq::detail::claim
