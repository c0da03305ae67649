// Round robin between the partition keys that have due jobs.
#pragma once

#include "core/engine/claim/claims.hpp"

#include <chrono>
#include <cstddef>
#include <deque>
#include <list>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace rowq::detail::limits {

// In each round, every key has one turn, in which it may claim as many jobs as its weight. A turn
// may span several claims. If one claim wants enough jobs for several rounds, the turns of a round
// are made that much longer instead.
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

    // Adds the keys that a search has found, unless they are present. Those `with_one_job` leave once
    // they are served, which saves each an empty turn.
    void add(std::span<const Value> keys, std::span<const Value> with_one_job = {});
    // Whether the search for keys should go on. It may find two keys per turn that got jobs, which
    // bounds the work spent on keys whose due jobs turn out to be locked.
    [[nodiscard]] bool wants_keys() const noexcept {
        return turns_before_search_ == 0 && order_.size() < max_keys;
    }
    [[nodiscard]] bool empty() const noexcept { return order_.empty(); }
    // Returns all keys, or none if there are more than `max`.
    [[nodiscard]] std::vector<Value> keys(std::size_t max) const;

    // Divides `wanted` jobs among the next keys, each of which appears once, and moves on as if all
    // of them will be found.
    [[nodiscard]] std::vector<claim::KeyShare> take(std::size_t wanted);
    // Records that a share got jobs.
    void served(const Value& key);
    // Removes a key, if it is present, because it has no more jobs to give for now.
    void remove(const Value& key);
    // Lets a key take turns again, unless it is present.
    void put_last(const Value& key) {
        if (!contains(key)) insert(order_.end(), key);
    }
    [[nodiscard]] bool contains(const Value& key) const { return entries_.contains(key); }

private:
    struct Entry {
        Value key;
        std::size_t weight;
        bool has_one_job = false;
    };

    void insert(std::list<Entry>::iterator place, const Value& key);
    void begin_turn(std::size_t wanted);

    Weights weights_;
    std::list<Entry> order_; // starts with the key of the current or latest turn
    std::map<Value, std::list<Entry>::iterator> entries_;
    std::size_t total_weight_ = 0;
    bool in_turn_ = false;   // the first key has begun its turn
    std::size_t credit_ = 0; // the jobs left in that turn
    std::size_t turns_left_in_round_ = 0;
    std::size_t jobs_per_weight_ = 1; // in this round
    std::size_t turns_before_search_ = 0;
};

} // namespace rowq::detail::limits
