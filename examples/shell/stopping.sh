#!/usr/bin/env bash
# A command that outlasts the grace period is ended, and its job uses no attempt. Needs rowq on the PATH.
set -euo pipefail
echo 'touch started; exec sleep 600' >export.sh
rowq init --quiet
rowq push --quiet yearly

# begin: stop
rowq work --exec 'sh export.sh' --grace 500ms &
worker=$!
# end: stop
until [ -e started ]; do kill -0 "$worker"; sleep 0.05; done
# begin: stop
kill -TERM "$worker"    # as a service manager does
wait "$worker"          # returns once the command has ended
rowq ls                 # the job is due, at attempt 1
# end: stop

[[ $(rowq ls --state due --json) == *'"attempt":1'* ]]
