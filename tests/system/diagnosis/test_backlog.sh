#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Late tasks: each reason is counted, listed, measured and alerted, in every client.
# Limits have true totals, also with more keys than one call counts. why follows parents.
# shellcheck disable=SC2317 # functions are called by until_true
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
cd "$tmp" || exit 1

cat >worker.json <<'END'
{"concurrency": 4, "tasks": {"stay": {"exec": ["sleep", "3600"]}, "broken": {"exec": ["false"]},
 "asks": {"child": ["python3", "-B", "-m", "stint", "tasks"]}}}
END
cat >tasks.py <<'END'
import stint

@stint.task
def asks():
    raise stint.Again(signal=True)
END
export PYTHONPATH=$here/../../client/python NODE_PATH=$NODE_MODULES
sed -i "s|\"tasks\"\]|&, \"setenv\": {\"PYTHONPATH\": \"$PYTHONPATH\"}|" worker.json

R() { redis-cli -s "$STINT_HOME/redis/redis.sock" "$@"; }
S() { "$STINT" "$@" >/dev/null 2>>commands.log || fail "stint $*"; }
# queue N PREFIX FUNCTION [MORE]: tasks that have been due for ten minutes. In MORE, & is the number.
queue() {
    seq "$1" | sed "s|.*|{\"id\":\"$2-&\",\"function\":\"$3\",\"start_time\":\"-10m\",\"timeout\":3600${4:-}}|" |
        S queue-task --file -
}
# late GROUP: a line "REASON NAME TASKS" for each row
late() { "$STINT" backlog --group "$1" 2>/dev/null | awk 'NR > 1 { print $2, $3, $4 }'; }
is_late() { late "$1" | grep -qxF "$2"; }
ids() { "$STINT" list --json --limit 0 "$@" | grep -oP '^\{"id": ?"\K[^"]*' | sort | xargs; }
limit() { "$STINT" limit "$2" --json "${@:3}" | json_field "$1"; }

exits "an empty fleet" 0 "$STINT" backlog
equal "has no late task" "No task is late." "$out"

# ---- One of each reason ----------------------------------------------------------

S limit customer --running 1
S limit gpu --running 1
S group main --breaker 2/600
queue 9 acme stay ',"limits":["customer/acme"]'
queue 2 tiny stay ',"limits":["customer/tiny"]'
S queue-task stay --id both --limit customer/acme --limit gpu --start-time -5m
S queue-task stay --id tomorrow --limit customer/acme --start-time +1d
queue 3 renamed renamed
queue 4 idle stay ',"group_name":"idle"'
S group paused --pause --new
queue 1 paused stay ',"group_name":"paused"'
S limit vip --running 1
S queue-task asks --id asks --limit vip/a
S queue-task stay --id root --disabled --group idle
S queue-task stay --id busy --start-time +1d
S queue-task stay --id mid --depends-on idle/root
S queue-task stay --id leaf --depends-on busy,mid
S queue-task stay --id last --depends-on leaf
worker w --release v1
queue 5 broken broken ',"retry_failed":-1,"retry_delay":0.01'
until_true 20 "a breaker holds all tasks of its function" is_late main "breaker broken 5"
waits_for_signal() { [ "$(ids --waits-for signal)" = asks ]; }
until_true 20 "a task waits for a signal" waits_for_signal
# A worker that takes nothing makes no trials, so the counts stand still.
# But the task of a failed trial is held again only when a worker comes to it.
is_disabled() { "$STINT" workers | grep -q 'DISABLED  *2 '; }
rests_between_trials() {
    S disable --all
    until_true 20 "the worker rests" is_disabled
    is_late main "breaker broken 5" && return
    S resume --all
    until_true 20 "the task of the last trial is held" is_late main "breaker broken 5"
    return 1
}
until_true 60 "the worker rests between two trials" rests_between_trials

equal "the reasons" "function (all) 3
function renamed 3
breaker (all) 5
breaker broken 5
limit (all) 10
limit customer 10
limit customer/acme 9
limit customer/tiny 1
parent (all) 3" "$(late main)"
equal "a group without a worker" "worker (all) 4
worker stay 4" "$(late idle)"
equal "a paused group" "paused (all) 1
paused stay 1" "$(late paused)"
equal "a limit counts the waiting tasks of its keys, due or not" 11 "$(limit tasks_waiting customer)"
equal "and the running ones" 2 "$(limit tasks_running customer)"
equal "a key counts its own" 10 "$(limit tasks_waiting customer/acme)"
exits "stint limits" 0 "$STINT" limits
contains "names the busiest key and its wait" "customer/acme 9 1" "$(tr -s ' ' <<<"$out")"
equal "the oldest due task may be held" 1 \
    $(($("$STINT" stats --group main --json | json_field oldest_due_ms) >= 600000))
