#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Every call is small: Redis shut down in the middle of a script keeps all of it
# or nothing; replies fit a narrow output buffer, also of a client that does not
# read; thousands of tasks end and go. (How long a call takes: test_bounded.c.)
# Rows 41, 44 and 48 of the catalogue of faults.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../redis_lib.sh"
write_worker
RANDOM=${SEED:-$$}

# ---- 41: SHUTDOWN NOSAVE, which only a script that is "busy" is cut by
for i in 1 2 3 4 5 6; do
    redis_up --appendfsync always --busy-reply-threshold 1
    redis_wait >/dev/null
    seq 6000 | sed "s/.*/{\"function\":\"noop\",\"id\":\"n$i.&\"}/" \
        >"$tmp/tasks"
    "$STINT" queue-task --file "$tmp/tasks" >"$tmp/ids.$i" \
        2>"$tmp/queue.log" &
    client=$!
    pids+=("$client")
    sleep "0.0$((RANDOM % 8 + 1))"
    R shutdown nosave >/dev/null 2>&1
    ended "$redis" 10
    kill -KILL "$client" 2>/dev/null # it may have been quick enough
    wait "$client" 2>/dev/null
    forget "$client"
    redis_up
    redis_wait >/dev/null
    "$STINT" fsck >"$tmp/fsck.out" 2>&1 ||
        fail "41: $(head -5 "$tmp/fsck.out")"
    # Ids that were printed were acknowledged; the last ones will do.
    tail -n 3 "$tmp/ids.$i" | { grep "^n$i\.[0-9]*$" || :; } |
        while read -r id; do
        "$STINT" task-status "$id" >/dev/null 2>&1 || echo "$id"
    done >"$tmp/lost"
    [ ! -s "$tmp/lost" ] || fail "41: lost: $(cat "$tmp/lost")"
    R shutdown >/dev/null 2>&1
    ended "$redis" 10
done
ok "41: six times all or nothing"

# ---- 48: replies fit 2 MB, of 6,000 tasks with 1 KB each
rm -rf "$tmp/r"/appendonlydir
redis_up
redis_wait
R config set client-output-buffer-limit "normal 2097152 0 0" >/dev/null
padding=$(printf '%01000d' 0)
queue 6000 w noop ",\"args\":[\"$padding\"]"
exits "48: a list of all" 0 "$STINT" list --limit 0 --json
equal "48: of all" 6000 "$(grep -c . "$tmp/out")"
exits "48: fsck of all" 0 "$STINT" fsck

# One that does not read: what waits for it in Redis is bounded.
mkfifo "$tmp/slow"
"$STINT" list --limit 0 --json >"$tmp/slow" 2>"$tmp/slow.log" &
lister=$!
pids+=("$lister")
exec 7<"$tmp/slow"
sleep 1
most=$(R client list | grep -o 'omem=[0-9]*' | cut -d= -f2 | sort -n | tail -1)
[ "$most" -le 2097152 ] || fail "48: $most bytes wait for who does not read"
ok "48: $most bytes wait for who does not read"
equal "48: and then it gets all" 6000 "$(grep -c . <&7)"
exec 7<&-
ended "$lister" 10
equal "48: and ends well" 0 "$ended_status"

# ---- 44: all of it is done, and goes
worker w0 --drain
ended "$worker_pid" 60
xargs -n 1000 "$STINT" delete-task <"$tmp/ids" >/dev/null 2>&1 ||
    fail "deleting"
equal "44: nothing is left of them" 0 "$(R hlen '{stint:main}:state')"
passed
