#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Workers of two releases overlap at random, with restarts, gaps and rollbacks. No round runs twice,
# and what the remaining workers declare is in force. SEED repeats the order of the events.
# shellcheck disable=SC2317 # until_true calls functions
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || exit 1

start_redis "$tmp/s"
export STINT_URL=unix://$tmp/s PYTHONPATH=$here/../../client/python
STINT_LIBRARY=$(dirname "$STINT")/lua/library.lua
export STINT_LIBRARY
RANDOM=${SEED:=$$}
echo "SEED=$SEED"

cat >app.py <<'END'
import os, stint
N = int(os.environ["N"])

def note(what):
    run = stint.current_run()
    with open("effects", "a") as file:
        print(what, run.id, run.task["scheduled_time"], run.step_key, file=file)

@stint.task(retry_failed=N)
def bill(n):
    run = stint.current_run()
    run.step("pay", note, "pay")
    run.sleep("wait", 0.7)
    run.step("done", note, "done")

@stint.task
def once():
    stint.current_run().step("run", note, "ran")

@stint.task(cronline="0 3 29 2 *")
def forgotten(): ...

stint.limit("api", running=N)
if N:
    stint.Client().sync_schedules("shop", [
        {"id": "bill", "function": "bill", "args": [N], "period": 0.2},
        {"id": "daily%d" % N, "function": "once", "period": 86400},
        {"id": "stopped%d" % N, "function": "once", "period": 0.5}
    ] if N < 3 else [])
END

workers=() # the process in each place. Release 1 has the even places, and release 2 the odd ones
start() {
    N=${2:-$(($1 % 2 + 1))} "$STINT" worker --python app --concurrency 2 --processes 1 --heartbeat 0.3 \
        2>>worker.log &
    workers[$1]=$!
    pids+=("$!")
}
stop() {
    [ -z "${workers[$1]:-}" ] || { kill "-$2" "${workers[$1]}" && wait "${workers[$1]}" 2>/dev/null; }
    workers[$1]=
}
in_force() {
    [[ $(test_redis HGET '{stint:main}:limits' api) == running=$1* ]] &&
        [[ $(test_redis HGET '{stint:main}:functions' bill) == *retry=$1* ]] &&
        [[ $(test_redis HGET '{stint:main}:task' bill) == *"[$1]"* ]] &&
        [ "$("$STINT" schedules --json | grep -oP '"id":"\K[^"]+' | sort | xargs)" = "bill daily$1 stopped$1" ]
}

start 0
until_true 60 "the first release is in force" in_force 1
"$STINT" stop-task stopped1 >/dev/null
until_true 30 "an operator stops a schedule" has_status STOPPED stopped1
touch effects
n_stopped=$(grep -c ' stopped1 ' effects)
start 1
until_true 60 "the second one is in force" in_force 2

for _ in $(seq "${EVENTS:-14}"); do
    at=$((RANDOM % 4))
    if [ -z "${workers[at]:-}" ]; then
        start $at
    elif ((RANDOM % 3 == 0)); then # It is away for longer than its lease.
        kill -STOP "${workers[at]}"
        sleep 1.5
        kill -CONT "${workers[at]}"
    else
        stop $at "$( ((RANDOM % 2)) && echo TERM || echo KILL)"
    fi
    sleep "0.$((RANDOM % 8))"
done

for at in 0 1; do [ -n "${workers[at]:-}" ] || start $at; done
until_true 90 "beside the old release, the new one is in force" in_force 2
stop 1 TERM
stop 3 KILL
until_true 90 "after a rollback, the old one is" in_force 1
start 1
until_true 90 "and then the new one again" in_force 2
stop 1 TERM
until_true 90 "and the old one" in_force 1

# A step may run again after a kill, but then with its key.
equal "each round that has paid has ended before the next" "" \
    "$(grep ' bill ' effects | awk '!seen[$4]++ { print $1 }' | uniq -d)"
equal "no daily job has run twice" "" "$(grep ' daily' effects | sort -u | cut -d' ' -f2 | uniq -d)"
equal "the stopped schedule has not run" "$n_stopped" "$(grep -c ' stopped1 ' effects)"
equal "and is still stopped" STOPPED "$(field status stopped1)"

# ---- What doctor says ------------------------------------------------------------

doctor_says() { grep -q "$1" <<<"$("$STINT" doctor)"; }
doctor_lacks() { ! doctor_says "$1"; }
until_true 30 "doctor names a cronline that nobody synchronizes" doctor_says 'function forgotten has a cronline'
stop 0 TERM
stop 2 TERM
start 1 3
until_true 60 "a worker without schedules starts, and keeps them" doctor_says 'schedule daily1 .* stays'
exits "the remedy" 0 "$STINT" schedules sync /dev/null --owner shop --yes
until_true 30 "ends that problem" doctor_lacks owner_emptied
fsck_clean
passed
