#!/usr/bin/env bash
# welcome.sh PROGRAM: creates the table, runs the README example and checks that its job ran.
set -euo pipefail
sqlite3 app.db <"$(dirname "$0")/welcome.sql"
"$1" | tee output
grep -qx 'Hello to ada@example.org' output
[ "$(sqlite3 app.db 'SELECT count(*) FROM email_jobs')" = 0 ]
