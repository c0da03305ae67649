#include "features/limits/limit_usage.hpp"

#include "core/foundation/base/stable_hash.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/text.hpp"

#include <fmt/format.h>

#include <array>
#include <utility>

namespace rowq::detail::limits {

namespace {

constexpr std::string_view turn_prefix = "turn=";

// The prefix of the slots is empty, so it comes last.
constexpr std::array<std::pair<std::string_view, Holdings LimitUsage::*>, 3> holding_lists{
    {{"waiting=", &LimitUsage::waiting},
     {"stock=", &LimitUsage::stocks},
     {"", &LimitUsage::slots}}};

// Removes the text up to the next separator from `rest`, and returns it.
std::string_view take_usage_field(std::string_view& rest, char separator) {
    const auto field = rest.substr(0, rest.find(separator));
    rest.remove_prefix(std::min(field.size() + 1, rest.size()));
    return field;
}

std::optional<Holding> decode_holding(std::string_view entry) {
    const auto next = [&] { return parse_number<std::int64_t>(take_usage_field(entry, ':')); };
    const auto holder = next();
    const auto count = next();
    const auto expires = next();
    const auto locked = next();
    if (!holder || !count || *count <= 0 || !expires || !locked) return std::nullopt;
    Holding holding{
        *holder, std::min(*count, max_limit), clamped_time<Timestamp::duration>(*expires),
        *locked != 0};
    holding.job_set = next().value_or(0);
    holding.spare = std::clamp<std::int64_t>(next().value_or(0), 0, holding.count);
    return holding;
}

} // namespace

UsageRowId key_usage_row(sql::Collation collation, std::string_view key) {
    return static_cast<UsageRowId>(stable_hash({collation.folded(key)}) | 1U);
}

std::int64_t total(const Holdings& holdings, std::int64_t Holding::*part) {
    std::int64_t sum = 0;
    for (const auto& holding : holdings) sum += holding.*part;
    return sum;
}

Timestamp LimitUsage::expiry() const noexcept {
    Timestamp last = refilled_at;
    for (const auto& [prefix, list] : holding_lists) {
        for (const auto& holding : this->*list) last = std::max(last, holding.expires);
    }
    return last;
}

void LimitUsage::remove_expired(Timestamp now) {
    for (const auto& [prefix, list] : holding_lists)
        std::erase_if(this->*list, [&](const Holding& holding) { return holding.expires <= now; });
}

std::string encode_usage(const LimitUsage& usage) {
    std::vector<std::string> entries;
    for (const auto& [prefix, list] : holding_lists) {
        for (const auto& holding : usage.*list)
            entries.push_back(fmt::format(
                "{}{}:{}:{}:{:d}:{}:{}", prefix, holding.holder, holding.count,
                holding.expires.time_since_epoch().count(), holding.locked, holding.job_set,
                holding.spare));
    }
    if (usage.last_turn != Timestamp{})
        entries.push_back(
            fmt::format("{}{}", turn_prefix, usage.last_turn.time_since_epoch().count()));
    return sql::joined(entries, " ");
}

LimitUsage decode_usage(std::string_view text) {
    LimitUsage usage;
    while (!text.empty()) {
        const auto entry = take_usage_field(text, ' ');
        if (entry.starts_with(turn_prefix))
            usage.last_turn = clamped_time<Timestamp::duration>(
                parse_number<std::int64_t>(entry.substr(turn_prefix.size())).value_or(0));
        const auto& [prefix, list] = *std::ranges::find_if(
            holding_lists, [&](const auto& one) { return entry.starts_with(one.first); });
        if (const auto holding = decode_holding(entry.substr(prefix.size())))
            (usage.*list).push_back(*holding);
    }
    return usage;
}

} // namespace rowq::detail::limits