contains "groups shows an open breaker" "main (breaker open)" "$("$STINT" groups)"
contains "top does" "[BREAKER] main" "$("$STINT" top --once)"
contains "doctor does" "the breaker of broken in group main is open" "$("$STINT" doctor)"
contains "at a limit, doctor leads to the cause" \
    "ask \`stint why ID\` what holds up a task of \`stint list --group main --waits-for limit --limit-key customer/acme\`" \
    "$("$STINT" doctor)"
S queue-task stay --id behind --limit vip/a
contains "why names a task that has paused with its turn" \
    "Task asks is ahead, and keeps its turn while it sleeps or waits for a signal. To learn more, run stint why main/asks." \
    "$("$STINT" why behind)"
contains "and that command names the cause" "waits for a signal" "$("$STINT" why main/asks)"
S delete-task behind

# ---- Lists -------------------------------------------------------------------------

equal "by a key" "tiny-1 tiny-2" "$(ids --limit-key customer/tiny)"
equal "a key is no prefix" "" "$(ids --limit-key customer/tin)"
equal "by a limit with any key" 13 "$(ids --limit-key customer | wc -w)"
equal "waiting for a key, in two lines" "$(echo acme-{2..9} both)" \
    "$(ids --waits-for limit --limit-key customer/acme)"
equal "waiting for any limit" "$(echo acme-{2..9} both tiny-2)" "$(ids --waits-for limit)"
equal "for a parent" "last leaf mid" "$(ids --waits-for parent)"
equal "for a breaker" "$(echo broken-{1..5})" "$(ids --waits-for breaker)"
equal "for a function" "$(echo renamed-{1..3})" "$(ids --waits-for function)"
equal "for a worker" "$(echo idle-{1..4} paused-1)" "$(ids --waits-for worker)"
exits "for something else" 2 "$STINT" list --waits-for godot
contains "the message has the choices" "limit, parent, signal, breaker" "$errout"
exits "an ended task waits for nothing" 2 "$STINT" list --waits-for limit --status FAILED
exits "a wrong key" 2 "$STINT" list --limit-key 'a b'

# ---- The first cause ---------------------------------------------------------------

contains "a parent" "The first cause: it waits for idle/root, which is disabled." "$("$STINT" why mid)"
contains "the cause that does not end by itself" \
    "it waits for main/mid, which waits for idle/root, which is disabled." "$("$STINT" why leaf)"
contains "a longer way" \
    "it waits for main/leaf, which waits through 1 task for idle/root, which is disabled." \
    "$("$STINT" why last)"
equal "the graph marks it" idle/root "$("$STINT" graph last | awk '/\(first cause\)/ { print $2 }')"

STINT_URL=unix://$STINT_HOME/redis/redis.sock STINT_LIBRARY=$(dirname "$STINT")/lua/library.lua \
    python3 -B "$here/diagnosis/backlog_clients.py" || fail "Python or Node.js differs"
ok "Python and Node.js give the same answers"

# ---- Metrics and alerts --------------------------------------------------------------

echo 200 >answer
python3 "$here/webhook_receiver.py" . none >receiver.log 2>&1 </dev/null &
pids+=("$!")
until_true 20 "the receiver runs" test -s port
cat >broker.json <<END
{"webhooks": [
 {"name": "all", "url": "http://127.0.0.1:$(cat port)/all", "alerts": {"wait_s": 300, "every_s": 1}},
 {"name": "few", "url": "http://127.0.0.1:$(cat port)/few",
  "alerts": {"wait_s": 1, "every_s": 1, "wait_for": ["parent", "breaker"]}}]}
END
broker b --config broker.json
curl -s "$url/metrics" >metrics
metric() { grep -F "$1 " metrics | awk '{ printf "%d", $2 }'; }
equal "late tasks by reason" "3 5 10 0" "$(for reason in function breaker limit worker; do
    metric "stint_tasks_late{group=\"main\",reason=\"$reason\"}" && echo
done | xargs)"
equal "their wait" 1 $(($(metric 'stint_late_seconds{group="main",reason="function"}') >= 600))
equal "the oldest due task" 1 $(($(metric 'stint_oldest_due_seconds{group="main"}') >= 600))
equal "by limit" 10 "$(metric 'stint_limit_tasks_late{group="main",limit="customer"}')"
equal "no key is a label" 0 "$(grep -c acme metrics)"
equal "the workers of a release" 1 "$(metric 'stint_release_workers{release="v1"}')"

