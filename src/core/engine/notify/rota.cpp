#include "core/engine/notify/rota.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

namespace rowq::detail::notify {

namespace {

constexpr std::size_t max_rota_members = 1'024; // anyone can send notifications
constexpr std::chrono::seconds echo_timeout{1};
constexpr auto membership_renewal = Rota::membership * 2 / 3;

// The output function of SplitMix64 (Steele, Lea and Flood, 2014).
constexpr std::uint64_t scrambled(std::uint64_t number) noexcept {
    number = (number ^ (number >> 30U)) * 0xbf58476d1ce4e5b9U;
    number = (number ^ (number >> 27U)) * 0x94d049bb133111ebU;
    return number ^ (number >> 31U);
}

} // namespace

std::string Announcement::text() const {
    return fmt::format("{:x} {:x} {:d} {:d}", rota, member, is_free, is_new);
}

std::optional<Announcement> Announcement::parse(std::string_view text) {
    Announcement parsed;
    std::istringstream fields{std::string(text)};
    if (fields >> std::hex >> parsed.rota >> parsed.member >> parsed.is_free >> parsed.is_new)
        return parsed;
    return std::nullopt;
}

bool Rota::hear_job(Time now) {
    ++turn_;
    return own_rank(now) == 0;
}

bool Rota::hear(const Announcement& announcement, Time now) {
    turn_ = announcement.member;
    members_.erase(announcement.member);
    if (announcement.is_free && members_.size() < max_rota_members)
        members_[announcement.member] = now;
    has_heard_newcomer_ |= announcement.is_new;
    if (announcement.member == self_) {
        unheard_.reset();
        is_new_ = has_heard_newcomer_ = false;
    }
    return !announcement.is_free && announcement.member != self_ && own_rank(now) < 2;
}

std::size_t Rota::own_rank(Time now) {
    std::erase_if(members_, [&](const auto& one) { return one.second + membership <= now; });
    if (!members_.contains(self_)) return 0;
    const auto score = [&](std::uint64_t member) { return scrambled(member + scrambled(turn_)); };
    return static_cast<std::size_t>(std::ranges::count_if(
        members_, [&](const auto& one) { return score(one.first) > score(self_); }));
}

// A process that has the queue to itself gains nothing from coming back quickly.
bool Rota::must_announce(bool is_free, Time now) {
    if (unheard_ == is_free && now < announced_at_ + echo_timeout) return false;
    const bool is_member = members_.contains(self_);
    const auto pause = has_heard_newcomer_ ? echo_timeout : membership_renewal;
    const bool is_due = is_free ? now >= announced_at_ + pause || (!is_member && !members_.empty())
                                : is_member || unheard_ == true;
    if (!is_due) return false;
    announced_at_ = now;
    unheard_ = is_free;
    return true;
}

} // namespace rowq::detail::notify
