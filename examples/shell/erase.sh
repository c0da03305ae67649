#!/usr/bin/env bash
# Erases the jobs of one customer, finished or not. Needs rowq on the PATH.
set -euo pipefail
rowq init --quiet
rowq push --quiet 'welcome Ada@example.org'
rowq push --quiet 'welcome bob@example.org'
rowq work --quiet --drain --exec 'echo "sent $(cat)"'
rowq push --quiet --delay 24h 'remind ada@example.org'
# begin: erase
rowq erase --search ada@example.org --dry-run   # lists the jobs
rowq erase --search ada@example.org
# end: erase
{ rowq history --logs; rowq ls --payload; } >left.txt
grep -q bob@example.org left.txt
test "$(grep -ci ada@example.org left.txt)" = 0
