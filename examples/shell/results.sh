#!/usr/bin/env bash
# A command's output is its job's result. Needs rowq on the PATH.
set -euo pipefail
rowq init --quiet

# begin: result
rowq work --exec 'wc -w' &
# end: result
trap 'kill $!; wait' EXIT
# begin: result
id=$(rowq push 'to be or not' --keep-result 1h)
rowq result "$id" --wait --timeout 60s      # prints 4

rowq push 'to be' --wait --timeout 60s      # both steps in one; prints 2
# end: result

[ "$(rowq result "$id")" = 4 ]