sent() { grep -qs "$1" received; }
until_true 10 "a renamed function" sent 'long_wait/main:function/firing.* /all .*renamed has 3 of 3'
until_true 10 "a flooded limit" sent 'long_wait/main:limit/firing.* /all .*customer/acme has 9 of 10'
until_true 10 "a group without a worker" sent 'long_wait/idle/firing.* /all '
until_true 10 "a breaker" sent 'long_wait/main:breaker/firing.* /few '
until_true 10 "parents, if asked for" sent 'long_wait/main:parent/firing.* /few '
exits "the waiting tasks of a key are stopped" 0 \
    "$STINT" stop-task --matching --waits-for limit --limit-key customer/acme --yes
equal "only these" "$(echo acme-{2..9} both)" "$(ids --status STOPPED)"
S delete-task tiny-2
until_true 10 "one reason is resolved" sent 'long_wait/main:limit/resolved'
equal "and no other" 1 "$(grep -c /resolved received)"
equal "each webhook gets only its reasons" 0 \
    "$(grep -c 'paused\|:parent/.* /all \|:function/.* /few \|:limit/.* /few ' received)"
kill_hard "$broker_pid"
kill_hard "$worker_pid"

# ---- Parts ---------------------------------------------------------------------------

S group wide --parts 4
queue 40 wide stay ',"group_name":"wide"'
equal "the parts of a group are added up" "worker (all) 40
worker stay 40" "$(late wide)"

# ---- More keys than one call counts ----------------------------------------------------

S limit customer --running 1 --group many
S limit door --running 1 --group many
queue 31 flood stay ',"group_name":"many","limits":["customer/zebra"]'
queue 701 key stay ',"group_name":"many","limits":["customer/k&","door"]'
S queue-task stay --group many --limit customer/yak --limit door --start-time -1d --id yak
exits "without a reaper" 0 "$STINT" backlog --group many
contains "the count says that it is not complete" "there may be more" "$errout"
R DEL '{stint}:leader' >/dev/null # Do not wait for the lease of the killed reaper.
broker b2
is_counted() { "$STINT" backlog --group many --json | grep -q '"name":"customer","tasks":733,.*"complete":true'; }
until_true 20 "the reaper counts all keys" is_counted
kill_hard "$broker_pid"
equal "the limit has the total" 733 "$(limit tasks_waiting customer --group many)"
equal "the fullest key is the last one" "limit customer/zebra 31" "$(late many | grep -m 1 /)"
contains "the key with the longest wait is there" "limit customer/yak 1" "$(late many)"
equal "the group knows that wait" 1 \
    $(($("$STINT" stats --group many --json | json_field oldest_due_ms) >= 86400000))
zebra=(list --group many --waits-for limit --limit-key customer/zebra --page --json)
equal "the list of a key" 31 "$("$STINT" "${zebra[@]}" | grep -o '"flood-[0-9]*"' | wc -l)"
equal "looks at no other key" 31 "$(R FCALL stint_find_tasks 1 '{stint:many}' 1 0 '' \
    6 parts many waits_for limit limit_key customer/zebra | sed -n 6p)"
S delete-task flood-2
equal "the keys themselves are read anew" "limit customer/zebra 30" "$(late many | grep -m 1 /)"
fsck_clean

R HSET '{stint:many}:totals' 'done' damaged >/dev/null
exits "a damaged count stops no reader" 0 "$STINT" backlog --group many
exits "fsck finds it" 1 "$STINT" fsck
contains "and names it" "a count of the limits cannot be read" "$out$errout"
"$STINT" fsck --repair >/dev/null 2>&1
fsck_clean
for _ in $(seq 35); do echo 'FCALL stint_sample 1 {stint:many} 1 0'; done | R >/dev/null
equal "samples alone make a new count" 732 "$(limit tasks_waiting customer --group many)"
S group many --purge --yes
worker w2 --group many # It removes the lines that have become empty.
keeps_no_count() {
    R FCALL stint_sample 1 '{stint:many}' 1 0 >/dev/null
    [ "$(R EXISTS '{stint:many}:totals')" = 0 ]
}
until_true 20 "a group that has shrunk keeps no count" keeps_no_count
equal "and is counted on the spot" 0 "$(limit tasks_waiting customer --group many)"
passed
