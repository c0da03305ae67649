#!/usr/bin/env bash
# Advisory locks: jobs with equal lock keys run one at a time. Needs rowq on the PATH.
set -euo pipefail
cat >pay.sh <<'SH'
mkdir "busy-$ROWQ_PARTITION_KEY" || touch collided
sleep 0.05 # the work
echo >>paid.txt
rmdir "busy-$ROWQ_PARTITION_KEY"
SH

# begin: key
rowq init --claim advisory --lock-key 'account-{partition_key}'
for account in ada ada grace grace; do
    rowq push --queue payments --partition-key "$account" '10 EUR'
done

rowq work --queue payments --exec 'sh pay.sh' --workers 4 --drain
# end: key

[ ! -e collided ]
[ "$(wc -l <paid.txt)" = 4 ]
