#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Workflows whose children cannot go on: why names the cause in every client, and
# doctor warns. The commands accept the GROUP/ID by which why names a task.
# shellcheck disable=SC2016,SC2317 # until_true calls functions, and evaluates texts
. "$(dirname "$0")/../lib.sh"
. "$here/workflow_lib.sh"
with_python_workflows

cat >why.py <<'END'
import json, sys, stint
print(json.dumps([stint.Client().why(id)["reason"] for id in sys.argv[1:]], separators=(",", ":")))
END
cat >why.mjs <<END
import {Client} from '$here/../../client/node/index.js';
const client = new Client();
const all = await Promise.all(process.argv.slice(2).map((id) => client.why(id)));
console.log(JSON.stringify(all.map((why) => why.reason)));
await client.close();
END
# strand ID CHILD [OPTION...]: queues a workflow that calls a task with the options CHILD
strand() {
    s queue-task calls --id "$1" --args "[$2]" "${@:3}"
}
says() {
    [[ $("$STINT" why "$1") =~ The\ first\ cause:\ $2 ]]
}
doctor_says() {
    exits "doctor" 0 "$STINT" doctor
    [[ $out =~ warning\ +workflows\ +$1 ]] || fail "doctor does not say $1: $out"
}
child='[a-z]+/[0-9a-f-]+'

s group still --pause --new
s group shrunk --parts 4
worker w --group main --group still
strand off '{"function": "nothing", "disabled": true}'
until_true 20 "a disabled child" says off "it waits for $child, which is disabled"
doctor_says "workflow main/off is stranded.*which is disabled"
strand unknown '{"function": "nosuch"}'
strand paused '{"function": "nothing", "group": "still"}'
strand unserved '{"function": "nothing", "group": "nowhere"}'
strand circle '{"function": "nothing", "depends_on": ["main/circle"]}'
strand member '{"function": "nothing", "after_batch": "b"}' --batch b
strand owner '{"function": "calls_owner"}' --unique key
until_true 20 "an unknown function" says unknown ".* waits for a worker that knows function nosuch\."
until_true 20 "a paused group" says paused ".* is in a paused group"
until_true 20 "a group without a worker" says unserved ".* without an active worker"
until_true 20 "depends_on" says circle "$child waits for main/circle, which in turn waits"
until_true 20 "after_batch" says member "$child waits for batch b, which in turn waits"
until_true 20 "a unique key" says owner "$child waits for main/owner, which in turn waits"
# The child of owner is a workflow, too.
doctor_says "workflow main/off is stranded, and 7 more .such as main/.*which is disabled"
strand failing '{"function": "echo", "retry_failed": 5, "retry_delay": 3600}'
until_true 20 "a failure" says failing \
    ".* has failed 1 time, and waits for its retry. The last run of that task failed: .*word"
key=$(STINT_KEY_FILE=keys "$STINT" key add)
STINT_KEY_FILE=keys s queue-task nothing --id sealed
strand locked '{"function": "nothing", "depends_on": ["main/sealed"]}'
until_true 20 "a key" says locked ".* knows function nothing and has key $key\."

s queue-task saga --id undone
ends COMPLETED undone
exits "why" 0 "$STINT" why undone
equal "a caught failure" \
    "pay has failed 1 time. In all, 2 steps have failed. The error of step pay: ValueError: no card." \
    "${out#*Step }"
exits "the steps" 0 "$STINT" task-status undone
[[ $out == *"ValueError: no card"* ]] || fail "the error is not in one line: $out"

