// A job that one way of pushing accepts must not be refused by another. So publishers, the CLI and
// schedules share these checks. They do no I/O, and throw `invalid_config` or `header`.
#pragma once

#include "core/engine/publish/inserts.hpp"

namespace rowq::detail {

// The longest delay of a push, 100 years, so that due times fit in databases and clocks.
inline constexpr std::chrono::hours max_push_delay(24 * 36'525);

// Checks that jobs can be inserted into this table, whatever their options are.
void check_destination(const TableSpec& table, bool row_mode);
void check_queue_name(const TableSpec& table, std::string_view queue);

// A queue with a longer name could be neither paused nor limited. Its stored jobs and schedules still
// run, so this check is only for the name that a caller gives to something new.
inline constexpr std::size_t max_queue_name_bytes = 255;
void check_new_queue_name(std::string_view queue);

// Checks the options that `jobs` jobs share. The result refers to `table`.
[[nodiscard]] Inserts::Settings checked_settings(
    const sql::Dialect& dialect, const TableSpec& table, std::string_view queue,
    const PushOptions& options, std::size_t jobs, const Clock& clock);

} // namespace rowq::detail
