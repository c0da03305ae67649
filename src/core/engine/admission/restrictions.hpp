// What Admission and a subscription's consumer tell each other. Neither type names a policy.
#pragma once

#include "core/storage/query/bind.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>

namespace rowq::detail::admission {

// How a consumer may take and hold jobs. The defaults restrict nothing.
struct Restrictions {
    enum class Prefetch : std::uint8_t {
        full,
        minimal, // at most two jobs for each worker
        brief,   // only jobs that will start without delay
        none,
    };

    bool open = true; // false: claim and start nothing
    // Changes when jobs that were admitted earlier may no longer start. They must be released.
    std::uint32_t version = 0;
    Prefetch prefetch = Prefetch::full;
    std::size_t max_claim = SIZE_MAX;
    // If set, a prefetched job must be released unless it starts within this time of its claim.
    std::optional<std::chrono::microseconds> max_wait = {};
    bool settles_at_once = false; // other jobs wait for settlements, so do not gather them

    bool operator==(const Restrictions&) const = default;
};

// The jobs that a subscription must not claim at the moment. Null: none.
using Exclusions = std::shared_ptr<const query::ExcludedIds>;

} // namespace rowq::detail::admission
