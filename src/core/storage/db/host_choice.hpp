// Decides which host of a connection URL to use, and which hosts to check.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace rowq::detail::db {

// Chooses the first writable host and keeps it for as long as it is healthy. Only that host is
// checked. Once it is read-only, unreachable or silent, all are, until one can take its place. A
// host is silent while a check has been waiting for longer than `patience`.
//
// Does no I/O. Not thread safe.
class HostChoice {
public:
    using Time = std::chrono::steady_clock::time_point;
    enum class Status : std::uint8_t { unknown, writable, read_only, unreachable };
    enum class Change : std::uint8_t {
        none,      // includes the first choice
        moved,     // the previous host is read-only, so its sessions will fail by themselves
        abandoned, // the previous host does not respond, so its sessions could hang
    };

    static constexpr std::chrono::milliseconds check_interval{500};

    HostChoice(std::size_t hosts, std::chrono::milliseconds patience)
        : hosts_(hosts), patience_(patience) {}

    // Asks for checks that start at `now` or later.
    void request(Time now) noexcept { requested_ = now; }

    [[nodiscard]] bool is_watched(std::size_t host, Time now) const;
    [[nodiscard]] bool is_due(std::size_t host, Time now) const;
    void begin_check(std::size_t host, Time now) { hosts_[host].pending_since = now; }
    [[nodiscard]] Change finish_check(std::size_t host, Status status, Time now);

    // The chosen host, if a check that started at `since` or later found it writable.
    [[nodiscard]] std::optional<std::size_t> confirmed(Time since) const;
    // Whether a check that started at `since` or later found this host unusable.
    [[nodiscard]] bool has_failed(std::size_t host, Time since) const;
    [[nodiscard]] bool all_failed(Time since) const;

private:
    struct Host {
        Status status = Status::unknown;
        Time started = Time::min(); // of the check that gave the status
        Time finished = Time::min();
        Time writable_since = Time::max();
        std::optional<Time> pending_since = {};
    };

    [[nodiscard]] bool is_silent(const Host& host, Time now) const;
    [[nodiscard]] bool has_healthy_host(Time now) const;
    [[nodiscard]] Change choose(Time now);

    std::vector<Host> hosts_;
    std::chrono::milliseconds patience_;
    std::optional<std::size_t> chosen_;
    Time requested_ = Time::min();
};

} // namespace rowq::detail::db
