#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A worker counts when it has loaded: before that it is not healthy, and serves no group.
# The error of a worker that could not load outlives it.
# shellcheck disable=SC2317 # until_true calls functions
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
cd "$tmp" || exit 1
export PYTHONPATH=$here/../../client/python PYTHONDONTWRITEBYTECODE=1

cat >shop.py <<'END'
import os, time, stint

while not os.path.exists("go"):
    time.sleep(0.05)
if os.path.exists("broken"):
    raise ImportError("cannot import name 'Invoice'")

@stint.task
def fine(): ...
END
echo '{}' >worker.json
is_loading() { [[ $("$STINT" workers) = *LOADING* ]]; }
serving() { [ "$("$STINT" stats --group main --json | json_field workers)" = "$1" ]; }

exits "without a worker" 1 "$STINT" healthy worker
contains "it says why" "no live worker" "$errout"
exits "there is nothing else to check" 2 "$STINT" healthy cron

"$STINT" queue-task fine --id first >/dev/null
touch broken
worker bad --python shop --concurrency 1 --release v2
until_true 30 "a worker loads" is_loading
contains "the JSON says so" '"loading":true' "$("$STINT" workers --json)"
exits "it is not healthy" 1 "$STINT" healthy worker
contains "it says why" "has not loaded" "$errout"
serving 0 || fail "it serves a group"
touch go
ended "$worker_pid" 30
error="ImportError: cannot import name 'Invoice'"
exits "doctor" 0 "$STINT" doctor
contains "has the error of the worker that is gone" "$error [load_failing]" "$out"
equal "as the only trouble" 1 "$(grep -c '^warning .*\]$' <<<"$out")"
contains "with what it affects" "and no worker [group_unserved]" "$out"
contains "releases has it" "$error" "$("$STINT" releases | grep '^v2 ')"
broker b
api() { # PATH EXPRESSION
    curl -s "$url/api/v1/$1" | python3 -c "import json, sys; a = json.load(sys.stdin); print($2)"
}
equal "HTTP names the cause of the others" \
    "load_failing:None no_workers:load_failing group_unserved:load_failing" \
    "$(api troubles '*("%s:%s" % (t["code"], t.get("cause")) for t in a["troubles"])')"
contains "and has the error of the release" "$error" "$(api releases 'a["releases"][0]["load_error"]')"
equal "the metrics keep all codes" 3 "$(curl -s "$url/metrics" | grep -c '^stint_trouble{')"
exits "fsck knows the key" 0 "$STINT" fsck

rm broken
worker good --python shop --concurrency 1 --release v3
until_true 30 "one that has loaded is healthy" "$STINT" healthy worker
exits "and runs the task" 0 "$STINT" wait first --timeout 100
serving 1 || fail "it serves no group"
equal "that ends the trouble" 0 "$("$STINT" doctor | grep -c load_failing)"

# The probe without an argument, where process 1 is a shell. A command behind
# "${as[@]}" WORD runs as the child of a process that looks like `stint WORD`.
container=(unshare -rpf --mount-proc sh -c '"$@"; exit' -)
as=(bash -c 'exec -a stint sh "$@"' -)
echo '"$@"; exit' | tee worker >broker
if "${container[@]}" true 2>/dev/null; then
    exits "a container without a worker or broker" 1 "${container[@]}" "$STINT" healthy
    contains "it says why" "no process here" "$errout"
    # shellcheck disable=SC2016
    exits "the child of a module named worker is none" 1 \
        "${container[@]}" sh -c '"$STINT" healthy; exit' -m stint worker
    exits "a worker need not be process 1" 0 "${container[@]}" "${as[@]}" worker "$STINT" healthy
    exits "nor need a broker" 0 env STINT_HEALTH_PORT="${url##*:}" \
        "${container[@]}" "${as[@]}" broker "$STINT" healthy
    reserve_port
    exits "both have to be healthy" 1 env STINT_HEALTH_PORT="$port" \
        "${container[@]}" "${as[@]}" worker "${as[@]}" broker "$STINT" healthy
else
    skip "no namespaces here: the probe is not tried without an argument"
fi
kill "$worker_pid"
ended "$worker_pid" 30

echo '{"tasks": {"a": {"exec": ["true"]}, "b": {"child": ["false"]}}}' >worker.json
worker half
has_trouble() { [[ $("$STINT" workers) = *ACTIVE*"cannot load"* ]]; }
until_true 30 "a worker can load only some functions" has_trouble
exits "it is not healthy either" 1 "$STINT" healthy worker

exits "a broker is healthy" 0 env STINT_HEALTH_PORT="${url##*:}" "$STINT" healthy broker
reserve_port
exits "a closed port is not" 1 env STINT_HEALTH_PORT="$port" "$STINT" healthy broker
passed
