// Divides the free workers of a shared pool among its subscriptions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace rowq::detail::admission {

// How many jobs a subscription prefetches.
struct Window {
    std::size_t size = 0;
    std::size_t refill_below = 0;
};

// A slot is the right to one handler call. A subscription needs it before it claims the job.
struct SlotUse {
    std::size_t held = 0;    // for tasks that are running, ready or being claimed
    std::size_t wanted = 0;  // how many more it could use
    std::size_t granted = 0; // how many of those it may use
    std::size_t prefetched =
        0;              // ready or being claimed, and not `held`: more urgent members go first
    Window window = {}; // is part of `wanted`
};

// Serves priorities strictly, and equal priorities by smooth weighted round robin. A member keeps a
// grant until it uses it, no longer wants it, or a more urgent member does. A member that wants
// nothing earns no credit, and no slot stays free while a member wants it.
//
// A member with a window takes a whole claim in its turn, and pays for each job of it. So ten queues need no more
// claims than one. Nobody prefetches while it is the turn of a member without a window, or of a more urgent one.
//
// Does no I/O. Not thread safe.
class SlotArbiter {
public:
    explicit SlotArbiter(std::size_t slots) noexcept : slots_(slots) {}

    // Adds a member. Smaller priorities go first.
    void add(int priority, int weight);

    void resize(std::size_t slots) noexcept { slots_ = slots; }

    // Updates `granted`. `uses` has one element per member, in the order of the calls to add().
    void grant(std::span<SlotUse> uses) noexcept;

private:
    struct Member {
        std::size_t index;
        int priority;
        int weight;
        std::int64_t credit = 0;
    };

    // `room` is the number of free slots, or minus that of the jobs that wait for one. Returns how many it granted.
    [[nodiscard]] static std::int64_t grant_turn(
        std::span<Member> peers, std::span<SlotUse> uses, std::int64_t room) noexcept;

    std::size_t slots_;
    std::vector<Member> members_; // by priority
};

} // namespace rowq::detail::admission
