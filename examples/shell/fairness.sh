#!/usr/bin/env bash
# Tenants share one queue, and one tenant's backlog does not delay the others. Needs rowq on the PATH.
set -euo pipefail
echo 'echo "$ROWQ_PARTITION_KEY" >>order.txt' >report.sh

# begin: fair
rowq init --with key-index
for tenant in bulk bulk bulk bulk gold gold gold tiny; do
    rowq push --queue reports --partition-key "$tenant" monthly
done

# --max-in-flight is only there so that the order is exact.
rowq work --queue reports --exec 'sh report.sh' --fair gold=2 --max-in-flight 1 --drain
# end: fair

[ "$(paste -sd ' ' order.txt)" = 'bulk gold gold tiny bulk gold bulk bulk' ]
