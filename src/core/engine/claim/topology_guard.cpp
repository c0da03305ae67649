#include "core/engine/claim/topology_guard.hpp"

#include <utility>

namespace rowq::detail::claim {

TopologyGuard::TopologyGuard(
    db::Database& database, const preflight::Request& request, const preflight::Topology& checked)
    : database_(database),
      pool_(database.pool()),
      table_(request.table),
      dead_letter_table_(preflight::dead_letter_table(request)),
      traits_(preflight::traits_of(request, database.kind())),
      is_in_citus_(checked.citus.has_value()),
      accepted_cluster_(checked.cluster.kind),
      accepted_losses_(lost_connections()) {}

std::uint64_t TopologyGuard::lost_connections() const noexcept {
    return pool_ == nullptr ? 0 : pool_->lost();
}

bool TopologyGuard::is_current() const noexcept {
    return accepted_losses_ == lost_connections() && accepted_cluster_ == database_.cluster().kind;
}

void TopologyGuard::before_claim() {
    if (is_current()) return;
    const std::lock_guard lock(mutex_);
    if (is_current()) return;
    const auto losses = lost_connections();
    const auto topology = preflight::read_topology(database_, table_, dead_letter_table_);
    require(topology);
    if (topology.citus.has_value() != is_in_citus_)
        throw Error(
            ErrorCode::invalid_config,
            "claims have stopped, because the table has entered or left Citus: restart the worker");
    accepted_cluster_ = topology.cluster.kind;
    accepted_losses_ = losses;
}

void TopologyGuard::after_claim() const {
    const auto cluster = database_.cluster();
    if (cluster.kind != accepted_cluster_) require({.cluster = cluster});
}

void TopologyGuard::require(const preflight::Topology& topology) const {
    auto refusals = preflight::check_topology(topology, traits_);
    if (refusals.empty()) return;
    refusals.front().message.insert(0, "claims have stopped after a change of the database: ");
    preflight::throw_errors(std::move(refusals));
}

} // namespace rowq::detail::claim
