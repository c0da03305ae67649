#!/usr/bin/env bash
# Finds out why jobs died, runs some of them again, and cleans up. Needs rowq on the PATH.
set -euo pipefail
cat >send.sh <<'SCRIPT'
if [ "$(cat)" = nobody ]; then echo 'no such address' >&2; else echo 'mail server down' >&2; fi
exit 1
SCRIPT
rowq init --quiet
for to in ada bob nobody; do rowq push --quiet --queue mail "$to"; done
rowq work --quiet --queue mail --max-attempts 1 --drain --exec 'sh send.sh'

# begin: operate
rowq ls --state dead --payload

rowq redrive --search 'server down'
rowq delete --state dead --search nobody
# end: operate

[ "$(rowq ls --json --state due | wc -l)" -eq 2 ]
[ "$(rowq ls --json --state dead | wc -l)" -eq 0 ]
