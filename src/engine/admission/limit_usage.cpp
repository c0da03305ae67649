#include "engine/admission/limit_usage.hpp"

#include "foundation/base/stable_hash.hpp"
#include "foundation/base/value_conversions.hpp"
#include "storage/sql/text.hpp"

#include <fmt/format.h>

namespace rowq::detail::admission {

namespace {

constexpr std::string_view turn_prefix = " turn=";

// Removes the text up to the next separator from `rest`, and returns it.
std::string_view take_share_field(std::string_view& rest, char separator) {
    const auto field = rest.substr(0, rest.find(separator));
    rest.remove_prefix(std::min(field.size() + 1, rest.size()));
    return field;
}

} // namespace

std::string folded(std::string_view name) {
    return sql::lower(name.substr(0, name.find_last_not_of(' ') + 1));
}

UsageRowId key_usage_row(db::Kind kind, std::string_view key) {
    const bool folds = sql::capabilities_of(kind).folds_text;
    const auto text = folds ? folded(key) : std::string(key);
    return static_cast<UsageRowId>(stable_hash({text}) | 1U);
}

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

std::string encode_turn(Timestamp last_turn) {
    if (last_turn == Timestamp{}) return {};
    return fmt::format("{}{}", turn_prefix, last_turn.time_since_epoch().count());
}

Timestamp decode_turn(std::string_view text) {
    const auto start = text.find(turn_prefix);
    if (start == std::string_view::npos) return {};
    text.remove_prefix(start + turn_prefix.size());
    const auto time = parse_number<std::int64_t>(take_share_field(text, ' '));
    return clamped_time<Timestamp::duration>(time.value_or(0));
}

} // namespace rowq::detail::admission
