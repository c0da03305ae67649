// The leases of one subscription: kept, renewed in rounds, and told of.
#include "claim/keeper.hpp"
#include "claim/schema_tracker.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <utility>

namespace rowq::detail::claim {

using namespace std::chrono_literals;

namespace {

// Rows that somebody has locked are passed over.
constexpr auto wait_for_table = 100ms;

} // namespace

Keeper::Line::Line(Keeper& keeper, const Queue& queue, Reports reports)
    : keeper_(keeper), queue_(queue), reports_(std::move(reports)), book_(queue.lease, &entries_) {
    keeper_.enter(*this);
}

Keeper::Line::~Line() {
    abandon();
    keeper_.leave(*this);
}

void Keeper::Line::abandon() noexcept {
    const std::lock_guard lock(mutex_);
    abandoned_ = true;
    keeper_.strike(*this);
}

LeaseBook::Number Keeper::Line::keep(
    const Id& id, Timestamp token, std::shared_ptr<Signal> signal) {
    Lock lock(mutex_);
    const auto older = book_.supersede(id);
    const auto number = book_.add(id, token, std::move(signal));
    *queue_.oldest_lease = book_.oldest_end();
    expect_visits();
    lock.unlock();
    if (older) {
        older->signal->raise_lost();
        reports_.lost(id);
    }
    return number;
}

void Keeper::Line::forget(LeaseBook::Number number) noexcept {
    const std::lock_guard lock(mutex_);
    book_.remove(number);
    *queue_.oldest_lease = book_.oldest_end();
}

bool Keeper::Line::ended(LeaseBook::Number number, Timestamp now) {
    const std::lock_guard lock(mutex_);
    const auto tokens = book_.tokens(number);
    return std::all_of(tokens.begin(), tokens.end(), [&](Timestamp end) { return end <= now; });
}

LeaseBook::Tokens Keeper::Line::begin_settling(LeaseBook::Number number) {
    Lock lock(mutex_);
    round_ended_.wait(lock, [&] { return book_.begin_settling(number); });
    return book_.tokens(number);
}

void Keeper::Line::resume(LeaseBook::Number number) {
    const std::lock_guard lock(mutex_);
    book_.resume(number);
    expect_visits();
}

void Keeper::Line::extend(
    std::span<const LeaseBook::Number> numbers, std::chrono::milliseconds extra) {
    Lock lock(mutex_);
    if (abandoned_) return;
    Round round;
    for (const auto number : numbers) book_.add_renewals(number, round);
    lock.unlock();
    Timestamp expiry;
    std::map<Id, Timestamp> tokens;
    try {
        tokens = send(round, expiry, extra);
    } catch (const Error& error) {
        if (!error.outcome_unknown()) throw;
        lock.lock();
        for (const auto number : numbers) book_.extended(number, expiry, false);
        return;
    }
    lock.lock();
    for (const auto& renewal : round) {
        if (const auto found = tokens.find(renewal.id); found != tokens.end())
            book_.extended(renewal.number, found->second, true);
    }
    *queue_.oldest_lease = book_.oldest_end();
}

// Called under the mutex after each change that may bring a visit forward. One that is put off is found to be early, and costs less than telling the
// keeper each time a lease comes and goes.
void Keeper::Line::expect_visits() {
    if (abandoned_) return;
    const auto expect = [this](Task task, std::optional<Timestamp> at) {
        if (at && *at < expected_[static_cast<std::size_t>(task)].load())
            keeper_.expect(*this, task, *at);
    };
    expect(Task::renew, book_.next_round());
    expect(Task::tell_ends, book_.next_end());
}

void Keeper::Line::tell_ends() {
    Lock lock(mutex_);
    if (abandoned_) return;
    // While a handler holds the database's only write lock, leases can be neither renewed nor taken
    // over. The renewal that follows finds out whether they are intact.
    if (book_.next_end() && queue_.database.held_write_lock_within(queue_.lease / 2))
        return keeper_.expect(*this, Task::tell_ends, queue_.clock.now() + queue_.lease / 8);
    const auto ended = book_.ended(queue_.clock.now());
    expect_visits();
    lock.unlock();
    for (const auto& [id, signal] : ended) {
        signal->request_stop();
        reports_.ended(id);
    }
}

void Keeper::Line::renew() {
    Lock lock(mutex_);
    const auto now = queue_.clock.now();
    const auto due = book_.next_round();
    if (abandoned_ || !due || *due > now) return expect_visits();
    const auto round = book_.begin_round(now);
    Timestamp expiry;
    std::map<Id, Timestamp> tokens;
    std::optional<Error> error;
    lock.unlock();
    try {
        tokens = queue_.gate->pass(
            [&] { return retry_on_schema_change(queue_, [&] { return send(round, expiry); }); });
    } catch (const Error& e) {
        error = e;
    } catch (const std::exception& e) {
        error = Error(ErrorCode::database, e.what());
    }
    lock.lock();
    if (error)
        failed(lock, round, *error, expiry);
    else
        answered(lock, round, tokens);
}

Inputs Keeper::Line::inputs_of(const Round& round) const {
    std::vector<Id> ids;
    std::vector<Timestamp> old_tokens;
    for (const auto& renewal : round) {
        ids.push_back(renewal.id);
        old_tokens.push_back(renewal.token);
    }
    auto inputs = queue_.inputs();
    inputs.ids = queue_.dialect.list_of(ids);
    inputs.tokens = queue_.dialect.list_of(ids, old_tokens);
    return inputs;
}

// Bounded by a quarter of the lease: what is claimed meanwhile waits for its renewal.
std::map<Id, Timestamp> Keeper::Line::send(
    const Round& round, Timestamp& expiry, std::chrono::milliseconds extra) const {
    if (!queue_.statements.own_renew.empty()) {
        expiry = queue_.end_of_lease(queue_.clock.now() + extra);
        return send_own(round, expiry);
    }
    auto inputs = inputs_of(round);
    const auto& renew = queue_.statements.renew;
    std::map<Id, Timestamp> tokens;
    queue_.database.transact(
        [&](db::Transaction& transaction) {
            inputs.expiry = expiry = queue_.end_of_lease(queue_.clock.now() + extra);
            if (!queue_.statements.tokens.empty())
                return renew_free(round, transaction, inputs, tokens);
            auto results = transaction.finish(std::array{renew.call(inputs)});
            tokens = read_tokens(renew, results.back());
            return results;
        },
        // An extension is part of a settlement and has its timeout.
        extra.count() > 0 ? db::Limits{.lock = wait_for_table} : limits());
    return tokens;
}

db::Limits Keeper::Line::limits() const {
    return {
        .answer = std::max<std::chrono::milliseconds>(1s, queue_.lease / 4),
        .lock = wait_for_table};
}

// Where a renewal cannot tell which rows it has found. Those that are locked by others keep their token, if they have it.
db::Results Keeper::Line::renew_free(
    const Round& round, db::Transaction& transaction, Inputs inputs,
    std::map<Id, Timestamp>& tokens) const {
    tokens.clear(); // of a transaction that was undone
    const auto free = free_of(round, transaction, inputs);
    for (const auto& id : free) tokens.emplace(id, inputs.expiry);
    const bool look = free.size() < round.size();
    std::vector<db::Call> calls;
    if (look) calls.push_back(queue_.statements.tokens.call(inputs));
    inputs.ids = queue_.dialect.list_of(free);
    if (!free.empty()) calls.push_back(queue_.statements.renew.call(inputs));
    auto results = transaction.finish(calls);
    if (!look) return results;
    const auto found = read_tokens(queue_.statements.tokens, results.front());
    for (const auto& renewal : round) {
        const auto place = found.find(renewal.id);
        if (place != found.end() && place->second == renewal.token) tokens.insert(*place);
    }
    return results;
}

// All together. Where somebody has locked one of the rows, each by itself, so that the others go on.
std::map<Id, Timestamp> Keeper::Line::send_own(const Round& round, Timestamp expiry) const {
    try {
        return renew_by_own(round, expiry);
    } catch (const Error& error) {
        if (error.cause() != ErrorCause::lock_not_available || round.size() == 1) throw;
    }
    std::map<Id, Timestamp> tokens;
    for (const auto& renewal : round) {
        try {
            tokens.merge(renew_by_own({renewal}, expiry));
        } catch (const Error& error) {
            if (error.cause() == ErrorCause::lock_not_available) {
                tokens.emplace(renewal.id, renewal.token);
                continue;
            }
            auto details = error.details(); // those before it may have the new end
            details.outcome_unknown = true;
            throw Error(error.code(), error.text(), std::move(details));
        }
    }
    return tokens;
}

// The user's statement changes a row, or not; what the row holds then decides. Another token than the old one is ours only where it has changed
// something.
std::map<Id, Timestamp> Keeper::Line::renew_by_own(const Round& round, Timestamp expiry) const {
    const auto& own = queue_.statements.own_renew;
    const auto& look = queue_.statements.look;
    std::map<Id, Timestamp> tokens;
    const auto work = [&](db::Transaction& transaction) {
        tokens.clear(); // of a transaction that was undone
        auto inputs = inputs_of(round);
        inputs.expiry = expiry;
        const bool waits = queue_.statements.tokens.empty(); // for locked rows
        const auto free = waits ? std::vector<Id>() : free_of(round, transaction, inputs);
        std::vector<db::Call> calls;
        for (const auto& renewal : round) {
            inputs.id = renewal.id;
            inputs.token = renewal.token;
            if (waits || std::ranges::find(free, renewal.id) != free.end())
                calls.push_back(own.call(inputs));
            calls.push_back(look.call(inputs));
        }
        auto results = transaction.finish(calls);
        auto renewal = round.begin();
        bool changed = false;
        for (std::size_t i = 0; i < calls.size(); ++i) {
            if (calls[i].query == &own.query()) {
                changed = results[i].affected > 0;
                continue;
            }
            for (const auto& [id, token] : read_tokens(look, results[i])) {
                if (changed || token == renewal->token) tokens.emplace(id, token);
            }
            changed = false;
            ++renewal;
        }
        return results;
    };
    queue_.database.transact(work, limits());
    return tokens;
}

// The rows that still have their token, and that nobody else has locked.
std::vector<Id> Keeper::Line::free_of(
    const Round& round, db::Transaction& transaction, const Inputs& inputs) const {
    const auto& renewable = queue_.statements.renewable;
    auto found = transaction.run(std::array{renewable.call(inputs)});
    const auto tokens = read_tokens(renewable, found.front());
    std::vector<Id> free;
    for (const auto& renewal : round) {
        const auto place = tokens.find(renewal.id);
        if (place != tokens.end() && place->second == renewal.token) free.push_back(renewal.id);
    }
    return free;
}

std::map<Id, Timestamp> Keeper::Line::read_tokens(const Prepared& statement, db::Result& result) {
    std::map<Id, Timestamp> tokens;
    for (std::size_t i = 0; i < result.rows(); ++i) {
        auto row = read_claimed(statement.statement(), result, i);
        if (row.has_id && row.token) tokens.emplace(std::move(row.content.id), *row.token);
    }
    return tokens;
}

// A row that still has the old token is locked by somebody for now.
void Keeper::Line::answered(Lock& lock, const Round& round, const std::map<Id, Timestamp>& tokens) {
    std::vector<LeaseBook::Concerned> lost;
    std::size_t renewed = 0;
    for (const auto& [number, id, token] : round) {
        const auto found = tokens.find(id);
        if (found == tokens.end()) {
            if (auto concerned = book_.lost(number)) lost.push_back(std::move(*concerned));
        } else if (found->second == token) {
            book_.failed(number);
        } else {
            book_.renewed(number, found->second);
            ++renewed;
        }
    }
    end_round();
    lock.unlock();
    if (renewed > 0) reports_.renewed(renewed);
    for (const auto& [id, signal] : lost) {
        signal->raise_lost();
        reports_.lost(id);
    }
}

void Keeper::Line::failed(Lock& lock, const Round& round, const Error& error, Timestamp expiry) {
    const auto maybe = error.outcome_unknown() ? std::optional(expiry) : std::nullopt;
    for (const auto& renewal : round) book_.failed(renewal.number, maybe);
    end_round();
    lock.unlock();
    if (error.cause() == ErrorCause::lock_not_available)
        return; // should a lease end by it, that is told
    reports_.error(queue_.located(
        Error(error.code(), "renewing leases failed: " + error.text(), error.details())));
}

// The next one comes after a pause: what could not be renewed now cannot be in a moment.
void Keeper::Line::end_round() {
    const auto pause = std::min<std::chrono::microseconds>(1s, queue_.lease / 8);
    book_.end_round(queue_.clock.now() + pause);
    *queue_.oldest_lease = book_.oldest_end();
    expect_visits();
    round_ended_.notify_all();
}

} // namespace rowq::detail::claim
