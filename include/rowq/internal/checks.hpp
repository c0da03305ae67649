// Checks of the library that a front end makes early, before it copies a value or has a database.
// All are thread safe.
#pragma once

#include <rowq/detail/api.hpp>
#include <rowq/schedule.hpp>

#include <cstddef>

namespace rowq {

/// The most that a push accepts as a payload, or as all members of a row. Larger stored jobs still run.
inline constexpr std::size_t max_payload_bytes = 64U << 20U;

/// @throws Error `publish` if `bytes` exceeds max_payload_bytes.
ROWQ_API void check_payload_size(std::size_t bytes);

/// Checks a schedule whose cron expression is not stored yet.
/// @throws Error `invalid_config` if cron itself would run the expression on other days.
ROWQ_API void check_new_timing(const Schedule& schedule);

} // namespace rowq
