#!/usr/bin/env bash
# Pushes jobs, and commits one with application data. Needs rowq and sqlite3 on the PATH.
set -euo pipefail
# begin: push
export ROWQ_DB=sqlite:app.db
rowq init

rowq push --queue emails 'welcome ada'
rowq push --queue emails 'tips ada' --delay 24h --priority 3
printf '%s\n' 'news bob' 'news cy' | rowq push --queue emails --lines # both or neither
# end: push
[ "$(rowq ls --state due --json | wc -l)" = 3 ]
[ "$(rowq ls --state scheduled --json | wc -l)" = 1 ]

sqlite3 app.db 'CREATE TABLE users (name TEXT PRIMARY KEY)'
# begin: transaction
sign_up() {
    sqlite3 -bail app.db "
        BEGIN IMMEDIATE;
        INSERT INTO rowq_jobs (queue, payload) VALUES ('emails', 'welcome dee');
        INSERT INTO users VALUES ('dee');
        COMMIT;"
}
sign_up
sign_up || echo 'the name is taken, and the rollback also discards the job'
# end: transaction
[ "$(sqlite3 app.db "SELECT count(*) FROM rowq_jobs WHERE payload = 'welcome dee'")" = 1 ]
