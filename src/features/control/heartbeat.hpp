// What a broker publishes about itself, and the JSON in which it is stored.
#pragma once

#include <rowq/job_info.hpp>

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::control {

// Encodes the fields of `worker` other than its id, name and version. Its times are stored relative
// to `worker.heartbeat_at`, so they may come from any one clock.
[[nodiscard]] std::string encode_status(const WorkerInfo& worker);

// The reverse of encode_status(), given `worker.heartbeat_at`. Ignores unknown fields, because
// another version of rowq may have written them. Sets `worker.error` if the status is malformed.
void decode_status(std::string_view status, WorkerInfo& worker);

} // namespace rowq::detail::control
