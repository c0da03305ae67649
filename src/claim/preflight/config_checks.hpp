// A subscription's requested configuration, and the checks on it that need no database.
#pragma once

#include "table/description.hpp"

#include <rowq/error.hpp>
#include <rowq/subscription.hpp>

#include <chrono>
#include <string>
#include <string_view>

namespace rowq::detail::claim {

struct Request {
    Table table;
    const std::string& group;
    bool row_mode = false;
    bool writes = false;  // the handler writes in the job's transaction
    bool batches = false; // the handler takes batches
    const SubscriptionOptions& options;
    std::chrono::milliseconds lease; // the subscription's setting, or the broker's default
};

// Throws an Error that names the queue.
[[noreturn]] void refuse(const Request& request, ErrorCode code, std::string_view text);

// Throws `invalid_config` if the options are invalid or do not fit the table description.
void check_config(const Request& request);

} // namespace rowq::detail::claim
