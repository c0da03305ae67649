#!/usr/bin/env bash
# Order by key: each customer's events run in order, also when one of them has to be retried.
# Needs rowq on the PATH.
set -euo pipefail
export ROWQ_DB=sqlite:example.db
cat >apply-event <<'SCRIPT'
#!/bin/sh
event=$(cat)
printf '%s ' "$event" >>"$ROWQ_PARTITION_KEY.txt"
[ "$ROWQ_PARTITION_KEY $event $ROWQ_ATTEMPT" != 'ada pay 1' ]
SCRIPT
chmod +x apply-event

# begin: order
rowq init --table events --order key

for event in order pay ship; do
    rowq push "$event" --table events --partition-key ada
    rowq push "$event" --table events --partition-key grace
done

rowq work --table events --exec ./apply-event --workers 4 --drain
# end: order

[ "$(cat ada.txt)" = 'order pay pay ship ' ]
[ "$(cat grace.txt)" = 'order pay ship ' ]