ids=(failing locked off unknown paused unserved circle member owner)
reasons=$(for id in "${ids[@]}"; do "$STINT" why "$id" --json; done | python3 -c '
import json, sys
print(json.dumps([json.loads(line)["reason"] for line in sys.stdin], separators=(",", ":")))')
equal "Python says the same" "$reasons" "$(python3 -B why.py "${ids[@]}")"
equal "and Node.js" "$reasons" "$(node why.mjs "${ids[@]}")"

strand nightly '{"function": "echo"}' --repeats 0 --period 3600 --on-failure next
s queue-task echo --id retried --retry-failed 1 --retry-delay 3600
for id in nightly retried; do
    until_true 20 "why has the error of $id" eval '"$STINT" why $id | grep -q "error of its last run: .*word"'
    contains "in Python" "The error of its last run: " "$(python3 -B why.py $id)"
    contains "and in Node.js" "The error of its last run: " "$(node why.mjs $id)"
done
contains "it names the step" "last run: step call failed" "$("$STINT" why nightly)"

strand weekly '{"function": "nothing", "disabled": true}' --repeats 0 --period 3600 --on-failure next
until_true 20 "a schedule pauses" says weekly "it waits for ($child), which is disabled"
s stop-task "${BASH_REMATCH[1]}"
until_true 20 "doctor advises to run it again" eval '"$STINT" doctor | grep -q "run-now weekly"'
s run-now weekly
until_true 20 "its next run pauses" says weekly "it waits for $child, which is disabled"
exits "doctor" 0 "$STINT" doctor
contains "it is still failing" "weekly of group main is failing" "$out"
[[ $out != *"run-now weekly"* ]] || fail "doctor advises to end the wait of a run: $out"

s stop-task weekly nightly retried failing locked sealed off unknown paused unserved member owner
doctor_says "workflow main/circle is stranded.*in turn waits"

# The worker still believes in four parts. A wait in the wrong one would end at once.
s group shrunk --parts 1
s queue-task spreads --id parts --args '[[{"function": "echo", "group": "shrunk"}], ""]'
awaits_all() {
    [ "$(redis-cli -s "${STINT_URL#unix://}" KEYS '{stint:shrunk}:children:*' | grep -c .)" = 8 ]
}
until_true 20 "a workflow awaits its children in the parts that there are now" awaits_all
s stop-task parts --now

exits "a signal for GROUP/ID" 0 "$STINT" signal main/circle --name go
equal "is kept" "main/circle KEPT" "$out"
exits "a signal for another group" 1 "$STINT" signal still/circle --name go
exits "the graph of GROUP/ID" 0 "$STINT" graph main/circle
contains "its steps" WAITING "$("$STINT" task-status main/circle)"

# The worker of a child has a newer key than that of the workflow.
cp -p keys old.keys
key=$(STINT_KEY_FILE=keys "$STINT" key add)
STINT_KEY_FILE=keys s key use "$key"
STINT_KEY_FILE=old.keys worker old --group old
STINT_KEY_FILE=keys worker new --group new
STINT_KEY_FILE=old.keys s queue-task spreads --id rotated --group old \
    --args '[[{"function": "echo", "group": "new"}], ""]'
lack="a run needs key $key, which STINT_KEY_FILE lacks"
until_true 20 "the log names the key" grep -q "$lack.*it did not reach its function" old.log
until_true 20 "and so does the trouble" grep -q "it cannot run spreads: $lack" old.log
s stop-task old/rotated

s stop-task "$(of circle 'steps["call"]["children"][0]')"
ends FAILED circle
exits "doctor" 0 "$STINT" doctor
[[ $out != *stranded* ]] || fail "nothing is stranded any more: $out"

# One worker of a group is busy, and the other lacks the function.
printf 'import stint, time\n@stint.task\ndef dawdles(): time.sleep(600)\n' >busy.py
echo '{}' >none.json
"$STINT" worker --config none.json --python busy --group mixed --concurrency 1 --shutdown 0.1 >busy.log 2>&1 &
pids+=("$!")
until_true 20 "a worker offers the function" \
    eval 'redis-cli -s "${STINT_URL#unix://}" HVALS "{stint:mixed}:offers" | grep -q dawdles'
s queue-task dawdles --group mixed --id first
until_true 20 "and is busy" has_status RUNNING first
worker idle --group mixed
strand patient '{"function": "dawdles", "group": "mixed", "start_time": "-2m"}'
until_true 20 "doctor tells of busy processes" eval '[[ $("$STINT" doctor) == *"for a free process"* ]]'
[[ $("$STINT" doctor) != *stranded* ]] || fail "a child that waits for a busy worker strands nothing"
fsck_clean
passed
