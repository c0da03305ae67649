// Decides, without I/O, which features keep their guarantees on which topology.
//
// On a cluster with several writers, a feature is safe if any two operations that must exclude each
// other change the same row, because certification then rejects one of them. Holding a lock is not
// enough. docs/clusters.md applies this rule to each feature.
#pragma once

#include "preflight/config_checks.hpp"
#include "preflight/findings.hpp"
#include "preflight/topology.hpp"

#include <cstdint>
#include <string_view>
#include <vector>

namespace rowq::detail::preflight {

enum class Feature : std::uint8_t {
    lease,
    row_lock,
    advisory,
    ordering,     // FIFO groups and ordered_by_key()
    serializable, // the table's isolation level
    unique_keys,
    unique_follow, // OnConflict::follow
};
using Features = std::vector<Feature>;

[[nodiscard]] Feature feature_of(ClaimStrategy strategy) noexcept;
[[nodiscard]] Features features_of(const Request& request);

// For messages: "a Galera cluster".
[[nodiscard]] std::string_view cluster_name(db::ClusterKind kind) noexcept;

// Returns an `invalid_config` error for each reason not to use these features there. Its hint says
// what does work.
[[nodiscard]] Findings check_topology(const Topology& topology, const Features& features);

} // namespace rowq::detail::preflight
