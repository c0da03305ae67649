// Chooses which of a queue's processes answers a notification.
//
// PostgreSQL sends each notification to every listener. If all of them claimed, a job would cost as many claims as
// there are processes. But it also sends notifications to all in the same order. So processes with a free worker
// announce that on a channel of rowq's own, each keeps the same list, and all compute the same choice from it:
// the member with the highest hash of its id and the notification's number (rendezvous hashing; Thaler and
// Ravishankar, 1998). A process that knows only some members answers more often than it has to, never less.
//
// A member that cannot take all due jobs withdraws. Two others answer that, so a burst spreads quickly. A process
// that is no member answers every notification. If the chosen one has crashed, the job waits for the next
// notification or poll of any other, and the membership soon expires.
#pragma once

#include "core/foundation/runtime/timeline.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace rowq::detail::notify {

inline constexpr std::string_view rota_channel = "rowq_rota";

struct Announcement {
    std::uint64_t rota = 0; // the same for subscriptions that can take the same jobs
    std::uint64_t member = 0;
    bool is_free = false;
    bool is_new = false; // it has missed the earlier announcements, so the members repeat theirs

    [[nodiscard]] std::string text() const;
    [[nodiscard]] static std::optional<Announcement> parse(std::string_view text);
};

// One subscription's view. Does no I/O. Not thread safe.
class Rota {
public:
    using Time = runtime::Time;

    // A member renews its announcement after two thirds of this time, if jobs still arrive.
    static constexpr std::chrono::seconds membership{30};

    explicit Rota(std::uint64_t self) noexcept : self_(self) {}

    // Call these two in the order of the notifications, own ones included. They return whether to claim.
    [[nodiscard]] bool hear_job(Time now);
    [[nodiscard]] bool hear(const Announcement& announcement, Time now);
    // Call when notifications may have been missed.
    void forget() noexcept {
        members_.clear();
        is_new_ = true;
    }
    [[nodiscard]] bool is_new() const noexcept { return is_new_; }

    // Returns whether the caller must announce this state.
    [[nodiscard]] bool must_announce(bool is_free, Time now);

private:
    [[nodiscard]] std::size_t own_rank(Time now);

    std::uint64_t self_;
    std::map<std::uint64_t, Time> members_; // with the time of their announcements
    std::uint64_t turn_ =
        0; // each announcement resets it, so that a new member agrees with the others
    bool is_new_ = true;
    bool has_heard_newcomer_ = false; // since its own announcement
    Time announced_at_ = Time::min();
    std::optional<bool> unheard_; // the state that it has announced, until that comes back
};

} // namespace rowq::detail::notify
