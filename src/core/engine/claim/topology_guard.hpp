// Stops a subscription's claims if a reconnect leads to a topology on which they are not safe.
#pragma once

#include "core/engine/preflight/topology.hpp"

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>

namespace rowq::detail::claim {

// Costs a few atomic loads per claim while no connection is lost. Thread safe.
class TopologyGuard {
public:
    // `checked` is the topology that the startup checks have accepted for `request`.
    TopologyGuard(
        db::Database& database, const preflight::Request& request,
        const preflight::Topology& checked);

    // Whether before_claim() has nothing to do.
    [[nodiscard]] bool is_current() const noexcept;

    // Checks the topology again if it may have changed. Throws `invalid_config` if it is refused,
    // and database errors.
    void before_claim();

    // Throws `invalid_config` if the claim itself may have connected to a refused cluster. Its jobs
    // must then be released. Does no I/O.
    void after_claim() const;

private:
    [[nodiscard]] std::uint64_t lost_connections() const noexcept;
    void require(const preflight::Topology& topology) const;

    db::Database& database_;
    const db::Pool* const pool_;
    const TableSpec table_;
    const std::string dead_letter_table_;
    const preflight::Traits traits_;
    const bool is_in_citus_; // the claims were planned for that
    std::mutex mutex_;       // lets one worker check for all
    // The state at the last check that passed.
    std::atomic<db::ClusterKind> accepted_cluster_;
    std::atomic<std::uint64_t> accepted_losses_;
};

} // namespace rowq::detail::claim
