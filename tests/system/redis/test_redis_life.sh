#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# What happens to a Redis that goes on living: functions flushed, scripts killed,
# read-only, no replicas, out of memory, busy, rewritten, flushed. Each stops
# nothing for good, and doubles nothing. The numbers are rows of the catalogue
# of faults.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../redis_lib.sh"
heartbeat=3 # Heartbeats must meet these faults, and must notice FLUSHALL.
. "$(dirname "$0")/../broker.sh"

write_worker
redis_up --busy-reply-threshold 100
redis_wait
worker w1
worker w2
R CONFIG SET maxmemory-policy noeviction >/dev/null

# ---- 30: the functions are gone, every 100 ms, under load
is_loaded() {
    [[ $(R FUNCTION LIST) == *stint_heartbeat* ]]
}
# A lease lasts 1.9 heartbeats. Has no worker missed one by more than a second?
leases_are_fresh() {
    local soon=$(($(date +%s%3N) + heartbeat * 900 - 1000))
    [ "$(R ZCOUNT '{stint:main}:workers' 0 "$soon")" = 0 ]
}
queue 400 f note
n=0
until completed 400; do
    R FUNCTION FLUSH >/dev/null
    R SCRIPT FLUSH >/dev/null
    n=$((n + 1))
    [ "$n" -lt 2000 ] || fail "not done with FUNCTION FLUSH: $("$STINT" stats)"
    # On a busy machine the workers could otherwise never renew their leases.
    until_true 60 "a worker loads them again" is_loaded >/dev/null
    until_true 60 "and both renew their leases" leases_are_fresh >/dev/null
    sleep 0.1
done
none_twice 400 f
ok "30: functions flushed $n times"

# ---- 41: whoever kills scripts, kills none half-way
queue 400 k note
n=0
until completed 800; do
    R FUNCTION KILL >/dev/null
    R SCRIPT KILL >/dev/null
    n=$((n + 1))
    [ "$n" -lt 10000 ] || fail "not done with FUNCTION KILL"
    sleep 0.02
done
none_twice 400 k
fsck_clean

# ---- 36: no replicas, and 32: it has become a replica itself
R CONFIG SET min-replicas-to-write 1 >/dev/null
exits "36: queueing gives up in the end" 3 "$STINT" queue-task noop --id never
contains "36: it says why" "NOREPLICAS" "$errout"
exits "36: a spool takes it" 0 "$STINT" queue-task noop --id spooled \
    --spool "$tmp/spool"
broker life
equal "36: HTTP says that it may pass" 503 "$(curl -s -o "$tmp/answer" \
    -w '%{http_code}' -H 'Content-Type: application/json' \
    -d '{"function": "noop", "id": "never"}' "$url/api/v1/tasks")"
contains "36: and why" "NOREPLICAS" "$(cat "$tmp/answer")"
kill_hard "$broker_pid"
"$STINT" queue-task noop --id patient >"$tmp/patient.log" 2>&1 &
patient=$!
pids+=("$patient")
sleep 1
kill -0 "$patient" || fail "36: it does not wait: $(cat "$tmp/patient.log")"
R CONFIG SET min-replicas-to-write 0 >/dev/null
ended "$patient" 10
equal "36: who waited has queued" 0 "$ended_status"
exits "36: the spool is emptied" 0 "$STINT" spool replay --spool "$tmp/spool"
exits "36: and goes on" 0 "$STINT" queue-task noop --id after36
exits "36: runs" 0 "$STINT" wait after36 --timeout 120
queue 60 r sleep_ms ',"args":[300]'
R REPLICAOF 127.0.0.1 1 >/dev/null
sleep 1
R REPLICAOF NO ONE >/dev/null
until_true 30 "32: and goes on" completed 863

# ---- 40: BUSY: somebody's endless script, longer than the threshold
queue 60 b note
R EVAL 'while true do end' 0 >/dev/null 2>&1 &
is_busy() { [[ $(R PING 2>&1) == *BUSY* ]]; }
until_true 10 "40: it is busy" is_busy
(sleep 2 && R SCRIPT KILL >/dev/null) &
exits "40: a client waits for it" 0 "$STINT" queue-task note --id b61
until_true 30 "40: and goes on" completed 924
none_twice 61 b

# ---- 47: rewritten every 200 ms
queue 300 w note
n=0
until completed 1224; do
    R BGREWRITEAOF >/dev/null
    n=$((n + 1))
    [ "$n" -lt 1000 ] || fail "not done with BGREWRITEAOF"
    sleep 0.2
done
none_twice 300 w
ok "47: rewritten $n times"

# ---- 37: out of memory: the queue refuses, and what is there drains
queue 300 m note
R CONFIG SET maxmemory 1000000 >/dev/null
[ "$(R INFO memory | sed -n 's/^used_memory:\([0-9]*\).*/\1/p')" -gt 1000000 ] ||
    fail "37: there is memory"
exits "37: queueing is refused" 3 "$STINT" queue-task noop --id never
contains "37: it says why" "OOM" "$errout"
until_true 40 "37: what is there drains" completed 1524
R CONFIG SET maxmemory 0 >/dev/null
none_twice 300 m
fsck_clean

# ---- 46: after a drain as many keys as before
# Of kept ids there are some for an hour. Nobody serves the group "short".
count_keys() {
    R KEYS '*' | grep -vcE ':kept:|^\{stint:short\}'
}
pruned() {
    ! R HKEYS '{stint:main}:task' | grep -q '^l'
}
keys=$(count_keys)
queue 500 l noop ',"result_ttl":1,"retry_failed":1'
queue 50 lp noop ',"priority":7,"result_ttl":1'
queue 20 lg noop ',"group_name":"short","result_ttl":1'
until_true 30 "46: a drain" completed 2074
until_keys() {
    [ "$(count_keys)" -le $((keys + $1)) ]
}
until_true 20 "46: tasks are pruned" pruned
until_true 20 "46: as many keys as before" until_keys 5
equal "46: no keys of tasks are left" 0 \
    "$(R KEYS '*' | grep -cE ':(run|parents|children):l')"

# ---- 49: everything is gone, under load
queue 2 long sleep ',"args":["12.25"]'
until_true 10 "they run" mark_is_there 12.25
R FLUSHALL >/dev/null
queue 50 z note
until_true 60 "49: the fleet goes on" completed 50
none_twice 50 z
until_true 60 "49: runs of what is gone finish, and the workers say so" \
    grep -q "its run has ended, but Redis has lost" "$tmp/w1.log" "$tmp/w2.log"
grep "id=long.*not ours any more" "$tmp/w1.log" "$tmp/w2.log" &&
    fail "49: a run was ended although nobody repeats it"
fsck_clean
passed
