#include "features/control/maintenance_lease.hpp"

#include "core/foundation/base/stable_hash.hpp"

#include <fmt/format.h>

namespace rowq::detail::control {

// A reading of the leases counts for this long, so that a few failed polls change nothing.
constexpr std::chrono::seconds max_lease_reading_age{3};

void MaintenanceLease::observe(std::vector<MaintenanceLeaseRow> live, Time read_at) {
    const std::lock_guard lock(mutex_);
    live_ = std::move(live);
    read_at_ = read_at;
    elect();
}

std::string MaintenanceLease::elect() {
    std::string winner;
    for (const auto& lease : live_) {
        if (!profile_.empty() && lease.profile == profile_ && (winner.empty() || lease.id < winner))
            winner = lease.id;
    }
    const bool is_foreign = !winner.empty() && !winner.starts_with(own_prefix_);
    poll_->skip_maintenance_until(is_foreign ? read_at_ + max_lease_reading_age : Time());
    return winner;
}

void MaintenanceLease::write(const SharedState& tables, bool takes_part, Time now) try {
    auto profile = takes_part ? profile_ : "";
    if (takes_part && profile.empty())
        profile = fmt::format("{:x}", stable_hash({settings_, tables.current_user()}));
    std::unique_lock lock(mutex_);
    profile_ = profile;
    const auto winner = elect();
    const bool is_known = now < read_at_ + max_lease_reading_age;
    lock.unlock();

    if (!takes_part) {
        if (std::exchange(has_rows_, false)) tables.remove_leases(own_prefix_);
        return;
    }
    if (!is_known || now < next_write_) return;
    if (winner.empty()) {
        has_rows_ = true;
        tables.add_lease({fmt::format("{}-{}", own_prefix_, ++inserted_), profile});
    } else if (winner.starts_with(own_prefix_)) {
        tables.renew_lease(winner);
    } else {
        return;
    }
    // The margin keeps the renewal from missing its call.
    next_write_ = now + sql::maintenance_lease_lifetime / 2 - notify::TablePoll::max_delay;
} catch (const Error& error) {
    if (!is_unavailable(error)) throw;
    next_write_ = now + std::chrono::minutes(1); // each attempt puts an error in the server's log
}

} // namespace rowq::detail::control
