#!/usr/bin/env bash
# Counts the words of a large file in parallel, and survives a killed worker. Needs rowq on the PATH.
set -euo pipefail
awk 'BEGIN { for (i = 1; i <= 500000; i++) print "a" i % 97, "b" i % 89 }' >book.txt

cat >count.sh <<'SH' # a member's result is a list of counts
part=$(cat)
if [ "$part" = part.03 ] && mkdir killed 2>/dev/null; then kill -KILL "$WORKER"; exit 1; fi
awk '{ for (i = 1; i <= NF; i++) n[$i]++ } END { for (word in n) print word, n[word] }' "$part"
SH
# begin: group
cat >join.sh <<'SH'
rowq job parents | awk '{ n[$1] += $2 } END { for (word in n) print word, n[word] }' | sort
SH
# end: group

rowq init --quiet
# begin: group
split --number=l/8 -d book.txt part.
printf '%s\n' part.* | rowq push --quiet --lines --kind count --job-group book
total=$(rowq push --kind join --after-job-group book --result '')
rowq job-group close book
# end: group

work() (
    export WORKER=$BASHPID # only so that count.sh can kill it
    exec rowq work --workers 4 --lease 3s --drain \
        --exec 'case $ROWQ_KIND in count | join) bash -eo pipefail $ROWQ_KIND.sh;; *) exit 65;; esac'
)
work || [ $? = 137 ] # is killed halfway
work                 # runs the remaining parts, and then the join

rowq result "$total" >counts.txt
echo book.txt | bash count.sh | sort | cmp - counts.txt # equals a count in one pass
