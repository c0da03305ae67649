#!/usr/bin/env bash
# A command adds up to a hundred documents to a search index in one run. Needs rowq on the PATH.
set -euo pipefail
rowq init --quiet
echo 'cat >>index.jsonl; echo "$ROWQ_JOBS" >>calls.txt' >add_to_index.sh
# begin: batch
seq 250 | rowq push --quiet --lines --queue documents
rowq work --queue documents --batch 100 --exec 'sh add_to_index.sh' --drain
# end: batch

[ "$(wc -l <index.jsonl)" = 250 ]
[ "$(xargs <calls.txt)" = '100 100 50' ]
