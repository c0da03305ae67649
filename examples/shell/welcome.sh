#!/usr/bin/env bash
# Runs the README's example, and checks that each job has written its own line. Needs rowq on the PATH.
set -euo pipefail

# begin: readme
export PATH=$PWD/build/bin:$PATH ROWQ_DB=sqlite:app.db
rowq init                           # creates the same table as the program above
rowq push '{"to": "ada@example.org"}'
seq 1000 | rowq push --lines -
rowq work --exec 'printf "%s\n" "$(cat)" >> sent.txt' --workers 4 --drain
rowq stats
# end: readme

{ echo '{"to": "ada@example.org"}'; seq 1000; } | sort | cmp - <(sort sent.txt)
[ -z "$(rowq ls --json)" ]
