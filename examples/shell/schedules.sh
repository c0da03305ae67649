#!/usr/bin/env bash
# Enqueues a job every second and another every night. Needs rowq on the PATH.
set -euo pipefail
rowq init --quiet
# begin: add
rowq schedule add nightly --cron '30 2 * * *' --time-zone Europe/Berlin report
rowq schedule add sync --every 1s --overlap skip inbox
rowq schedule ls

# The worker enqueues the jobs, and runs them.
rowq work --exec 'echo "$(cat) for $ROWQ_SCHEDULED_AT" >>runs.txt' &
# end: add
worker=$!
trap 'kill "$worker"; wait' EXIT
until grep -qs '^inbox for .*\.000Z$' runs.txt; do
    kill -0 "$worker"
    sleep 0.05
done
