#!/usr/bin/env bash
# Runs the example on the PostgreSQL test server. Exits with 77 (skipped) if there is none.
[ -n "${ROWQ_TEST_POSTGRES:-}" ] || exit 77
exec "$1" "$ROWQ_TEST_POSTGRES"
