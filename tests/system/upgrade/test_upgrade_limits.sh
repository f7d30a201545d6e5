#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Without functions, each release runs its own scripts. In a group with limits, a worker of
# 0.3.0 then fails loudly beside this release, and starts nothing. Its fsck --repair is the
# way back.
. "$(dirname "$0")/../lib.sh"
previous=$("$here/../upgrade/previous" 2>"$tmp/build.out")
case $? in
0) ;;
77) skip_all "git lacks the previous release" ;;
*) fail "building the previous release: $(tail "$tmp/build.out")" ;;
esac
old=$previous/build/stint
start_redis "$tmp/redis.sock" --rename-command FCALL '' --rename-command FCALL_RO '' \
    --rename-command FUNCTION ''
export STINT_URL=unix://$tmp/redis.sock
echo '{"tasks": {"note": {"exec": ["true"]}}}' >"$tmp/worker.json"

start_worker_of() { # PROGRAM LOG
    "$1" worker --config "$tmp/worker.json" >"$tmp/$2" 2>&1 </dev/null &
    worker=$!
    pids+=("$worker")
}
stop_the_worker() {
    kill -KILL "$worker"
    ended "$worker" 60
}

exits "a rate" 0 "$old" limit api --rate 2/3600
for id in a b c; do
    exits "a task of the old release" 0 "$old" queue-task note --limit api --id $id
done
start_worker_of "$STINT" new.log
until_true 60 "the new worker runs what has passed its limit" has_status COMPLETED b
stop_the_worker
exits "an urgent task" 0 "$STINT" queue-task note --limit api --priority 5 --id urgent

start_worker_of "$old" mixed.log
until_true 60 "the old worker says that it cannot work" grep -q WRONGTYPE "$tmp/mixed.log"
has_status QUEUED c || fail "the old worker has exceeded the rate"
stop_the_worker

"$old" fsck --repair >"$tmp/repair.out" 2>&1
exits "the rate is lifted" 0 "$old" limit api --rate 100/1
start_worker_of "$old" old.log
for id in c urgent; do
    until_true 60 "the old worker runs $id after the repair" has_status COMPLETED $id
done
passed
