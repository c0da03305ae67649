// A table can give the id of a finished job to a new one, as after a restore or a reset of its sequence. A job's
// *incarnation* tells it from the others that have had its id.
#pragma once

#include <string>
#include <string_view>

namespace rowq::detail::lifecycle {

// The form in which the control tables store a value of TableSql::incarnation(). Empty if that is.
[[nodiscard]] std::string stored_incarnation(std::string_view created_at);

// An incarnation is empty if the table has no created_at column. It then matches any other.
[[nodiscard]] inline bool may_be_same_job(std::string_view one, std::string_view other) noexcept {
    return one == other || one.empty() || other.empty();
}

} // namespace rowq::detail::lifecycle
