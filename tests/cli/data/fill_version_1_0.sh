#!/bin/sh
# Fills the database ROWQ_DB with jobs in every state, using the rowq 1.0 that is on the PATH. Each payload
# is a script. version_1_0.sql is the dump of a SQLite database that this has filled.
set -eu
push() { rowq push --quiet "$@" >/dev/null; }
work() { rowq work --quiet --exec 'eval "$(cat)"' "$@"; }

rowq init --quiet --with done-jobs
push --result 'rowq step greet -- echo done'                          # 1 is done
push --result 'rowq step charge -- echo paid; test -e fixed'          # 2 is dead, and has a step
push --result --after 2 'echo revived'                                # 3 has died with its parent
push --result --expires 1ms 'echo late'                               # 4 has expired
work --drain --max-attempts 1
push --result 'echo redriven' && rowq cancel --quiet 5                # 5 is cancelled
push --result --delay 36000d --unique-key k 'echo scheduled'          # 6 is scheduled
push --result --after 6 'echo dependent'                              # 7 waits for 6
push --result 'test -e fixed && echo retried || { kill $PPID; exit 1; }'
work --backoff 36000d..36000d                                         # 8 is retrying
push --result --unique-key d 'test -e fixed || { kill -9 $PPID; sleep 9; }; echo crashed'
work --lease 2s || true                                               # 9 was running in a worker that died
push --result --unique-key d --on-conflict follow 'echo deferred'     # 10 is deferred behind 9
push --result --unique-key w --unique-window 300d 'echo due'          # 11 is due

rowq pause --quiet --queue paused
rowq pause --quiet --queue resumed && rowq resume --quiet --queue resumed
rowq history settings --quiet --queue secret --payload-bytes 0
rowq schedule add --quiet added --cron '0 0 29 2 *' --queue other x
rowq schedule pause --quiet added
cat >declared.toml <<END
limit = [{queue = "declared", rate = "5/m"}, {queue = "overridden", concurrency = 20}]
schedule = [{name = "declared", cron = "0 0 29 2 *", queue = "other"}]
subscription = [{queue = "idle", exec = "true"}]
END
rowq work --quiet --config declared.toml --drain
rowq limit --quiet --queue overridden --concurrency 2

script='rowq step first -- sh -c "test -e fixed || echo stored"; rowq job wait-for-signal go; echo'
push --result --queue steps "$script"                                 # 12 waits for a signal
work --queue steps --id 12 || true
