// The checks of Admin::doctor() that need more than one query. The others are sql::Probe objects.
#pragma once

#include "admin/doctor/examination.hpp"

namespace rowq::detail::admin {

// table_checks.cpp: whether workers can start and claim. The first two come before all others,
// because they decide whether the table can be used.
void check_table_lock(Examination& exam);
void check_table(Examination& exam);
void check_access(Examination& exam);
void check_indexes(Examination& exam);
void check_claim_plan(Examination& exam);
void check_locked_rows(Examination& exam);

// server_checks.cpp
void check_read_only_server(Examination& exam);
void check_cluster(Examination& exam);
void check_pooler(Examination& exam);
void check_clock(Examination& exam);
void check_session_timeouts(Examination& exam);
void check_session_visibility(Examination& exam);
void check_sqlite_wal(Examination& exam);

// worker_checks.cpp: the control tables, and what they say about queues and workers.
void check_control_tables(Examination& exam);
void check_registration(Examination& exam);
void check_workers(Examination& exam);
void check_pauses(Examination& exam);
void check_schedules(Examination& exam);
void check_fifo_groups(Examination& exam);

// Reports the findings of a startup check under one code. Throws the error of a statement that
// failed for a reason other than the table's definition.
void add_startup_findings(Examination& exam, const char* code, const preflight::Findings& findings);

} // namespace rowq::detail::admin
