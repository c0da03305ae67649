#!/usr/bin/env bash
# in_empty_folder.sh COMMAND..: runs COMMAND in a temporary folder, which is removed afterwards.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
"$@"
