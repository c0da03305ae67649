// What `rowq work` and an embedded Python worker both derive from their subscriptions.
#pragma once

#include <rowq/config.hpp>

#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace rowq::handlers::resident {

// The subscriptions of a worker pool have the same key. Any other is a pool by itself, and is known by its address.
using PoolKey = std::pair<const Config::Subscription*, std::string>;

[[nodiscard]] PoolKey pool_of(const Config::Subscription& subscription);
[[nodiscard]] std::size_t pool_size_of(const Config::Subscription& subscription);

// Returns the line that a worker logs when it starts. It has no password.
[[nodiscard]] std::string describe_start(
    std::string_view url, std::span<const Config::Subscription> subscriptions);

} // namespace rowq::handlers::resident
