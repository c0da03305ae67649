// Real time, for the limits on how long a thread works or waits for another thread or for the database.
//
// A test that skips a day must not make a statement time out or end a grace period, so these do not follow
// a Timeline. They cannot say when work is due.
#pragma once

#include <chrono>
#include <compare>
#include <future>
#include <stop_token>
#include <thread>

namespace rowq::detail::runtime {

using Duration = std::chrono::steady_clock::duration;
using RealTime = std::chrono::steady_clock::time_point; // what the drivers work with

// The end of a wait. The default has passed.
class Deadline {
public:
    Deadline() = default;
    explicit Deadline(RealTime time) noexcept : time_(time) {}
    [[nodiscard]] static Deadline after(Duration limit) noexcept {
        return Deadline(RealTime::clock::now() + limit);
    }

    [[nodiscard]] RealTime time() const noexcept { return time_; }
    [[nodiscard]] bool has_passed() const noexcept { return RealTime::clock::now() >= time_; }
    [[nodiscard]] Deadline operator+(Duration more) const noexcept {
        return Deadline(time_ + more);
    }
    // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 misreads the implicit comparison with 0
    [[nodiscard]] auto operator<=>(const Deadline&) const = default;

    // Like wait_until() of the condition variable `changed`.
    void wait(auto& changed, auto& lock) const { changed.wait_until(lock, time_); }
    bool wait(auto& changed, auto& lock, const auto& is_over) const {
        return changed.wait_until(lock, time_, is_over);
    }
    bool wait(auto& changed, auto& lock, const std::stop_token& stop, const auto& is_over) const {
        return changed.wait_until(lock, stop, time_, is_over);
    }
    // Returns whether the future has become ready.
    bool wait(const auto& future) const {
        return future.wait_until(time_) == std::future_status::ready;
    }

private:
    RealTime time_{};
};

// Measures how long some work takes.
class Stopwatch {
public:
    [[nodiscard]] Duration elapsed() const noexcept { return RealTime::clock::now() - start_; }

private:
    RealTime start_ = RealTime::clock::now();
};

// Blocks the calling thread before it asks again about something that another process does.
inline void pause(Duration time) { std::this_thread::sleep_for(time); }

} // namespace rowq::detail::runtime
