#!/bin/sh
# Fills the database ROWQ_DB like fill_version_0_11.sh, using the rowq 1.0 that is on the PATH, and adds a job that waits
# after a step. version_1_0.sql is the dump of a SQLite database that this has filled.
. "$(dirname "$0")/fill_version_0_11.sh"

script='rowq step first -- sh -c "test -e fixed || echo stored"; rowq job wait-for-signal go; echo'
push --result --queue steps "$script"                                 # 12 waits for a signal
work --queue steps --id 12 || true
