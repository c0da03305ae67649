// The ways in which a column can store a time.
#pragma once

#include <rowq/detail/api.hpp>

#include <cstdint>

namespace rowq {

/// How a column stores a time. See TimeColumn.
enum class TimeFormat : std::uint8_t {
    timestamp,          ///< the database's timestamp type, or text on SQLite
    whole_seconds,      ///< like `timestamp`, without fractional seconds
    epoch_seconds,      ///< an integer: seconds since 1970-01-01 UTC
    epoch_milliseconds, ///< an integer: milliseconds since 1970-01-01 UTC
};

} // namespace rowq
