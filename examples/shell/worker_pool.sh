#!/usr/bin/env bash
# One pool of workers serves three queues, by priority and by weight. Needs rowq on the PATH.
set -euo pipefail
echo 'printf %.1s "$ROWQ_QUEUE" >>order.txt' >run.sh
rowq init --quiet
seq 2 | rowq push --quiet --lines --queue reports
seq 4 | rowq push --quiet --lines --queue emails
seq 2 | rowq push --quiet --lines --queue urgent

SECONDS=0
# begin: pool
cat >rowq.toml <<'TOML'
[[worker_pool]]
name = "main"
workers = 1

[defaults]
exec = "sh run.sh"
worker_pool = "main"

[[subscription]]
queue = "urgent"

[[subscription]]
queue = "emails"
priority = 1
weight = 2

[[subscription]]
queue = "reports"
priority = 1
TOML
rowq work --config rowq.toml --drain
# end: pool

[ "$(wc -c <order.txt)" = 8 ]
# A claim that stalls for 3 s gives up its turn.
[ "$SECONDS" -ge 3 ] || [[ $(cat order.txt) == uu* ]]
