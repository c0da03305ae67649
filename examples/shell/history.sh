#!/usr/bin/env bash
# Finds out whether an email was sent, and sends it again. Needs rowq on the PATH.
set -euo pipefail
rowq init --quiet
# begin: find
id=$(rowq push --kind email 'ada@example.org')
rowq work --quiet --drain --exec 'echo "sent to $(cat): 250 OK"'

rowq history --search ada@example.org --since yesterday --logs | tee answer.txt
# end: find
grep -q "job $id succeeded" answer.txt
grep -q '250 OK' answer.txt

copy=$(rowq push-again "$id")
rowq show "$copy" | grep ada@example.org
