// Which traits exclude or need each other. The startup checks and docs/reference/combinations.md
// both come from this one table. Add a rule only for a combination that cannot be made safe.
#pragma once

#include "core/engine/preflight/config_checks.hpp"

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace rowq::detail::preflight {

// A property of a subscription, of its table's description or of its server.
struct Trait {
    std::string_view name;
    // Null if the request alone does not tell, so that the caller has to add the trait.
    bool (*is_used_by)(const Request&) = nullptr;

    bool operator==(const Trait& other) const noexcept { return name == other.name; }
};
using Traits = std::vector<Trait>;

namespace trait {
inline constexpr Trait postgres{"PostgreSQL"};
inline constexpr Trait server{"a database server"};
inline constexpr Trait transaction_pooler{"a transaction-pooling proxy"};
inline constexpr Trait distributed_schema{"a distributed schema of Citus"};
inline constexpr Trait data_node{"a connection to a data node of Citus"};
inline constexpr Trait ordered_table{"a table with an order"};
inline constexpr Trait several_writers{"a cluster with several writers"};
inline constexpr Trait unique_follow{"the conflict policy follow"};
} // namespace trait

struct Rule {
    enum class Kind : std::uint8_t { excludes, needs };

    Trait trait;
    Kind kind;
    Trait other;
    std::string_view reason; // follows "because"; empty if it is obvious
    std::string_view hint;
    Trait only_on = {}; // no name: the rule applies on every database
};

[[nodiscard]] std::span<const Rule> rules() noexcept;

[[nodiscard]] Trait trait_of(ClaimStrategy strategy) noexcept;
[[nodiscard]] Traits traits_of(const Request& request, db::Kind kind);

// Returns an `invalid_config` error for each rule that these traits break.
[[nodiscard]] Findings check_rules(const Traits& traits);

} // namespace rowq::detail::preflight
