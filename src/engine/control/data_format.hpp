// A worker ignores what a later version stores, such as a new control table or a job's deadline, and
// would then run jobs that must not run. So versions with different data formats refuse to share a table:
//
//  - A mark in the table's registration keeps older workers from starting; see sql::format_mark.
//  - Those that are running never read it again. So each heartbeat names its format, and a worker does
//    not start while it sees another one.
#pragma once

#include "engine/control/schema.hpp"

namespace rowq::detail::control {

// Versions up to 0.10 have format 1, and do not name it.
inline constexpr int data_format = 2;
static_assert(sql::format_mark.back() == '0' + data_format);

// Marks the job tables of a migrated schema. Only reads if they have their marks.
void shut_out_old_versions(Schema& schema);

// Throws `invalid_config` if a live worker of the table has another format. Heartbeats are optional,
// so it is no error if their table is missing, locked or hidden from the user.
// Throws `schema` if the user has only the control tables of the earlier format.
void require_same_format(db::Database& database, const std::string& job_table);

} // namespace rowq::detail::control
