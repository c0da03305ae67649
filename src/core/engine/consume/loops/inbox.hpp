// Connects a rowq::Receiver to its subscription's Outlet.
#pragma once

#include "core/foundation/platform/pollable_flag.hpp"
#include "core/storage/db/fork.hpp"

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>

namespace rowq::detail::consume {

class Outlet;

// The receiver exists before its outlet and may outlive it. A call enters the outlet only
// between open() and close(), and close() waits for those that are inside. Thread safe.
class Inbox {
public:
    // The `workers` of a receiver whose program has not said how many jobs it can run.
    static constexpr std::size_t unknown_workers = SIZE_MAX;

    void open(Outlet& outlet);
    // The subscription must be stopping, so that its callers return.
    void close();

    // These do what the members of Receiver do.
    void receive(std::size_t max, std::chrono::milliseconds timeout);
    void suspend(bool suspended);
    [[nodiscard]] bool closed();

    // The outlet sets and clears it.
    platform::PollableFlag readable;

private:
    class Visit;

    db::OwningProcess process_;
    std::mutex suspend_mutex_; // keeps calls of suspend() in order; lock it before `mutex_`
    bool suspended_ = false;

    std::mutex mutex_; // guards what follows
    std::condition_variable changed_;
    Outlet* outlet_ = nullptr;
    std::size_t visits_ = 0;
    bool closed_ = false;
};

} // namespace rowq::detail::consume
