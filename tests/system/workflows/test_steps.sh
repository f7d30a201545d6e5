#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The same task in each language: it saves twice and loses its worker, continues
# later, misses a deadline, and waits for a signal, whose data is its result.
. "$(dirname "$0")/../lib.sh"

root=$here/../..
cd "$tmp" || fail "no directory"
export PYTHONPATH=$root/client/python PYTHONDONTWRITEBYTECODE=1
cat >steps.sh <<'END'
case $1$2 in
nullnull) echo 'save 0'; echo 'save 1'; sleep 500 ;;
1null) echo '{"after": 0.01, "state": 2}' ;;
2null) echo '{"after": 0.01, "state": 3, "signal": true}' ;;
3null) echo '{"state": 4, "signal": true}' ;;
*) echo 'save 5'; echo "$2"; exit ;;
esac >&3
exit 75
END
cat >tasks.py <<'END'
import time
from stint import Again, current_run, task

@task
def python(ms):
    run = current_run()
    if run.state is None:
        assert run.save(0) and run.save(1)
        time.sleep(ms / 1000)
    if run.state < 3:
        raise Again(after=0.01, state=run.state + 1, signal=run.state == 2)
    if run.signal_data is None:
        raise Again(signal=True, state=4)
    return run.signal_data
END
cat >tasks.mjs <<END
import {serve, task} from '$root/client/node/index.js';
task('node', async (run, ms) => {
    if (run.state === null && await run.save(0) && await run.save(1))
        await new Promise((resolve) => setTimeout(resolve, ms));
    if (run.state < 3)
        return run.again({after: 0.01, state: run.state + 1,
                          signal: run.state === 2});
    return run.signalData ?? run.again({signal: true, state: 4});
});
serve();
END
functions=(program steps_thread steps_process)
tasks=
if have python3; then
    functions+=(python)
    tasks+='"python": {"child": ["python3", "-m", "stint", "tasks"],
                       "processes": 1},'
fi
if have node; then
    functions+=(node)
    tasks+='"node": {"child": ["node", "tasks.mjs"], "processes": 1},'
fi
cat >worker.json <<END
{"concurrency": 5, "tasks": {$tasks
 "program": {"exec": ["sh", "steps.sh", "{step.state}", "{step.signal}"],
             "steps": true},
 "script": {"exec": ["sh", "-c", "{args.0}"], "steps": true},
 "plain": {"exec": ["sh", "-c", "{args.0}"]},
 "steps_thread": {"module": "$NOOP_MODULE"},
 "steps_process": {"module": "$NOOP_MODULE", "isolation": "process",
                   "processes": 1}}}
END

queue() { # FUNCTION ID [options]
    "$STINT" queue-task "$1" --id "${@:2}" >/dev/null || fail "queueing $2"
}
has_state() {
    [ "$(field state "$2" --output)" = "$1" ]
}

worker first
for f in "${functions[@]}"; do
    queue "$f" "$f" --args '[500000]' --timeout 600
    until_true 20 "$f saves" has_state 1 "$f"
done
lose_worker "$worker_pid"
start_reaper
worker second
for f in "${functions[@]}"; do
    until_true 20 "$f goes on from there" has_state 4 "$f"
    contains "why" "It waits for a signal." "$("$STINT" why "$f")"
    equal "signal" "$f WOKEN" "$("$STINT" signal "$f" --data 42 --key k)"
    exits "it completes" 0 "$STINT" wait "$f"
    equal "with the data" 42 "$(field result "$f" --output)"
    equal "after three steps" 3 \
        "$("$STINT" task-status "$f" --runs | grep -c CONTINUED)"
done
equal "the same key" '{"id":"program","signal":"AGAIN"}' \
    "$("$STINT" signal program --key k --json)"
exits "it has ended" 1 "$STINT" signal program
exits "no such task" 1 "$STINT" signal nobody
exits "no JSON" 2 "$STINT" signal program --data '{'
exits "too large" 2 "$STINT" signal program --data "\"$(printf %65535s '')\""

fails() { # FUNCTION SCRIPT ERROR [options]
    local id=wrong$checks
    queue "$1" "$id" --args "[\"${2//\"/\\\"}\"]" "${@:4}"
    exits "$2" 1 "$STINT" wait "$id"
    contains "says why" "$3" "$("$STINT" task-status "$id" --runs)"
}
fails plain 'echo {} >&3; exit 75' "exit status 75"
fails script "echo '{\"aftr\": 1}' >&3; exit 75" "after, signal or state"
fails script "echo '{\"after\": -1}' >&3; exit 75" "after must be"
fails script 'echo save nonsense >&3' "the state is not JSON"
fails script 'printf "save %300000s" 1 >&3' "is larger than 262144"
fails script "echo '{\"signal\": true}' >&3; exit 75" "no signals" --broadcast
echo '{"tasks": {"steps_thread": {"module": "'"$NOOP_MODULE"'",
                                  "collect": {"tasks": 2}}}}' >collect.json
queue steps_thread collected --group-name bulk
exits "a worker that collects" 0 \
    "$STINT" worker --config collect.json --group bulk --drain
contains "has no steps" "collect does not go" "$(field reason collected)"

queue script asleep --group-name night \
    --args '["echo {\\\"signal\\\":true} >&3; exit 75"]'
exits "a drain does not wait for a signal" 0 \
    timeout 120 "$STINT" worker --config worker.json --group night --drain
equal "the task does" "waits for a signal" "$(field reason asleep)"

queue script last --args '["echo save 7 >&3; exit 1"]'
exits "a run saves and fails" 1 "$STINT" wait last
equal "the state came before the report" 7 "$(field state last --output)"
fsck_clean

socket=$(find "$STINT_HOME" -name redis.sock)
redis-cli -s "$socket" HDEL '{stint:main}:step:last' state >/dev/null
redis-cli -s "$socket" HSET '{stint:main}:step:nobody' state 1 >/dev/null
exits "requeue" 0 "$STINT" requeue-task last
exits "a lost state fails the run" 1 "$STINT" wait last
contains "says why" "state or signal is gone" "$(field reason last)"
exits "fsck" 1 "$STINT" fsck
contains "misses the state" "last: its state" "$out"
contains "finds that of nobody" "a task that does not exist" "$out"
"$STINT" fsck --repair >repair.log 2>&1
fsck_clean

kill "$worker_pid"
ended "$worker_pid" 20
export STINT_KEY_FILE=$root/tests/vectors/seal.keys
worker third
queue script sealed --args '["echo save 4711.5 >&3; exit 1"]' --disabled
keyless exits "a signal without keys" 1 "$STINT" signal sealed
contains "is refused" "needs STINT_KEY_FILE" "$errout"
exits "a signal, with keys" 0 "$STINT" signal sealed --data 4711.5
exits "enable" 0 "$STINT" enable-task sealed
exits "it saves" 1 "$STINT" wait sealed
equal "Redis sees neither" 2 \
    "$(redis-cli -s "$socket" HVALS '{stint:main}:step:sealed' | grep -c sealed)"
equal "who has the key does" 4711.5 "$(field state sealed --output)"
queue program early
exits "an early signal" 0 "$STINT" signal early --data 43
until_true 20 "it saves" has_state 1 early
"$STINT" stop-task early >/dev/null
exits "it is stopped" 1 "$STINT" wait early
exits "requeue" 0 "$STINT" requeue-task early
exits "it goes on" 0 "$STINT" wait early
equal "with what was encrypted" 43 "$(field result early --output)"
passed
