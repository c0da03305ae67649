// The ways in which rowq keeps other workers from taking a job that is in flight.
#pragma once

#include <rowq/detail/api.hpp>

#include <cstdint>

namespace rowq {

/// Selects how a job is claimed. All workers of a table must use the same strategy.
///
/// A table description implies its strategy: see Table::locked_until() and Table::lock_key().
/// docs/explanations/claim-strategies.md compares them.
enum class ClaimStrategy : std::uint8_t {
    /// An open transaction locks the row while the handler runs. The CLI calls it `row-lock`.
    row_lock,
    /// The row stores a deadline, which rowq extends while the handler runs.
    lease,
    /// The worker's session holds an advisory lock while the handler runs.
    advisory,
};

} // namespace rowq
