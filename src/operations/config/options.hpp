// Passes the declared options that a configuration has on to the objects that they configure.
#pragma once

#include <rowq/config.hpp>

namespace rowq::detail::config {

inline constexpr int max_workers = 10'000;
inline constexpr int max_count = 1'000'000;

void apply_declared(const Config& from, BrokerOptions& to);
void apply_declared(const Config::Subscription& from, Subscription& to);
void apply_declared(const Config::JobOptions& from, JobOptions& to);

} // namespace rowq::detail::config
