// A language binding runs a broker inside a program whose signals are not rowq's business.
#pragma once

#include <rowq/detail/api.hpp>

namespace rowq {

class Broker;

/// Does the rest of Broker::run() for a broker that has started, but handles no signal: waits for
/// Broker::request_stop() or a completed drain, and then for the shutdown.
ROWQ_API void wait_until_stopped(Broker& broker);

} // namespace rowq
