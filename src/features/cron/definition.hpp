// Validates a Schedule, and converts it to and from the JSON text that is stored.
#pragma once

#include <rowq/schedule.hpp>

#include <string>
#include <string_view>

namespace rowq::detail::cron {

// The headers by which a job names its schedule and its run.
inline constexpr const char* schedule_header = "rowq_schedule";
inline constexpr const char* scheduled_at_header = "rowq_scheduled_at";

[[nodiscard]] bool is_schedule_name(std::string_view name);

// Throws `invalid_config` for every mistake that shows without the table.
void check_schedule(const Schedule& schedule);

// Encodes all fields but the name and the payload. Requires that check_schedule() has passed.
[[nodiscard]] std::string encode_definition(const Schedule& schedule);

// The reverse of encode_definition(). Throws `schema` if the text is damaged or has a setting that
// this version does not know, because ignoring one could enqueue the wrong job.
[[nodiscard]] Schedule decode_definition(std::string_view text);

// A hash of all fields but the name; see control/declarations.hpp.
[[nodiscard]] std::string digest_of(const Schedule& schedule);

[[nodiscard]] inline std::string schedule_subject(const std::string& name) {
    return "schedule:" + name;
}

} // namespace rowq::detail::cron
