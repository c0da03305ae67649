// The options that a subscription sets for all its jobs, and that a kind of job may override.
#pragma once

#include <rowq/delivery.hpp>
#include <rowq/middleware.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace rowq::detail {

inline constexpr std::chrono::milliseconds default_stuck_after{10'000};

struct JobOptions {
    std::optional<int> max_attempts;
    std::optional<std::pair<std::chrono::milliseconds, std::chrono::milliseconds>> backoff;
    std::optional<std::chrono::milliseconds> timeout;
    std::chrono::milliseconds stuck_after = default_stuck_after;
    std::function<Outcome(const std::exception&, const Delivery&)> on_failure;
};

// Decodes and runs one job. Returns std::nullopt if the handler owns the delivery and settles it.
// Throws Undecodable or the handler's exception.
using HandlerCall = std::function<std::optional<Outcome>(Delivery&)>;

struct KindOptions : JobOptions {
    std::vector<std::string> names; // the kind's name, then its aliases
    bool is_fallback = false;
    std::vector<std::shared_ptr<Middleware>> middleware;
    HandlerCall call;
};

} // namespace rowq::detail
