#!/usr/bin/env bash
# Removes rowq's own tables, and keeps another job table.
set -euo pipefail
rowq init
rowq init --table mail
rowq push --table mail hello

# begin: uninstall
rowq uninstall --dry-run
rowq uninstall
# end: uninstall

rowq uninstall | grep 'has no tables'
rowq ls --table mail | grep due
