#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A signal to the worker and its programs together, as systemd (KillMode=
# control-group) and containers send it. What ends by it is given back and keeps
# its attempt; what succeeds in time is COMPLETED; what failed by itself, was
# stopped or timed out stays what it is. A SIGHUP to all fails nothing.
. "$(dirname "$0")/../lib.sh"

# Each says in a file of its name that it runs. "status" handles the signal and
# exits with a status of its own.
cat >"$tmp/worker.json" <<END
{"concurrency": 8, "tasks": {
 "nap": {"exec": ["sh", "-c", "echo \$\$ >\"$tmp/\$0.pid\"; while [ -e \"$tmp/\$0.hold\" ]; do sleep 0.1; done; exec sleep \"\$1\"",
                  "{args.0}", "{args.1}"]},
 "status": {"exec": ["sh", "-c",
   "trap \"exit \$1\" TERM INT; echo \$\$ >\"$tmp/\$0.pid\"; while :; do sleep 0.05; done",
   "{args.0}", "{args.1}"]},
 "fail": {"exec": ["sh", "-c",
   "echo \$\$ >\"$tmp/\$0.pid\"; sleep 1; exit 1", "{args.0}"]}}}
END

# queue FUNCTION ID [ARG] [options]: and it does run, once there is a worker
queue() {
    local function=$1 id=$2 arg=${3:-}
    shift 2
    [ $# -gt 0 ] && shift
    rm -f "$tmp/$id.pid"
    "$STINT" queue-task "$function" --id "$id" --args "[\"$id\",\"$arg\"]" \
        --timeout 900 "$@" >/dev/null 2>>"$tmp/queue.log" || fail "queueing $id"
}
runs() {
    local id
    for id in "$@"; do
        until_true 10 "$id runs" test -s "$tmp/$id.pid"
    done
}
pid_of() {
    cat "$tmp/$1.pid"
}
# The worker's signal must follow within half a second, so this starts no process.
mkfifo "$tmp/silent"
a_moment() {
    read -rt 0.05 <>"$tmp/silent"
}

# below PID: all processes below it
below() {
    local pid
    for pid in $(cat "/proc/$1/task/"*/children 2>/dev/null); do
        echo "$pid"
        below "$pid"
    done
}
# given_back ID...: no attempt is lost, and another worker may have it
given_back() {
    local id
    for id in "$@"; do
        equal "$id is given back" QUEUED "$(field status "$id")"
        equal "$id keeps its attempt" 0 "$(field times_failed "$id")"
    done
}
clear() {
    "$STINT" delete-task "$@" >/dev/null 2>>"$tmp/queue.log" ||
        fail "deleting $*"
}

# ---- The program first, then its worker; and the other way round
for signal in TERM INT; do
    queue nap first 600
    queue nap second 600
    queue status shell $((128 + $(kill -l $signal)))
    worker "order-$signal"
    runs first second shell
    second=$(pid_of second)
    kill -"$signal" "$(pid_of first)" "$(pid_of shell)"
    a_moment
    kill -"$signal" "$worker_pid"
    a_moment
    kill -"$signal" "$second"
    ended "$worker_pid" 10
    equal "the worker ends well after SIG$signal" 0 "$ended_status"
    given_back first second shell
    clear first second shell
done

# ---- All at once, whatever they make of it
for how in "" --supervise; do
    queue nap dies 600
    queue status own 3
    queue status well 0
    queue nap ends 1
    worker "all$how" ${how:+"$how"}
    runs dies own well ends
    # shellcheck disable=SC2046
    kill -TERM "$worker_pid" $(below "$worker_pid" | grep -vx "$(pid_of ends)")
    ended "$worker_pid" 10
    equal "the worker ends well $how" 0 "$ended_status"
    given_back dies own
    equal "who succeeds all the same is COMPLETED" COMPLETED \
        "$(field status well)"
    equal "so is who is left to its work" COMPLETED "$(field status ends)"
    contains "its log says why" "event=release id=dies" \
        "$(cat "$tmp/all$how.log")"
    clear dies own well ends
done

# ---- Processes that stay
cat >"$tmp/tasks.py" <<'END'
import os, time
from stint import task
@task
def python(path):
    open(path, "w").write("%d\n" % os.getpid())
    time.sleep(600)
END
cat >"$tmp/tasks.mjs" <<END
import {serve, task} from '$here/../../client/node/index.js';
import {writeFileSync} from 'node:fs';
task('node', (run, path) => {
    writeFileSync(path, process.pid + '\n');
    return new Promise((resolve) => setTimeout(resolve, 600000));
});
serve();
END
languages=()
tasks='"none": {"exec": ["true"]}'
if have python3; then
    languages+=(python)
    tasks+=", \"python\": {\"child\": [\"python3\", \"-m\", \"stint\", \"tasks\"],
      \"cwd\": \"$tmp\", \"processes\": 1, \"setenv\": {
      \"PYTHONPATH\": \"$here/../../client/python\",
      \"PYTHONDONTWRITEBYTECODE\": \"1\"}}"
fi
if have node; then
    languages+=(node)
    tasks+=", \"node\": {\"child\": [\"node\", \"$tmp/tasks.mjs\"], \"processes\": 1}"
fi
cp "$tmp/worker.json" "$tmp/programs.json"
echo "{\"tasks\": {$tasks}}" >"$tmp/worker.json"
for signal in TERM INT; do
    rm -f "$tmp"/*.pid
    for language in "${languages[@]}"; do
        "$STINT" queue-task "$language" --id "$language" --timeout 900 \
            --args "[\"$tmp/$language.pid\"]" >/dev/null || fail "queueing"
    done
    worker "children-$signal" --shutdown 1 --grace 1
    runs "${languages[@]}"
    mapfile -t children < <(cat "$tmp"/*.pid)
    kill -"$signal" "${children[@]}"
    a_moment
    kill -"$signal" "$worker_pid"
    ended "$worker_pid" 10
    given_back "${languages[@]}"
    clear "${languages[@]}"
done

# Runs that share a process have not disturbed each other.
if have node; then
    rm -f "$tmp"/*.pid
    for id in one other; do
        "$STINT" queue-task node --id $id --timeout 900 \
            --args "[\"$tmp/$id.pid\"]" >/dev/null || fail "queueing"
    done
    echo "{\"tasks\": {\"node\": {\"child\": [\"node\", \"$tmp/tasks.mjs\"],
      \"processes\": 1, \"concurrency\": 2}}}" >"$tmp/worker.json"
    worker shared --concurrency 2
    runs one other
    equal "they share a process" "$(pid_of one)" "$(pid_of other)"
    kill -TERM "$worker_pid"
    until_true 10 "the worker shuts down" grep -q TERMINATING "$tmp/shared.log"
    kill -INT "$(pid_of one)"
    ended "$worker_pid" 10
    given_back one other
    equal "the log names the remedy" 2 "$(grep -c KillMode "$tmp/shared.log")"
    equal "and blames neither" 0 "$(grep -c "runs alone" "$tmp/shared.log")"
    clear one other
fi
cp "$tmp/programs.json" "$tmp/worker.json"

# ---- Another worker runs them
queue nap moves 600
worker here
runs moves
kill -TERM "$(pid_of moves)" "$worker_pid"
ended "$worker_pid" 10
rm "$tmp/moves.pid"
worker there
runs moves
equal "it runs elsewhere, and it is its first attempt" 0 \
    "$(field times_failed moves)"
"$STINT" stop-task moves >/dev/null
until_true 10 "and can be stopped there" has_status STOPPED moves

# ---- What stays what it is
queue nap killed 600
runs killed
kill -TERM "$(pid_of killed)"
until_true 5 "who is killed alone has FAILED" has_status FAILED killed
queue fail fails
queue status stopped 143
queue status late 143 --timeout 1
runs fails stopped late
"$STINT" stop-task stopped >/dev/null
until_true 10 "a timeout is one" has_status TIMEOUT late
kill -TERM "$worker_pid"
ended "$worker_pid" 10
equal "who fails by itself while its worker leaves has FAILED" FAILED \
    "$(field status fails)"
equal "who was stopped is STOPPED" STOPPED "$(field status stopped)"

# ---- A reload, by a signal to all
touch "$tmp/hup.hold"
queue nap hup 0
worker reloads
runs hup
rm "$tmp/hup.pid"
# shellcheck disable=SC2046
kill -HUP "$worker_pid" $(below "$worker_pid")
until_true 10 "the worker reloads" grep -q event=reload "$tmp/reloads.log"
runs hup
rm "$tmp/hup.hold"
until_true 10 "who died by it is COMPLETED then" has_status COMPLETED hup
equal "and has not failed" 0 "$(field times_failed hup)"
kill -0 "$worker_pid" || fail "the worker has ended"
fsck_clean
passed
