#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Settings of Redis that lose tasks are named, loading is waited for, and a
# replica that confirmed takes the place of a lost primary without a loss. The
# numbers are rows of the catalogue of faults.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../redis_lib.sh"

write_worker
# ---- 23, 39
start_redis "$tmp/r/s" --maxmemory-policy allkeys-random
for how in --drain --supervise; do
    exits "39: a worker refuses a Redis that evicts" 2 "$STINT" worker \
        --config "$tmp/worker.json" "$how"
    contains "39: and names the policy" "maxmemory-policy allkeys-random" "$errout"
    contains "39: and the way out" "eviction=accept" "$errout"
done
worker warned --drain --url "$STINT_URL?eviction=accept"
ended "$worker_pid" 20
equal "39: it starts if the URL accepts that" 0 "$ended_status"
grep -q allkeys "$tmp/warned.log" && fail "it warns of what was accepted"
contains "23: a missing append-only file is named" appendonly=no \
    "$(cat "$tmp/warned.log")"
redis_kill
redis_up --maxmemory-policy noeviction
redis_wait
worker quiet --drain
ended "$worker_pid" 20
grep -q warn "$tmp/quiet.log" && fail "it warns of nothing"
ok "39, 23: and nothing is, if all is well"

# ---- Protected mode: only other hosts hear of it, so a stand-in says it
python3 - >"$tmp/denied.port" <<'END' &
import socket
s = socket.create_server(("127.0.0.1", 0))
print(s.getsockname()[1], flush=True)
while True:
    c, _ = s.accept()
    c.sendall(b"-DENIED Redis is running in protected mode because protected "
              b"mode is enabled and no password is set for the default user. "
              b"In this mode connections are only accepted from the loopback "
              b"interface.\r\n")
    c.close()
END
denied=$!
pids+=("$denied")
until_true 10 "it listens" test -s "$tmp/denied.port"
for user in '' 'u:secret@'; do
    at=redis://${user}127.0.0.1:$(cat "$tmp/denied.port")
    for command in list "worker --config $tmp/worker.json"; do
        # shellcheck disable=SC2086
        exits "protected mode: ${command%% *} ends" 3 "$STINT" $command \
            --url "$at"
        contains "and says why" "no password is set for the default user" \
            "$errout"
    done
done
kill_hard "$denied"

# ---- 31: loading takes its time: children go on, and nothing is given up
queue 200 p noop ',"start_time":"+1h"'
queue 20 s sleep ',"args":["6"],"priority":3'
worker w1
w1=$worker_pid
running() {
    [ "$("$STINT" stats --json | json_field running)" -ge 16 ]
}
until_true 20 "31: they run" running
# Redis looks up from its file once in 1,024 commands.
seq 2500 | sed 's/.*/SET filler &/' | R >/dev/null
sleep 1.2
redis_kill
redis_up --key-load-delay 1000 --loading-process-events-interval-bytes 1024
loads() {
    R PING 2>&1 | grep -q LOADING
}
until_true 10 "31: it is loading" loads
exits "31: a client waits" 0 "$STINT" queue-task note --id l1
until_true 40 "31: all end" completed 21
equal "31: and each ran once" 20 \
    "$("$STINT" list --status COMPLETED --function sleep --limit 0 --json |
        grep -c .)"
grep -q "LOST" <("$STINT" task-status s1 --runs) && fail "31: a run was lost"
kill -0 "$w1" || fail "31: the worker has ended"
kill_hard "$w1"
fsck_clean
redis_kill

# ---- 33, 34: level 3: what was confirmed is on the replica that is promoted
rm -rf "$tmp/r/appendonlydir"
reserve_port
redis_up --appendfsync always --port "$port" --repl-diskless-sync-delay 0 \
    --min-replicas-to-write 1 --min-replicas-max-lag 2
redis_wait
primary=$redis
start_redis "$tmp/r2/s" --appendonly yes --appendfsync always \
    --replicaof 127.0.0.1 "$port"
in_step() {
    R INFO replication | grep -q "state=online"
}
until_true 20 "the replica is in step" in_step
acked=0
for i in $(seq 60); do
    if [ "$i" -eq 40 ]; then # the primary is cut off from its replica
        R CONFIG SET min-replicas-to-write 0 >/dev/null
        redis-cli -s "$tmp/r2/s" REPLICAOF NO ONE >/dev/null
    fi
    seconds=1 # of those that nobody will confirm
    [ "$i" -ge 40 ] || seconds=$patience
    timeout "$seconds" "$STINT" queue-task note --id "q$i" --durability 3 \
        >/dev/null 2>&1 && acked=$i
    [ "$i" -lt 43 ] || break
done
[ "$acked" -ge 39 ] || fail "33: only $acked confirmed"
[ "$acked" -le 40 ] || fail "33: $acked was confirmed by nobody"
ok "33: $acked were confirmed"
kill_hard "$primary"
export STINT_URL=unix://$tmp/r2/s
worker w2
until_true 30 "33: all that was confirmed runs" completed "$acked"
for i in $(seq "$acked"); do
    grep -qx "q$i" "$tmp/ran" || fail "33: q$i was confirmed, and is lost"
done
ok "33: none is lost"
fsck_clean
passed
