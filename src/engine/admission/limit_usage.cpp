#include "engine/admission/limit_usage.hpp"

#include "foundation/base/value_conversions.hpp"

#include <fmt/format.h>

namespace rowq::detail::admission {

namespace {

// Removes the text up to the next separator from `rest`, and returns it.
std::string_view take_share_field(std::string_view& rest, char separator) {
    const auto field = rest.substr(0, rest.find(separator));
    rest.remove_prefix(std::min(field.size() + 1, rest.size()));
    return field;
}

} // namespace

std::int64_t LimitUsage::slots() const noexcept {
    std::int64_t total = 0;
    for (const auto& share : shares) total += share.slots;
    return total;
}

Timestamp LimitUsage::expiry() const noexcept {
    Timestamp last = refilled_at;
    for (const auto& share : shares) last = std::max(last, share.expires);
    return last;
}

std::string encode_shares(const std::vector<SlotShare>& shares) {
    std::string text;
    for (const auto& share : shares)
        text += fmt::format(
            "{}{}:{}:{}:{:d}", text.empty() ? "" : " ", share.holder, share.slots,
            share.expires.time_since_epoch().count(), share.locked);
    return text;
}

std::vector<SlotShare> decode_shares(std::string_view text) {
    std::vector<SlotShare> shares;
    while (!text.empty()) {
        auto entry = take_share_field(text, ' ');
        const auto next = [&] { return parse_number<std::int64_t>(take_share_field(entry, ':')); };
        const auto holder = next();
        const auto slots = next();
        const auto expires = next();
        const auto locked = next();
        if (holder && slots && *slots > 0 && expires && locked)
            shares.push_back(
                {*holder, std::min(*slots, max_limit), clamped_time<Timestamp::duration>(*expires),
                 *locked != 0});
    }
    return shares;
}

} // namespace rowq::detail::admission
