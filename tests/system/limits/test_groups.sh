#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker of several groups takes from them in proportion to how often it names
# each, starves none, touches no other, and takes only functions it can run. There
# may be thousands of groups.
. "$(dirname "$0")/../lib.sh"

cat >"$tmp/worker.json" <<END
{"concurrency": 1,
 "tasks": {"nap": {"exec": ["sh", "-c", "echo \$0 >>$tmp/order; sleep 0.01", "{args.0}"]}}}
END
n=60
for group in main images; do
    seq $n | sed "s/.*/{\"function\":\"nap\",\"group_name\":\"$group\",\"args\":[\"$group\"]}/"
done >"$tmp/tasks"
echo '{"function":"nap","id":"far","group_name":"other"}' >>"$tmp/tasks"
echo '{"function":"unheard-of","id":"odd","priority":9}' >>"$tmp/tasks"
"$STINT" queue-task --file "$tmp/tasks" >"$tmp/ids" || fail "queueing"

completed() { # of a group
    "$STINT" stats --group "$1" --json | json_field completed
}
enough() {
    main=$(head -n 60 "$tmp/order" | grep -c main)
    images=$(head -n 60 "$tmp/order" | grep -c images)
    [ $((main + images)) -ge 60 ]
}
: >"$tmp/order"
worker w1 --group main --group main --group images
until_true 20 "some are done" enough
# Two to one, among the first 60.
if [ "$main" -lt $((images * 3 / 2)) ] || [ "$main" -gt $((images * 3)) ]; then
    fail "main $main, images $images"
fi
ok "main $main, images $images"
all_ended() {
    [ "$(completed main)" -eq $n ] && [ "$(completed images)" -eq $n ]
}
until_true 30 "none is starved" all_ended
equal "a group it does not name" QUEUED "$(field status far)"
equal "a function it does not know" QUEUED "$(field status odd)"
kill -TERM "$worker_pid"
ended_pid=$worker_pid
wait "$ended_pid"
forget "$ended_pid"
# Nothing to do, twice in a row: it ends by itself.
exits "--max-empty-runs" 0 "$STINT" worker --config "$tmp/worker.json" \
    --group images --heartbeat 0.2 --max-empty-runs 2
cat >"$tmp/slow.json" <<END
{"tasks": {"echo": {"child": ["sh", "-c", "sleep 1.5; exec $CHILD_HELPER"]}}}
END
"$STINT" queue-task echo --namespace loads --id loaded >/dev/null 2>&1
exits "but not while a child is loading" 0 "$STINT" worker --config "$tmp/slow.json" \
    --namespace loads --concurrency 1 --heartbeat 0.4 --max-empty-runs 2
equal "so its task has run" COMPLETED "$(field status loaded --namespace loads)"

# More groups than one call tells of. Nobody serves the newest two; the reaper
# brings news from one to the other.
seq 1100 | sed 's/.*/{"function":"nap","group_name":"many&"}/' |
    "$STINT" queue-task --file - >"$tmp/ids" || fail "queueing"
exits "a parent" 0 "$STINT" queue-task nap --id parent --group-name late1
exits "its child" 0 "$STINT" queue-task nap --id child --group-name late2 \
    --depends-on late1/parent
worker w2 --heartbeat 0.5
exits "found by its id alone" 0 "$STINT" stop-task parent
until_true 10 "the child hears of it" has_status FAILED child
equal "all groups are listed" 1105 "$("$STINT" stats --json | grep -c .)"
fsck_clean
passed
