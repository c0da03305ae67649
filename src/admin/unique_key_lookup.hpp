// Finds the unique key of a job, for Admin::find() and Admin::explain().
#pragma once

#include "admin/source.hpp"

#include <optional>
#include <string>

namespace rowq::detail::admin {

struct JobKey {
    std::string key = {};
    std::optional<Id> held_for = {}; // the twin for which the job's due time is being postponed
};

// Empty if the job has no key, or the keys cannot be read.
[[nodiscard]] std::optional<JobKey> find_unique_key(const Target& target, const Id& id);

} // namespace rowq::detail::admin
