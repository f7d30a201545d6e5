# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# For tests of workers that serve pool_child.py. It stands in for the Python
# package: `python3 -m stint` finds it in the working directory.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
cd "$tmp" || fail "no directory"
unset VIRTUAL_ENV
export NOTES=$tmp/notes.log
: >"$NOTES"
cp "$here/pool_child.py" stint.py

# serve NAME [options]: a worker in the background; its pid to $worker_pid, its
# log to NAME.log and its standard output to NAME.out
serve() {
    local name=$1
    shift
    "$STINT" worker --name "$name" --heartbeat "$heartbeat" "$@" \
        >"$tmp/$name.out" 2>"$tmp/$name.log" </dev/null &
    worker_pid=$!
    pids+=("$worker_pid")
}

# leave [PID]: the worker ends well
leave() {
    kill -TERM "${1:-$worker_pid}"
    ended "${1:-$worker_pid}" 30
    equal "the worker ends" 0 "$ended_status"
}

# queue ID FUNCTION ARGS [options]
queue() {
    "$STINT" queue-task "$2" --id "$1" --args "$3" "${@:4}" >/dev/null ||
        fail "queueing $1"
}

# queue_many N PREFIX FUNCTION ARGS: the ids are PREFIX1 and so on
queue_many() {
    seq -f "{\"id\":\"$2%g\",\"function\":\"$3\",\"args\":$4,\"timeout\":900}" \
        "$1" | "$STINT" queue-task --file - >/dev/null || fail "queueing $2"
}

# ends STATUS ID...
ends() {
    local id
    "$STINT" wait "${@:2}" --timeout 200 >/dev/null 2>&1
    for id in "${@:2}"; do
        has_status "$1" "$id" || fail "$id: $("$STINT" task-status "$id")"
    done
    ok "$1: ${*:2}"
}

# completed N: so many tasks in all
completed() {
    [ "$(count_status COMPLETED)" -eq "$1" ]
}

# count_notes PATTERN; noted PATTERN [N]: there are at least N such notes
count_notes() {
    grep -cE "^$1" "$NOTES"
}
noted() {
    [ "$(count_notes "$1")" -ge "${2:-1}" ]
}

# last_note PATTERN: the last word of the last such note
last_note() {
    grep -E "^$1" "$NOTES" | awk 'END {print $NF}'
}

# logged NAME TEXT
logged() {
    grep -qF -- "$2" "$tmp/$1.log"
}

# result ID: as compact JSON
result() {
    "$STINT" task-status "$1" --runs --json | python3 -c '
import json, sys
print(json.dumps(json.load(sys.stdin)["runs"][0]["result"], separators=",:"))'
}

# why_says ID TEXT
why_says() {
    [[ $("$STINT" why "$1") == *"$2"* ]]
}
