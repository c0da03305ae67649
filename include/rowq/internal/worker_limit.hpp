// A handler in another process can run a job only while that process is connected.
#pragma once

#include <rowq/detail/api.hpp>

#include <cstddef>
#include <functional>

namespace rowq {

class Broker;
class Subscription;

/// Returns a function that sets how many of a subscription's workers can run jobs at the moment,
/// including the busy ones. In a worker pool, the number applies to the whole pool. While it is below
/// the configured number, jobs are claimed only for those workers, and none is prefetched.
///
/// Call this before Broker::start(). The returned function is thread safe, does no I/O, and may
/// outlive the broker.
[[nodiscard]] ROWQ_API std::function<void(std::size_t)> worker_limit_of(
    Broker& broker, const Subscription& subscription);

} // namespace rowq
