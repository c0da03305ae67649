// Works out the options of each job of a push, from those of the job, the call, the publisher and the
// job's type, in that order of precedence. Does no I/O.
#pragma once

#include "core/model/table/description.hpp"

#include <rowq/detail/publisher_core.hpp>

namespace rowq::detail {

// The queue of a declared type. Empty if it names none and the table has no queue column.
[[nodiscard]] std::string queue_of(const JobType& type, const TableSpec& table);

struct PushPlan {
    std::vector<PushOptions> options;     // one for all jobs, or one for each; without `unique_key`
    std::vector<std::string> unique_keys; // none, or one for each job
};

// The options of one job. `call` has the publisher's queue, unless it names one itself. Throws `invalid_config`.
[[nodiscard]] PushOptions options_of(
    const PublisherCore::Job& job, const PushOptions& call, const TableSpec& table);

// For at least one job. Throws `invalid_config`.
[[nodiscard]] PushPlan plan_push(
    const PublisherCore::Jobs& jobs, const PushOptions& call, const TableSpec& table);

// Whether one INSERT is not enough for a job with these options, whatever its unique key.
[[nodiscard]] bool needs_effects(const PushOptions& options) noexcept;

} // namespace rowq::detail
