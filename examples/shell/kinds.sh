#!/usr/bin/env bash
# Runs two kinds of jobs from one queue, and leaves an unknown kind alone. Needs rowq on the PATH.
set -euo pipefail
rowq init --quiet
# begin: kinds
cat >rowq.toml <<'END'
[[subscription]]
queue = "default"

[[subscription.kind]]
name = "email"
exec = 'echo "mailed $(cat)" >>log.txt'
max_attempts = 8
backoff = "1m..6h"

[[subscription.kind]]
name = "thumbnail"
aliases = ["resize"] # its former name
exec = 'echo "resized $(cat)" >>log.txt'
timeout = "30s"
END

rowq push --kind email ada
rowq push --kind resize a.png
rowq push --kind invoice 7 # no handler
rowq work --config rowq.toml --drain
# end: kinds

[ "$(sort log.txt | xargs)" = 'mailed ada resized a.png' ]
[ "$(rowq ls --state due --kind invoice --json | wc -l)" = 1 ]
