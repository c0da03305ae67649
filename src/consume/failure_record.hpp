// Turns the message of a failed attempt into values that the job's row can store.
#pragma once

#include "claim/queue.hpp"

#include <memory>
#include <string_view>

namespace rowq::detail::consume {

// `message` may have any length and contain any bytes. `attempt` is 0 if attempts are not counted.
// `left_queue` names the job's queue if the failure moves the job to another one.
[[nodiscard]] std::shared_ptr<const query::Failure> failure_record(
    const claim::Queue& queue, int attempt, std::string_view message, std::string_view left_queue);

} // namespace rowq::detail::consume
