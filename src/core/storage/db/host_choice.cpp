#include "core/storage/db/host_choice.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::db {

bool HostChoice::is_silent(const Host& host, Time now) const {
    return host.pending_since && now - *host.pending_since > patience_;
}

bool HostChoice::has_healthy_host(Time now) const {
    if (!chosen_) return false;
    const Host& host = hosts_[*chosen_];
    return host.status == Status::writable && !is_silent(host, now);
}

bool HostChoice::is_watched(std::size_t host, Time now) const {
    return host == chosen_ || !has_healthy_host(now);
}

bool HostChoice::is_due(std::size_t host, Time now) const {
    const Host& state = hosts_[host];
    return is_watched(host, now) &&
           (state.started < requested_ || state.finished + check_interval <= now);
}

HostChoice::Change HostChoice::finish_check(std::size_t host, Status status, Time now) {
    Host& state = hosts_[host];
    state.status = status;
    state.started = std::exchange(state.pending_since, std::nullopt).value_or(now);
    state.finished = now;
    state.writable_since =
        status == Status::writable ? std::min(state.writable_since, now) : Time::max();
    const Change change = has_healthy_host(now) ? Change::none : choose(now);
    for (std::size_t i = 0; i < hosts_.size(); ++i) {
        if (!is_watched(i, now)) hosts_[i] = {.pending_since = hosts_[i].pending_since};
    }
    return change;
}

// A host that does not respond is replaced only by one that has been writable for two checks. If
// the whole cluster or this process has stalled, the old host answers before the second check does.
HostChoice::Change HostChoice::choose(Time now) {
    const bool abandons = chosen_ && (hosts_[*chosen_].status != Status::read_only ||
                                      is_silent(hosts_[*chosen_], now));
    for (std::size_t i = 0; i < hosts_.size(); ++i) {
        const Host& host = hosts_[i];
        if (is_silent(host, now)) continue;
        if (host.status == Status::unknown) break; // it would take precedence over later hosts
        if (host.status != Status::writable) continue;
        if (abandons && host.started - check_interval < host.writable_since) break;
        const bool is_first_choice = !chosen_;
        chosen_ = i;
        if (is_first_choice) break;
        return abandons ? Change::abandoned : Change::moved;
    }
    return Change::none;
}

std::optional<std::size_t> HostChoice::confirmed(Time since) const {
    if (!chosen_) return std::nullopt;
    const Host& host = hosts_[*chosen_];
    return host.status == Status::writable && host.started >= since ? chosen_ : std::nullopt;
}

bool HostChoice::has_failed(std::size_t host, Time since) const {
    return hosts_[host].status != Status::writable && hosts_[host].started >= since;
}

bool HostChoice::all_failed(Time since) const {
    for (std::size_t i = 0; i < hosts_.size(); ++i) {
        if (!has_failed(i, since)) return false;
    }
    return true;
}

} // namespace rowq::detail::db
