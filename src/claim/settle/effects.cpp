#include "claim/settle/effects.hpp"

#include "base/value_conversions.hpp"

namespace rowq::detail::claim {

// Merges inserts as a binary counter carries. A large row stays alone, which bounds a statement's size.
std::vector<db::Call> effect_calls(std::span<const Effect> effects, std::vector<db::Call> calls) {
    const auto is_small = [](const db::Call& call) {
        constexpr std::size_t max_bytes = 100'000;
        std::size_t bytes = 0;
        for (const auto& value : call.parameters) bytes += size_of(value);
        return bytes <= max_bytes;
    };
    for (const auto& effect : effects) {
        db::Call call{effect.inserts ? effect.inserts->data() : &effect.query, effect.parameters};
        while (effect.inserts && call.query != &effect.inserts->back() && !calls.empty() &&
               calls.back().query == call.query && is_small(call) && is_small(calls.back())) {
            for (auto& value : call.parameters) calls.back().parameters.push_back(std::move(value));
            call = {call.query + 1, std::move(calls.back().parameters)};
            calls.pop_back();
        }
        calls.push_back(std::move(call));
    }
    return calls;
}

} // namespace rowq::detail::claim
