#include "claim/fair/fair_claims.hpp"

#include "base/value_conversions.hpp"
#include "claim/fair/due_keys.hpp"
#include "claim/fair/key_quota.hpp"
#include "claim/fair/turn_order.hpp"
#include "claim/forwarding_claims.hpp"

#include <algorithm>
#include <mutex>
#include <set>
#include <utility>

namespace rowq::detail::claim {

namespace {

// A claim that has jobs returns after this many turns, so that the jobs can start.
constexpr int max_turns_per_claim = 16;

// How many keys one step of the search examines. While there are jobs to claim, a step examines one
// key per `time_per_searched_key` since the previous step, so slow handlers do not slow the search.
constexpr std::size_t min_searched_keys = 32;
constexpr std::size_t max_searched_keys = 4'096;
constexpr std::chrono::microseconds time_per_searched_key{200};

class FairClaims final : public ForwardingClaims {
public:
    FairClaims(const Queue& queue, std::unique_ptr<Claims> strategy)
        : ForwardingClaims(std::move(strategy)), queue_(queue) {}

    ClaimResult claim(const ClaimRequest& request) override;
    std::optional<ClaimResult> settle_and_claim(
        FinishedJob finished, std::stop_token stop) override {
        if (queue_.table.fair())
            return Claims::settle_and_claim(std::move(finished), std::move(stop));
        return inner().settle_and_claim(std::move(finished), std::move(stop));
    }

private:
    using Time = std::chrono::steady_clock::time_point;

    // The state of one call of claim().
    struct Progress {
        const ClaimRequest& request;
        ClaimResult claimed = {};
        std::set<Value> exhausted = {}; // the keys that gave fewer jobs than they were asked for
        bool searched_all = false;      // every key with due jobs has been found
        bool found_suspect = false;
    };

    void search_until_claimed(Progress& progress);
    bool search_next_keys(Progress& progress, std::size_t count);
    [[nodiscard]] std::size_t keys_to_search() const;
    void add_keys(const Progress& progress, std::vector<Value> keys);
    void take_turns(Progress& progress);
    void take_turn(Progress& progress);
    [[nodiscard]] ClaimResult claim_key(
        const ClaimRequest& request, const Value& key, std::size_t wanted);

    const Queue& queue_;
    std::mutex mutex_; // guards the members below; held throughout a claim
    DueKeys due_keys_{queue_};
    TurnOrder turns_{queue_.key_weights};
    Time last_search_{};
};

ClaimResult FairClaims::claim(const ClaimRequest& request) {
    if (request.key || (!queue_.table.fair() && request.quota == nullptr))
        return inner().claim(request);
    const std::lock_guard lock(mutex_);
    inner().recover_expired_jobs();
    Progress progress{request};
    if (!turns_.empty() && turns_.wants_keys()) search_next_keys(progress, keys_to_search());
    take_turns(progress);
    if (progress.claimed.rows.empty()) search_until_claimed(progress);
    progress.claimed.full = !progress.searched_all || !turns_.empty();
    return std::move(progress.claimed);
}

// A claim may come back empty only after all keys were tried, because the subscription then idles.
void FairClaims::search_until_claimed(Progress& progress) {
    const auto& stop = progress.request.stop;
    if (stop.stop_requested()) return;
    auto front = due_keys_.at_front();
    progress.searched_all = front.is_last;
    add_keys(progress, std::move(front.keys));
    if (progress.searched_all) return take_turns(progress);
    bool from_first_key = false;
    for (std::size_t count = keys_to_search();
         !progress.searched_all && progress.claimed.rows.empty() && !stop.stop_requested();
         count = std::min(count * 4, max_searched_keys)) {
        from_first_key |= due_keys_.at_first_key();
        const bool reached_last_key = search_next_keys(progress, count);
        progress.searched_all = from_first_key && reached_last_key;
        take_turns(progress);
    }
}

// Returns true if the search has reached the last key.
bool FairClaims::search_next_keys(Progress& progress, std::size_t count) {
    auto found = due_keys_.next(count);
    last_search_ = Time::clock::now();
    add_keys(progress, std::move(found.keys));
    return found.is_last;
}

std::size_t FairClaims::keys_to_search() const {
    const auto earned = (Time::clock::now() - last_search_) / time_per_searched_key;
    return std::clamp(static_cast<std::size_t>(earned), min_searched_keys, max_searched_keys);
}

void FairClaims::add_keys(const Progress& progress, std::vector<Value> keys) {
    std::erase_if(keys, [&](const Value& key) { return progress.exhausted.contains(key); });
    turns_.add(keys);
}

// A key whose jobs include a poison suspect keeps its turn. The suspect is released, and the
// isolated claim that follows must find it again.
void FairClaims::take_turns(Progress& progress) try {
    const auto& rows = progress.claimed.rows;
    const int max_turns = queue_.batch > 1 ? 1 : max_turns_per_claim;
    for (int turn = 0; !turns_.empty() && rows.size() < progress.request.limit; ++turn) {
        if (progress.request.stop.stop_requested() || (turn >= max_turns && !rows.empty())) return;
        take_turn(progress);
        if (progress.found_suspect) return;
    }
} catch (const Error&) {
    turns_.remove(); // or a key whose claims always fail would keep its turn
    progress.searched_all = false;
    // Keep the jobs claimed so far. The next claim reports the error if it persists.
    if (progress.claimed.rows.empty()) throw;
}

void FairClaims::take_turn(Progress& progress) {
    const bool batches = queue_.batch > 1;
    const std::size_t wanted = progress.request.limit - progress.claimed.rows.size();
    const auto turn = turns_.next(batches ? 1 : wanted);
    auto claimed = claim_key(progress.request, turn.key, batches ? wanted : turn.count);
    progress.claimed.blocked |= claimed.blocked;
    for (auto& job : claimed.rows) {
        progress.found_suspect |= job->content.attempt_uncounted;
        progress.claimed.rows.push_back(std::move(job));
    }
    if (progress.found_suspect) return;
    if (!claimed.rows.empty()) turns_.served(batches ? 1 : claimed.rows.size());
    if (claimed.full && !claimed.rows.empty()) return;
    turns_.remove();
    progress.exhausted.insert(turn.key);
}

ClaimResult FairClaims::claim_key(
    const ClaimRequest& request, const Value& key, std::size_t wanted) {
    ClaimRequest of_key = request;
    of_key.key = key;
    of_key.limit = wanted;
    if (request.quota == nullptr) return inner().claim(of_key);
    const auto text = as_text(key);
    of_key.limit = std::min(wanted, request.quota->allowance(text, wanted));
    if (of_key.limit == 0) return {};
    try {
        auto claimed = inner().claim(of_key);
        request.quota->claimed(text, of_key.limit, claimed.rows);
        return claimed;
    } catch (...) {
        request.quota->claimed(text, of_key.limit, {});
        throw;
    }
}

} // namespace

std::unique_ptr<Claims> fair_claims(const Queue& queue, std::unique_ptr<Claims> strategy) {
    return std::make_unique<FairClaims>(queue, std::move(strategy));
}

} // namespace rowq::detail::claim
