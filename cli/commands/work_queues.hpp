// The queues that the command line of `rowq work` names.
#pragma once

#include "config.hpp"

#include <string>
#include <vector>

namespace rowq::cli {

struct WorkQueues {
    std::vector<std::string> names; // empty: the default queue
    std::vector<int> weights;       // empty: strict priority, in the order of the names

    // Returns a copy of `common` for each queue. Several queues share one worker pool. Throws
    // UsageError if a name is repeated or the weights do not match the names.
    [[nodiscard]] std::vector<WorkOptions> options_of_each(const WorkOptions& common) const;
};

} // namespace rowq::cli
