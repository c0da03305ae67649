// Weighted round robin between the partition keys that have due jobs.
#pragma once

#include <rowq/value.hpp>

#include <cstddef>
#include <deque>
#include <map>
#include <set>
#include <span>
#include <string>

namespace rowq::detail::claim {

// In each round, every key has one turn, in which it may claim as many jobs as its weight. A turn
// may span several claims. If one claim wants enough jobs for several rounds, the turns of a round
// are made that much longer instead, which saves statements.
//
// A new key waits for at most one turn of each other key, and goes before the key whose turn has
// just ended. A key that runs out of jobs leaves, so it saves up no credit.
//
// Does no I/O. Not thread safe.
class TurnOrder {
public:
    using Weights = std::map<std::string, int>; // by the text of the key; at least 1

    // With this many keys, each leaves after its turn. The search for keys then finds it again.
    static constexpr std::size_t max_keys = 10'000;

    explicit TurnOrder(Weights weights) : weights_(std::move(weights)) {}

    // Adds the keys that a search has found, unless they are present.
    void add(std::span<const Value> keys);
    // Whether the search for keys should go on. It may find two keys per claim that got jobs, which
    // bounds the work spent on keys whose due jobs turn out to be locked.
    [[nodiscard]] bool wants_keys() const noexcept {
        return claims_before_search_ == 0 && order_.size() < max_keys;
    }
    [[nodiscard]] bool empty() const noexcept { return order_.empty(); }

    struct Turn {
        Value key;
        std::size_t count; // from 1 to `wanted`
    };
    // Returns the key to claim from, given that `wanted` jobs are needed in all. Requires a key.
    [[nodiscard]] Turn next(std::size_t wanted);
    // Records that the key from next() got `count` jobs. It keeps the rest of its turn.
    void served(std::size_t count);
    // Removes the key from next(), because it has no more jobs to give for now.
    void remove();

private:
    struct Entry {
        Value key;
        std::size_t weight;
    };

    Weights weights_;
    std::deque<Entry> order_; // starts with the key of the current or latest turn
    std::set<Value> present_;
    std::size_t total_weight_ = 0;
    bool in_turn_ = false;   // the first key has begun its turn
    std::size_t credit_ = 0; // the jobs left in that turn
    std::size_t turns_left_in_round_ = 0;
    std::size_t jobs_per_weight_ = 1; // in this round
    std::size_t claims_before_search_ = 0;
};

} // namespace rowq::detail::claim
