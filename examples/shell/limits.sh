#!/usr/bin/env bash
# Limits a queue to two jobs at once and 50 a second, however many workers there are.
# Needs rowq on the PATH.
set -euo pipefail
export ROWQ_DB=sqlite:example.db
rowq init --quiet
cat >send-mail <<'SCRIPT'
#!/bin/sh
echo start >>events.txt
sleep 0.1
echo end >>events.txt
SCRIPT
chmod +x send-mail
seq 6 | rowq push --quiet --queue mail --lines

# begin: limit
rowq limit --queue mail --concurrency 2 --rate 50/s
rowq work --queue mail --exec ./send-mail --workers 8 --drain
# end: limit

[ "$(grep -c end events.txt)" = 6 ]
awk '/start/ && ++running > 2 { exit 1 } /end/ { --running }' events.txt
