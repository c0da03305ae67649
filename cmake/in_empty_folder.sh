#!/usr/bin/env bash
# in_empty_folder.sh COMMAND..: runs COMMAND in a temporary folder, which is removed afterwards.
unset ROWQ_DB ROWQ_CONFIG   # an example must not reach the developer's own database
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
"$@"
