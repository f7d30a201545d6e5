#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Workers of a group that serve one name from two modules of the same name warn
# of each other. test_two_services.sh is about modules of different names.
. "$(dirname "$0")/../pool_lib.sh"
heartbeat=0.5 # Heartbeats compare the modules. These workers get no task.

doctor_says() {
    [[ $("$STINT" doctor 2>&1 | tr -s ' \n' ' ') == *"$1"* ]]
}

# release NAME SOURCE FUNCTION...: these are in its module tasks
release() {
    local function settings=
    for function in "${@:3}"; do
        settings+=",\"$function\": {\"module\": \"tasks\", \"source\": $2}"
    done
    mkdir "$1"
    cp stint.py "$1"
    echo "{\"settings\": {${settings#,}}}" >"$1/hello.json"
    serve "$1" --python x --concurrency 1 --directory "$1"
    until_true 10 "$1 serves" logged "$1" functions=3
}

"$STINT" embedded start >/dev/null || fail "no Redis" # It must not get the wrong clock.
head -c 4096 /dev/zero >clock
ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 LD_PRELOAD=$CLOCK_SHIM \
    STINT_TEST_CLOCK=$tmp/clock release old 1 other alone
old=$worker_pid
release new 2 other shared # It has renamed one of the two functions.
ahead=0
old_warns() {
    printf '%020d' $((ahead += 1000)) 1<>clock
    logged old "worker new serves it from a module tasks whose code stays different"
}
until_true 30 "other code for longer than a deployment" old_warns
until_true 10 "doctor names it" doctor_says "a module tasks whose code stays different"
equal "a new release does not warn meanwhile" 0 "$(grep -c of=modules new.log)"
leave
until_true 10 "the warning ends with the worker" logged old 'of=modules text="it is over"'
leave "$old"
passed
