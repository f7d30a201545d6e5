#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Batches with workers, over groups and parts: members add members, a worker is
# killed, and a batch is requeued, stopped, deleted and repaired.
. "$(dirname "$0")/../lib.sh"

cat >"$tmp/worker.json" <<END
{"concurrency": 4, "groups": ["main", "wide", "side"],
 "tasks": {"note": {"exec": ["sh", "-c", "echo \$0 >>$tmp/log", "{args.0}"]},
           "need": {"exec": ["test", "-e", "$tmp/there"]},
           "hold": {"exec": ["sh", "-c", "until [ -e $tmp/\$0 ]; do sleep 0.05; done", "{args.0}"]},
           "add": {"may_queue": true, "exec": ["$STINT", "queue-task", "hold", "--batch", "b",
                   "--group-name", "side", "--id", "added", "--args", "[\"go\"]"]}}}
END
queue() {
    "$STINT" queue-task "$@" >/dev/null || fail "queue-task $*"
}
counts() {
    "$STINT" batch "$@" --json
}
"$STINT" group wide --parts 3 >/dev/null || fail "parts"
{ echo function,group_name,args.0; seq 20 | sed 's/^/note,wide,/'; } >"$tmp/tasks.csv"
queue --file "$tmp/tasks.csv" --batch b
queue --file - --batch b <<'END'
{"function": "add"}
{"function": "need", "batch": "B", "id": "needy", "group_name": "side"}
{"function": "note", "args": ["last"], "id": "last", "after_batch": "b", "group_name": "wide"}
END
contains "why" "batch b (open until somebody closes it; 0 of 21" "$("$STINT" why last)"
contains "closed" '"status":"closed","total":21,"pending":21' "$(counts b --close)"
exits "only runs add now" 1 "$STINT" queue-task note --batch b
contains "it says why" "batch is closed" "$errout"
start_reaper
worker w1
until_true 30 "a member adds one" has_status RUNNING added
lose_worker "$worker_pid"
equal "the callback waits" QUEUED "$(field status last)"
touch "$tmp/go"
worker w2
exits "follow" 0 "$STINT" batch b --follow
exits "the callback runs" 0 "$STINT" wait last --timeout 120
equal "once, and last" last "$(sed -n '/last/,$p' "$tmp/log")"
contains "counts" '"status":"ended","total":22,"pending":0,"completed":22' "$(counts b)"

exits "a batch with a failure" 1 "$STINT" batch B --close --follow
contains "it is named" "FAILED needy" "$out"
touch "$tmp/there"
exits "requeue" 0 "$STINT" batch B --requeue --follow
exits "delete" 0 "$STINT" batch b --delete
exits "it is gone" 1 "$STINT" batch b
equal "with its tasks, and no others" 2 "$(count_status COMPLETED)"

queue hold --args '["never"]' --batch b --id held
# Stopping these takes so long that a worker would run the member in the next group.
{ echo function,group_name; seq 3000 | sed 's/.*/need,many/'; } >"$tmp/many.csv"
queue --file "$tmp/many.csv" --batch b
queue need --batch b --depends-on held --on-dependency run --group-name side
until_true 30 "it runs" has_status RUNNING held
exits "stop" 1 "$STINT" batch b --stop --follow
contains "all are stopped" '"completed":0,"failed":0,"timeout":0,"stopped":3002' "$(counts b)"
equal "the list" 2 "$(counts | grep -c .)"

# A member vanishes, and the callback forgets what it waits for.
queue need --batch lost --id lost --start-time +1h
queue need --after-batch lost --on-dependency run --id behind
counts lost --close >/dev/null
url=$("$STINT" embedded status --json | json_field url)
redis-cli -s "${url#unix://}" >/dev/null <<'END'
HDEL {stint:main}:task lost
ZREM {stint:main}:queued lost
DEL {stint:main}:parents:behind
END
exits "fsck" 1 "$STINT" fsck
contains "finds it" "batch lost: counts 1 task that has not ended, and there are 0" "$out"
exits "repair" 0 "$STINT" fsck --repair
exits "the batch ends" 0 "$STINT" wait behind --timeout 120

# A worker that drains stays for a callback.
queue hold --args '["late"]' --batch d --group-name side
queue need --after-batch d --group-name alone --id drained
counts d --close >/dev/null
sed 's/"main", "wide", "side"/"alone"/' -i "$tmp/worker.json"
worker w3 --drain --heartbeat 0.5
sleep 2 # longer than it stays for what nobody runs
touch "$tmp/late"
exits "it runs there" 0 "$STINT" wait drained --timeout 120

queue need --batch u --unique=u --id member --group-name idle
counts u --close >/dev/null
echo '{"tasks": {"need": {"exec": ["false"]}}, "groups": ["idle"]}' >"$tmp/worker.json"
worker w4 --drain
exits "the member fails" 1 "$STINT" wait member --timeout 120
queue nobody --unique=u --group-name idle
exits "a member cannot be requeued" 1 "$STINT" batch u --requeue --json
contains "the counts are shown" '"failed":1' "$out"

exits "two changes" 2 "$STINT" batch b --stop --close
exits "no name" 2 "$STINT" batch --close
exits "a name that is none" 2 "$STINT" queue-task --file "$tmp/tasks.csv" --batch 'a"b'
fsck_clean
passed
