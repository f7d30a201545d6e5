#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# How a worker passes the steps of a workflow on to Redis: wrong frames, runs that
# end, are cancelled or lose their task, a Redis that is away, replicas, and keys.
. "$(dirname "$0")/../lib.sh"
. "$here/redis_lib.sh"
. "$here/workflow_lib.sh"

reserve_port
redis_up --port "$port" --appendonly no --repl-diskless-sync-delay 0
redis_wait
worker w --shutdown 0.01 --grace 100

s queue-task frames --id f --args '[
  {"op": "complete", "name": "a", "value": {"result": 1}},
  {"op": "sleep", "name": "a", "detail": "+1"},
  {"op": "dance", "name": "b"},
  {"op": "complete", "name": "b\n"},
  {"op": "complete", "name": "b", "detail": 5},
  {"op": "complete", "name": "b", "value": 5},
  {"op": "complete", "name": "b", "value": {"status": "FAILED"}},
  {"op": "part", "name": "b#ids0", "children": ["a b"]},
  {"op": "sleep", "name": "b", "detail": "+100000"}]'
ends COMPLETED f
equal "wrong frames are refused, and the run goes on" \
    "COMPLETED$(printf ' INVALID%.0s' 1 2 3 4 5 6 7) WAITING" "$(of f 't["result"]')"

s queue-task frames --id b --args '[
  {"op": "complete", "brief": true, "name": "a", "value": {"result": 1}},
  {"op": "complete", "brief": true, "name": "a", "value": {"result": 1}},
  {"op": "complete", "brief": true, "name": "a", "value": {"result": 2}},
  {"op": "fail", "name": "b", "detail": "0", "value": {"error": "x"}},
  {"op": "complete", "brief": true, "name": "b", "value": {"error": "x"}}]'
ends COMPLETED b
equal "an answer is brief only if the step has completed with the value sent" \
    "stored stored COMPLETED FAILED FAILED" "$(of b 't["result"]')"

s queue-task hasty --id h --args '[600]'
ends COMPLETED h
equal "a report waits for the steps of its run" True \
    "$(of h '[steps["s%d" % i]["result"] for i in range(600)] == list(range(600))')"

# ---- Redis is away ----
is_held_up() {
    R CLIENT LIST | grep -v cmd=bzpopmin | grep -q ' flags=[A-Za-z]*b'
}
s queue-task gated --id g --args '["g"]'
until_true 20 "the run has begun" test -e at-g
R CLIENT PAUSE 300000 WRITE >/dev/null
touch open-g
until_true 20 "its step is under way" is_held_up
R CLIENT KILL TYPE normal >/dev/null
R CLIENT UNPAUSE >/dev/null
ends COMPLETED g
equal "a lost call is repeated, not its step" "behind 0" "$(did g) $(field times_failed g)"

s queue-task flood --id flood
until_true 20 "the run has begun" test -e at-flood
R CLIENT PAUSE 300000 WRITE >/dev/null
touch open-flood
until_true 20 "the worker answers by itself" test -s flooded
equal "it keeps at most 16 MiB for a run" "34 TOOBIG" "$(cat flooded)"
R CLIENT UNPAUSE >/dev/null
ends COMPLETED flood
equal "and stores these" 33 "$(R HKEYS '{stint:main}:journal:flood' | grep -c ^=)"
s delete-task flood

# ---- Replicas ----
exits "no replica has the task" 3 \
    "$STINT" queue-task gated --id d --args '["g"]' --durability replicas=1
until_true 20 "nor its step" grep -q 'event=durability id=d' w.log
equal "so the run waits" RUNNING "$(field status d)"
start_redis "$tmp/replica/s" --replicaof 127.0.0.1 "$port"
ends COMPLETED d
equal "until a replica has it" behind "$(did d)"

# ---- A run that has lost its task ----
# The task goes back behind the worker's back, so only the answer STALE tells it.
is_gone() {
    ! kill -0 "$1" 2>/dev/null
}
s queue-task gated --id lost --args '["lost"]'
until_true 20 "the run has begun" test -s at-lost
ticket=$(R HGET '{stint:main}:state' lost | cut -d ' ' -f 2,3)
contains "Redis takes the task back" OK \
    "$(R FCALL stint_release 1 '{stint:main}' 1 0 w lost "$ticket")"
s disable-task lost
touch open-lost
until_true 20 "the worker ends the run at its step" is_gone "$(cat at-lost)"
equal "which is not stored" "behind 0" "$(did lost) $(R EXISTS '{stint:main}:journal:lost')"
s enable-task lost
ends COMPLETED lost
equal "the next run does the step, and no attempt is lost" "behind behind 1 False" \
    "$(did lost) $(of lost 'steps["behind"]["attempts"]') $(of lost '"FAILED" in str(t)')"

# ---- Runs that are cancelled ----
# statuses ID: those of the task and of its step
statuses() {
    "$STINT" task-status "$1" | awk '$1 == "status" || $1 == "last" {print $2}' | xargs
}
s queue-task cancelled --id stopped
until_true 20 "the run has begun" test -e at-stopped
s stop-task stopped
ends STOPPED stopped
equal "a stopped run stores its last step" "STOPPED COMPLETED" "$(statuses stopped)"

s queue-task cancelled --id recalled
until_true 20 "the run has begun" test -e at-recalled
kill "$worker_pid"
ended "$worker_pid" 20
equal "so does one whose worker ends" "QUEUED COMPLETED" "$(statuses recalled)"

# ---- Keys ----
export STINT_KEY_FILE=$tmp/keys
old=$("$STINT" key add)
"$STINT" key add --file others >/dev/null
keyless s queue-task large --id l --args '[22]'
exits "a worker with the key" 0 "$STINT" worker --config worker.json --drain
equal "does not repeat that step" "last COMPLETED" "$(did recalled) $(field status recalled)"
R HVALS '{stint:main}:journal:l' >stored
equal "it encrypts each value" "22 0" "$(grep -c '"sealed"' stored) $(grep -c xxxxx stored)"
equal "which its key shows" 22 "$("$STINT" task-status l | grep -c '"xxxxx')"
equal "and another does not" 22 \
    "$(STINT_KEY_FILE=others "$STINT" task-status l | grep -c "key $old")"
exits "key check" 1 "$STINT" key check --file others
contains "names the step" "main/l QUEUED: large: " "$out"

# The signal has another key, and the task asks for a worker with that one.
STINT_KEY_FILE=others s signal l --name go
STINT_KEY_FILE=others exits "a worker without the key of the steps" 0 \
    "$STINT" worker --config worker.json --drain
contains "gives the task back" "waits for a worker that has this key" "$out$errout"
equal "which loses no attempt" "QUEUED 0" "$(listed status l) $(listed times_failed l)"
grep -v ^unique others >>keys
exits "a worker with both" 0 "$STINT" worker --config worker.json --drain
equal "loads more than a frame holds" "COMPLETED 22" "$(listed status l) $(did l | wc -w)"
fsck_clean
passed
