#!/usr/bin/env bash
# Reads the backlog while no worker runs. Needs rowq and curl on the PATH.
set -euo pipefail
rowq init --quiet
(umask 077; od -An -tx1 -N16 /dev/urandom | tr -d " " >token)
rowq ui --token-file token --read-only --listen 127.0.0.1:0 --metrics-listen 127.0.0.1:0 >ui.txt &
trap 'kill $!' EXIT
rowq push --quiet --queue mail ada@example.org
has_backlog() {
    address=$(grep /metrics ui.txt | grep -o 'http://[^/]*') || return
    # begin: read
    curl --silent "$address/metrics" | grep '^rowq_queue_jobs{.*queue="mail",state="due"} 1'
    # end: read
}
for _ in $(seq 300); do
    if has_backlog; then exit 0; fi
    sleep 0.1
done
exit 1
