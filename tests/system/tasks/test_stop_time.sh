#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# What each interface says of a task whose stop_time has passed.
. "$(dirname "$0")/../lib.sh"
. "$here/doc_lib.sh"
doc_start guides
doc_clients
"$STINT" embedded start >/dev/null
STINT_URL=$("$STINT" embedded url)
export STINT_URL

cli() {
    redis-cli -s "${STINT_URL#unix://}" "$@"
}

# has_reason ID TEXT
has_reason() {
    contains "$1: in C" "$2" "$(field reason "$1")"
    local wanted
    wanted=$(field reason "$1")
    equal "$1: in Lua" "$wanted" "$(cli FCALL_RO stint_show 1 '{stint:main}' "$1" | json_field reason)"
    equal "$1: in Python" "$wanted" "$(python3 -c "import stint; print(stint.Client().task_status('$1')['reason'])")"
    equal "$1: in Node.js" "$wanted" "$(node -e "const c = new (require('stint').Client)();
        c.taskStatus('$1').then((t) => { console.log(t.reason); return c.close(); })")"
}

stint queue-task nap --id late --start-time -60s --stop-time -30s >/dev/null
stint queue-task nap --id child --depends-on late >/dev/null
has_reason late "it will not run; it becomes EXPIRED when a worker or broker starts"
contains "why" "so it will not run. It becomes EXPIRED when a worker or broker starts" "$(stint why late)"
contains "why of its child" "will not run, because its stop_time has passed" "$(stint why child)"

echo '{"tasks": {"nap": {"exec": ["sleep", "600"]}}}' >worker.json
start_worker() {
    stint worker --config worker.json --shutdown 0.1 2>>worker.log &
    worker=$!
    pids+=("$worker")
}

# interrupt ID COMMAND...: ends the run of a task, and starts a worker after its stop_time.
interrupt() {
    stint queue-task nap --id "$1" --timeout 900 --stop-time +1h >/dev/null
    until_true 30 "$1 runs" has_status RUNNING "$1"
    "${@:2}"
    until_true 30 "$1 is back" has_status QUEUED "$1"
    local past=${EPOCHSECONDS}000 # Let its stop_time pass.
    cli HSET '{stint:main}:state' "$1" "$(cli HGET '{stint:main}:state' "$1" |
        sed -E "s/expire=[0-9]+/expire=$past/")" >/dev/null
    cli ZADD '{stint:main}:expiry' "$past" "$1" >/dev/null
    start_worker
    until_true 30 "$1 expires" has_status EXPIRED "$1"
    contains "$1 is among the errors" "$1" "$(stint errors --json)"
}

shut_down() {
    kill "$worker"
    ended "$worker" 30
}

# Its supervisor would do this for a worker that it has seen die.
lose() {
    lost_worker=$(field worker lost)
    kill -KILL "$(stint workers --json | grep -F "$lost_worker" | json_field pid)" "$worker"
    cli FCALL stint_recover 1 '{stint:main}' 1 0 100 0 "$lost_worker" '' >/dev/null
}

start_worker
interrupt cut shut_down
has_reason cut "a run was cut off, and stop_time passed"
interrupt lost lose
has_reason lost "a run was lost with its worker, and stop_time passed"
contains "why names the loss" "lost with its worker" "$(stint why lost)"
equal "it has ended on no worker" "" "$(stint task-status lost --json | json_field worker)"
contains "its runs name the lost worker" "$lost_worker" "$(stint task-status lost --runs)"
has_reason late "stop_time passed before it could start"
fsck_clean
passed
