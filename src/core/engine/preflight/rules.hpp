// Which features exclude or need each other. The startup checks and docs/reference/combinations.md
// both come from this one table. Add a rule only for a combination that cannot be made safe.
#pragma once

#include "core/engine/preflight/config_checks.hpp"

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace rowq::detail::preflight {

// A property of a subscription, of its table's description or of its server.
struct Feature {
    std::string_view name;
    // Null if the request alone does not tell, so that the caller has to add the feature.
    bool (*is_used_by)(const Request&) = nullptr;

    bool operator==(const Feature& other) const noexcept { return name == other.name; }
};
using Features = std::vector<Feature>;

namespace feature {
inline constexpr Feature postgres{"PostgreSQL"};
inline constexpr Feature server{"a database server"};
inline constexpr Feature transaction_pooler{"a transaction-pooling proxy"};
inline constexpr Feature distributed_schema{"a distributed schema of Citus"};
inline constexpr Feature data_node{"a connection to a data node of Citus"};
inline constexpr Feature ordered_table{"a table with an order"};
inline constexpr Feature several_writers{"a cluster with several writers"};
inline constexpr Feature unique_follow{"the conflict policy follow"};
} // namespace feature

struct Rule {
    enum class Kind : std::uint8_t { excludes, needs };

    Feature feature;
    Kind kind;
    Feature other;
    std::string_view reason; // follows "because"; empty if it is obvious
    std::string_view hint;
    Feature only_on = {}; // no name: the rule applies on every database
};

[[nodiscard]] std::span<const Rule> rules() noexcept;

[[nodiscard]] Feature feature_of(ClaimStrategy strategy) noexcept;
[[nodiscard]] Features features_of(const Request& request, db::Kind kind);

// Returns an `invalid_config` error for each rule that these features break.
[[nodiscard]] Findings check_rules(const Features& features);

} // namespace rowq::detail::preflight
