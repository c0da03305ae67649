#!/usr/bin/env bash
# welcome.sh PROGRAM: runs the README example, with and without its table, and checks that its job ran.
set -euo pipefail
for _ in new existing; do
    [ "$("$1")" = 'Hello to ada@example.org' ]
    [ "$(sqlite3 app.db 'SELECT count(*) FROM rowq_jobs')" = 0 ]
done
