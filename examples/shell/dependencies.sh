#!/usr/bin/env bash
# A job waits for two parents, and reads their results. Needs rowq on the PATH.
set -euo pipefail
rowq init --quiet

# begin: after
cat >encode.sh <<'SH'
printf '%s.enc' "$(cat)"
SH
cat >mux.sh <<'SH'
echo "$(cat): $(rowq job parents | paste -sd ' ')"
SH

audio=$(rowq push --kind encode --result audio)
video=$(rowq push --kind encode --result video)
film=$(rowq push --after "$audio" --after "$video" --kind mux --result film)

rowq work --exec 'sh $ROWQ_KIND.sh' --workers 3 --drain
# end: after

[ "$(rowq result "$film")" = 'film: audio.enc video.enc' ]
