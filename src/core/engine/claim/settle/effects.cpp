#include "core/engine/claim/settle/effects.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <algorithm>

namespace rowq::detail::claim {

void EffectCalls::add(std::span<const Effect> effects) {
    for (const auto& effect : effects) {
        if (effect.joins_lists)
            add_list(effect);
        else
            add_row(effect);
    }
}

// Merges inserts as a binary counter carries. A large row stays alone, which bounds a statement's size.
void EffectCalls::add_row(const Effect& effect) {
    const auto is_small = [](const db::Call& call) {
        constexpr std::size_t max_bytes = 100'000;
        std::size_t bytes = 0;
        for (const auto& value : call.parameters) bytes += size_of(value);
        return bytes <= max_bytes;
    };
    db::Call call{effect.inserts ? effect.inserts->data() : &effect.query, effect.parameters};
    while (effect.inserts && call.query != &effect.inserts->back() && !calls_.empty() &&
           calls_.back().query == call.query && is_small(call) && is_small(calls_.back())) {
        for (auto& value : call.parameters) calls_.back().parameters.push_back(std::move(value));
        call = {call.query + 1, std::move(calls_.back().parameters)};
        calls_.pop_back();
    }
    calls_.push_back(std::move(call));
}

void EffectCalls::add_list(const Effect& effect) {
    constexpr std::size_t max_bytes = 1'500; // PostgreSQL compresses a row of more than 2 kB
    const auto latest = std::find_if(lists_.rbegin(), lists_.rend(), [&](const db::Call& call) {
        return call.query == effect.inserts->data() && call.parameters[0] == effect.parameters[0];
    });
    const auto last = effect.parameters.size() - 1;
    if (latest == lists_.rend() || size_of(latest->parameters[last]) > max_bytes)
        return lists_.push_back({effect.inserts->data(), effect.parameters});
    // The members of a job group all name that group.
    const auto& added = std::get<Bytes>(effect.parameters[last]);
    auto& list = std::get<Bytes>(latest->parameters[last]);
    constexpr std::size_t searched_bytes = 300;
    const auto start = as_chars(list).substr(0, searched_bytes);
    const auto found = start.find(as_chars(added));
    if (found == std::string_view::npos || (found > 0 && start[found - 1] != '\0'))
        list.insert(list.end(), added.begin(), added.end());
}

std::vector<db::Call> EffectCalls::finish() && {
    std::ranges::move(lists_, std::back_inserter(calls_));
    return std::move(calls_);
}

std::vector<db::Call> effect_calls(std::span<const Effect> effects, std::vector<db::Call> calls) {
    EffectCalls all(std::move(calls));
    all.add(effects);
    return std::move(all).finish();
}

} // namespace rowq::detail::claim
