#!/usr/bin/env bash
# A W3C trace context travels from a request to its job, and on to a follow-up job.
# Needs rowq on the PATH.
set -euo pipefail
rowq init --quiet

# begin: pass-on
# Usually the `traceparent` header of the request that is being served.
request=00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01
TRACEPARENT=$request rowq push charge

cat >handle.sh <<'SCRIPT'
case $(cat) in
    charge) rowq push receipt ;;  # inherits TRACEPARENT from its job
    receipt) echo "$TRACEPARENT" >receipt_trace.txt ;;
esac
SCRIPT
rowq work --quiet --drain --exec 'sh handle.sh'
# end: pass-on

grep -q 0af7651916cd43dd8448eb211c80319c receipt_trace.txt
