#!/usr/bin/env bash
# Posts a job to an endpoint that is down at first. Needs rowq on the PATH.
set -euo pipefail
rowq init --quiet
# begin: post
echo "whsec_$(openssl rand -base64 32)" >secret # the endpoint needs it too
# end: post

export no_proxy=127.0.0.1
exec 3< <(WEBHOOK_SECRET=$(cat secret) exec python3 "$(dirname "$0")/webhook_receiver.py")
trap "kill $!" EXIT
read -r url <&3

# begin: post
rowq push '{"to": "ada@example.org"}'
rowq work --post "$url" --secret-file secret --workers 8 --backoff 100ms..1h --drain
# end: post

[ "$(grep -c ada@example.org received)" = 1 ]

rowq push '{"to": "bob@example.org"}'
# begin: success
rowq work --post "$url" --secret-file secret --success-statuses 204 --drain
# end: success
[ "$(grep -c bob@example.org received)" = 1 ]
