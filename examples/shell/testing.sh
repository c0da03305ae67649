#!/usr/bin/env bash
# Tests two commands with a temporary database, without waiting for a delay. Needs rowq on the PATH.
set -euo pipefail
# begin: test
# The code under test: new users get a reminder one day later.
echo 'rowq push --quiet --queue reminder --delay 24h' >welcome.sh # passes its input on
echo 'cat >>reminded.txt' >remind.sh

export ROWQ_DB=sqlite:$PWD/test.db
rowq init
rowq push --queue welcome ada
rowq work --queue welcome --exec 'sh welcome.sh' --max-attempts 1 --drain
[ "$(rowq ls --queue reminder --state scheduled --json | wc -l)" = 1 ] # not due yet

rowq retry --queue reminder --state scheduled # makes it due now
rowq work --queue reminder --exec 'sh remind.sh' --max-attempts 1 --drain
[ "$(cat reminded.txt)" = ada ]
# end: test
