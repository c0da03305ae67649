#!/usr/bin/env bash
# A failing job is retried until it is dead, and runs again after a redrive. Needs rowq on the PATH.
set -euo pipefail
cat >deliver.sh <<'SH'
echo "$1" >>tries.txt
[ -e server-is-up ] || { echo 'mail server unavailable' >&2; exit 1; }
SH
rowq init --quiet
printf '%s\n' ada@example.org nobody | rowq push --quiet --lines

# begin: handler
cat >send.sh <<'SH'
address=$(cat)
case $address in
*@*) sh deliver.sh "$address" ;;           # exits with 1 while the mail server is down
*) echo 'invalid address' >&2; exit 65 ;;  # no retry can help
esac
SH
rowq work --exec 'sh send.sh' --max-attempts 3 --backoff 10ms..100ms --drain
# end: handler
[ "$(wc -l <tries.txt)" = 3 ]
[ "$(rowq ls --state dead --json | wc -l)" = 2 ]

touch server-is-up
# begin: redrive
rowq ls --state dead                 # with each job's last error
rowq show 1                          # one job's columns and failure history
rowq redrive --search unavailable    # only the jobs with this text in their error
# end: redrive
rowq work --quiet --exec 'sh send.sh' --drain
[ "$(wc -l <tries.txt)" = 4 ]
[ "$(rowq ls --state dead --json | wc -l)" = 1 ]
