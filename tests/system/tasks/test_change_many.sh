#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A change of many tasks while a worker takes them, on the command line, over HTTP, and in
# Python and Node.js: it changes no task twice, reports those that it cannot change because
# they run, and lets no task run or fail that it names.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"

root=$here/../..
cd "$tmp" || fail "no directory"
cat >worker.json <<'END'
{"concurrency": 4, "tasks": {
  "note": {"exec": ["sh", "-c", "echo $0 >>ran", "{id}"]},
  "hold": {"exec": ["sleep", "600"]}}}
END
s() {
    "$STINT" "$@" >/dev/null || fail "$*"
}
post() { # BODY
    curl -s "${url%/}/api/v1/tasks/actions" -H 'Content-Type: application/json' -d "$1"
}
s stats
broker b
worker w
STINT_URL=unix://$STINT_HOME/redis/redis.sock
export STINT_URL NODE_PATH PYTHONPATH=$root/client/python

# Each of these takes ACTION FUNCTION, or ACTION - ID..., and prints "DONE FAILED".
counts() { # JSON
    echo "$(grep -oP '"done":\K\d+' <<<"$1") $(grep -oP '"failed":\K\d+' <<<"$1")"
}
by_cli() {
    local command=$1 printed
    [ "$1" = run-now ] || command=$1-task
    if [ "$2" = - ]; then
        printed=$("$STINT" "$command" --json "${@:3}" 2>/dev/null)
        echo "$(grep -c '"error":null' <<<"$printed") $(grep -c '"error":"' <<<"$printed")"
    else
        counts "$("$STINT" "$command" --matching --function "$2" --yes --json 2>/dev/null)"
    fi
}
by_http() {
    local which="\"filter\":{\"function\":\"$2\"}"
    [ "$2" = - ] && which="\"ids\":[$(printf '"%s"\n' "${@:3}" | paste -sd ,)]"
    counts "$(post "{\"action\":\"$1\",$which}")"
}
by_python() {
    python3 -B - "$@" <<'END'
import sys, stint
action, function, *ids = sys.argv[1:]
counts = stint.Client().act(action, **{"ids": ids} if ids else {"function": function})
print(counts["done"], counts["failed"])
END
}
cat >act.mjs <<END
import {Client} from '$root/client/node/index.js';
const [action, fn, ...ids] = process.argv.slice(2), c = new Client();
const {done, failed} = await c.act(action, ids.length ? {ids} : {function: fn});
console.log(String(done), String(failed));
await c.close();
END
by_node() {
    node act.mjs "$@"
}
ways=(cli http)
have python3 && ways+=(python)
have node && ways+=(node)

# ---- Tasks that run just then ----------------------------------------------------

s queue-task hold --id busy --repeats 0 --period 3600
until_true 20 "a schedule runs" has_status RUNNING busy
exits "deleting all cannot delete it" 1 "$STINT" delete-task --matching --scheduled --yes
contains "and says why" "busy: stop it first" "$errout"
exits "nor can deleting by its id" 1 "$STINT" delete-task --matching --id busy --yes
exits "a filter may leave it out" 0 "$STINT" delete-task --matching --status QUEUED --yes
for way in "${ways[@]}"; do
    equal "$way counts it as failed" "0 1, 0 1" \
        "$("by_$way" delete hold), $("by_$way" run-now hold)"
done
equal "stopping several says which still run" "busy STOPPING" \
    "$("$STINT" stop-task busy nobody 2>/dev/null)"

# ---- Several ids -------------------------------------------------------------------

# The first of a chain waits for its time, and the first at a limit for a worker that
# knows its function. All others would run or fail as soon as the one before is changed.
s limit one --running 1
: >ran
for way in "${ways[@]}"; do
    for action in stop delete; do
        x=$way-$action
        s queue-task --file - <<END
{"function": "note", "id": "$x-0", "start_time": "+1h"}
{"function": "note", "id": "$x-1", "depends_on": ["$x-0"]}
{"function": "note", "id": "$x-2", "depends_on": ["$x-1"], "on_dependency": "run"}
{"function": "unknown", "id": "$x-3", "limits": ["one"]}
{"function": "note", "id": "$x-4", "limits": ["one"]}
END
        equal "$x changes all that exist" "5 1" "$("by_$way" "$action" - "$x"-{0..5})"
    done
done
equal "none has run or failed" "0 0" "$(wc -l <ran) $(count_status FAILED)"
s queue-task note --id last --limit one
exits "the limit is free" 0 "$STINT" wait last
equal "a filter that is the id of an ended task finds it" "1 task deleted" \
    "$("$STINT" delete-task --matching --id last --yes)"
contains "HTTP takes ids or a filter" '"status":400' \
    "$(post '{"action":"stop","ids":["last"],"filter":{}}')"

# ---- At most once ------------------------------------------------------------------

# A step of HTTP changes 200 tasks. The first one here runs and is planned again before
# the second step, which then meets it behind all others.
{
    echo '{"function": "note", "id": "first", "repeats": 0, "period": 7200, "start_time": "+30m"}'
    for i in {1..200}; do
        echo "{\"function\": \"unknown\", \"id\": \"u$i\", \"start_time\": \"+1h\"}"
    done
} | s queue-task --file -
step=$(post '{"action":"run-now","filter":{"status":"QUEUED"}}')
equal "the first step" "200 0" "$(counts "$step")"
is_planned_again() {
    [ "$(field times_run first) $(field status first)" = "1 QUEUED" ]
}
until_true 20 "runs the schedule" is_planned_again
step=$(post "{\"action\":\"run-now\",\"filter\":{\"status\":\"QUEUED\"},
              $(grep -o '"cursor":"[^"]*"' <<<"$step")}")
equal "the second changes only the last task" "1 0" "$(counts "$step")"
contains "and is the last step" '"cursor":null' "$step"
is_planned_again || fail "the schedule runs twice"
fsck_clean
passed
