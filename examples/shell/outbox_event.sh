#!/usr/bin/env bash
# Creates an outbox, and adds an event to it. Needs rowq on the PATH.
set -euo pipefail
# begin: push
rowq init --table outbox --order key
rowq push --table outbox --queue orders --kind paid --partition-key order-17 '{"total": 12}'
# end: push

# A command stands in for the relay, which needs a message broker.
rowq work --quiet --table outbox --queue orders --drain \
    --exec 'echo "$ROWQ_KIND $ROWQ_PARTITION_KEY $(cat)" >>published.txt'
[ "$(cat published.txt)" = 'paid order-17 {"total": 12}' ]
