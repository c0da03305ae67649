#include "claim/fair/turn_order.hpp"

#include "base/value_conversions.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::claim {

void TurnOrder::add(std::span<const Value> keys) {
    claims_before_search_ = (keys.size() + 1) / 2;
    for (const Value& key : keys) {
        if (!present_.insert(key).second) continue;
        const auto text = as_text(key);
        const auto found = text ? weights_.find(*text) : weights_.end();
        order_.push_back(
            {key, static_cast<std::size_t>(found != weights_.end() ? found->second : 1)});
        total_weight_ += order_.back().weight;
    }
}

// The key whose turn has ended moves to the back only now, behind the keys added in the meantime.
TurnOrder::Turn TurnOrder::next(std::size_t wanted) {
    if (in_turn_ && credit_ == 0) {
        order_.push_back(std::move(order_.front()));
        order_.pop_front();
        in_turn_ = false;
    }
    if (!std::exchange(in_turn_, true)) {
        if (turns_left_in_round_ == 0) {
            turns_left_in_round_ = order_.size();
            jobs_per_weight_ = std::max<std::size_t>(wanted / total_weight_, 1);
        }
        --turns_left_in_round_;
        credit_ = order_.front().weight * jobs_per_weight_;
    }
    return {order_.front().key, std::min(credit_, wanted)};
}

void TurnOrder::served(std::size_t count) {
    if (claims_before_search_ > 0) --claims_before_search_;
    credit_ -= std::min(count, credit_);
    if (credit_ == 0 && order_.size() >= max_keys) remove();
}

void TurnOrder::remove() {
    if (!std::exchange(in_turn_, false)) return;
    total_weight_ -= order_.front().weight;
    present_.erase(order_.front().key);
    order_.pop_front();
}

} // namespace rowq::detail::claim
