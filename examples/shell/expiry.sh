#!/usr/bin/env bash
# A login code that comes too late is not sent. Needs rowq on the PATH.
set -euo pipefail
rowq init --quiet
# begin: expire
code=$(rowq push --expires 1s 'your login code is 1234')
rowq push --expires 24h 'your invoice is ready'

sleep 1 # the workers are down for too long
rowq work --drain --exec 'cat >>sent.txt' # sends only the second message

rowq ls --state expired
rowq explain "$code"
# end: expire

[ "$(cat sent.txt)" = 'your invoice is ready' ]
[ "$(rowq ls --state expired --json | wc -l)" = 1 ]
