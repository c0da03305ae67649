// What a subscription asks for, and whether that makes sense before any database is asked.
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
    bool writes = false;  // the handler, in its row's transaction
    bool batches = false; // the handler takes them
    const SubscriptionOptions& options;
    std::chrono::milliseconds lease; // of the subscription, else the broker's
};

// Throws an Error that names the queue.
[[noreturn]] void refuse(const Request& request, ErrorCode code, std::string_view text);

// What can be said without a database. Throws `invalid_config`.
void check_config(const Request& request);

} // namespace rowq::detail::claim
