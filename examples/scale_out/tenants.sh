#!/usr/bin/env bash
# Two queue databases, of which a hash of the tenant chooses one.
# Needs rowq on the PATH, and the URLs of two empty databases in QUEUE_DB_0 and QUEUE_DB_1.
set -euo pipefail

# begin: tenants
databases=("$QUEUE_DB_0" "$QUEUE_DB_1")
database_of() { # every program that pushes must compute the same hash
    read -r hash _ < <(printf %s "$1" | cksum)
    echo "${databases[hash % ${#databases[@]}]}"
}

for db in "${databases[@]}"; do rowq --db "$db" init --order key; done

for event in order pay ship; do
    for tenant in acme globex initech umbrella; do
        rowq --db "$(database_of "$tenant")" push "$event" --partition-key "$tenant"
    done
done

for db in "${databases[@]}"; do # one worker process, or a fleet, for each database
    rowq --db "$db" work --exec 'echo "$(cat)" >> "$ROWQ_PARTITION_KEY.txt"' --workers 4 --drain &
done
wait
# end: tenants

for tenant in acme globex initech umbrella; do
    [ "$(xargs <"$tenant.txt")" = 'order pay ship' ]
done
