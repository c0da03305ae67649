#include "features/limits/turn_order.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::limits {

void TurnOrder::add(std::span<const Value> keys, std::span<const Value> with_one_job) {
    turns_before_search_ = (keys.size() + 1) / 2;
    for (const Value& key : keys) {
        put_last(key);
        entries_.at(key)->has_one_job = false;
    }
    for (const Value& key : with_one_job) {
        if (entries_.contains(key)) entries_.at(key)->has_one_job = true;
    }
}

void TurnOrder::served(const Value& key) {
    if (turns_before_search_ > 0) --turns_before_search_;
    if (entries_.contains(key) && entries_.at(key)->has_one_job) remove(key);
}

void TurnOrder::insert(std::list<Entry>::iterator place, const Value& key) {
    const auto text = as_text(key);
    const auto found = text ? weights_.find(*text) : weights_.end();
    const auto weight = static_cast<std::size_t>(found != weights_.end() ? found->second : 1);
    entries_.emplace(key, order_.insert(place, {key, weight}));
    total_weight_ += weight;
}

std::vector<Value> TurnOrder::keys(std::size_t max) const {
    std::vector<Value> all;
    if (order_.size() > max) return all;
    for (const auto& entry : order_) all.push_back(entry.key);
    return all;
}

// The turns go round in a circle, so the turn after a full round belongs to the first share again.
std::vector<claim::KeyShare> TurnOrder::take(std::size_t wanted) {
    std::vector<claim::KeyShare> shares;
    const std::size_t round = order_.size();
    if (round >= max_keys) wanted = std::min(wanted, round);
    for (std::size_t turn = 0; wanted > 0 && round > 0; ++turn) {
        if (!in_turn_ || credit_ == 0) begin_turn(wanted);
        const std::size_t count = std::min(credit_, wanted);
        credit_ -= count;
        wanted -= count;
        if (turn < round) shares.push_back({order_.front().key, 0});
        auto& share = shares[turn % round];
        share.limit += count;
        if (credit_ == 0 && order_.size() >= max_keys) remove(share.key);
    }
    return shares;
}

// The key whose turn has ended moves to the back only now, behind the keys added in the meantime.
void TurnOrder::begin_turn(std::size_t wanted) {
    if (std::exchange(in_turn_, true)) order_.splice(order_.end(), order_, order_.begin());
    if (turns_left_in_round_ == 0) {
        turns_left_in_round_ = order_.size();
        jobs_per_weight_ = std::max<std::size_t>(wanted / total_weight_, 1);
    }
    --turns_left_in_round_;
    credit_ = order_.front().weight * jobs_per_weight_;
}

void TurnOrder::remove(const Value& key) {
    const auto found = entries_.find(key);
    if (found == entries_.end()) return;
    if (found->second == order_.begin()) in_turn_ = false;
    total_weight_ -= found->second->weight;
    order_.erase(found->second);
    entries_.erase(found);
}

} // namespace rowq::detail::limits
