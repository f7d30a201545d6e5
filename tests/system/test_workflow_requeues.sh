#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# What a requeue by a filter does with the children of workflows, in each interface.
# The group has parts, so that most children are not in the part of their workflow.
. "$(dirname "$0")/lib.sh"
. "$here/broker.sh"
. "$here/workflow_lib.sh"
with_python_workflows

cat >requeue.py <<'END'
import json, sys, stint
print(json.dumps(stint.Client().act("requeue", json.loads(sys.argv[1]))))
END
cat >requeue.mjs <<END
import {Client} from '$here/../../client/node/index.js';
const client = new Client();
console.log(JSON.stringify(await client.act('requeue', JSON.parse(process.argv[2]))));
await client.close();
END
# requeue INTERFACE: requeues all FAILED tasks
requeue() {
    local filter='{"status": "FAILED"}'
    case $1 in
    command) exits "$1" 1 "$STINT" requeue-task --matching --status FAILED --yes --json ;;
    dependents) exits "$1" 1 "$STINT" requeue-task --matching --status FAILED --yes --json --dependents ;;
    python) exits "$1" 0 /usr/bin/python3 -B requeue.py "$filter" ;;
    node) exits "$1" 0 node requeue.mjs "$filter" ;;
    esac
}
counts() {
    echo "$(json_field matched <<<"$out") $(json_field "done" <<<"$out") $(json_field failed <<<"$out")"
}
drain() {
    s worker --config worker.json --drain 2>>worker.log
}
trip() {
    s queue-task trip --id "$1" --args "[\"$1\", $2]"
}
fail_all() {
    s delete-task --matching --function trip --yes
    s delete-task --matching --function does --yes
    touch broken-flight broken-cancel
    : >did
    trip open '"raise"'
    trip undone '"refund"'
    trip deep '"refund", "raise"'
    trip half '"refund", "cancel"'
    trip tolerant '"return"'
    trip detached '"detach"'
    trip reset '"raise"'
    trip cut '"raise"'
    drain
    rm broken-*
    s requeue-task reset --reset
    s requeue-task cut --from-step book
    drain
}

s group main --parts 3
for interface in command dependents python node; do
    fail_all
    requeue $interface
    equal "its counts" "16 10 6" "$(counts)"
    contains "it says how to run a refused child" "requeue it by its id" "$errout"
    contains "and warns of a lone one" "have gone on without them" "$errout"
    drain
    equal "a child that is awaited runs once" "flight COMPLETED" "$(did open) $(listed status open)"
    equal "no work is done after its undo" "refund refund" "$(did undone) $(did deep)"
    equal "a child finishes its own undo" "refund cancel" "$(did half)"
    equal "a child that was replaced does not run" "flight flight" "$(did reset) $(did cut)"
    equal "a tolerated failure can be made up for" flight "$(did tolerant)"
    equal "a detached child is on its own" "detach flight" "$(did detached)"
done

fail_all
child=$(of half 'steps["book"]["children"][0]')
contains "why leads to a failed undo" "Ask stint why about its failed child" "$("$STINT" why half)"
contains "and says how to finish it" "requeue this child itself" "$("$STINT" why "$child")"
exits "a dry run" 0 "$STINT" requeue-task --matching --status FAILED --function does --dry-run
equal "counts the refused children" "4 tasks would be queued again, 5 could not be" "$out"
broker b
out=$(curl -s -X POST -H 'Content-Type: application/json' "$url/api/v1/tasks/actions" \
    -d '{"action": "requeue", "filter": {"status": "FAILED", "function": "does"}}')
equal "so does the route" "9 4 5 1" "$(counts) $(json_field lone_children <<<"$out")"
s requeue-task "$(of undone 'steps["book"]["children"][0]')"
drain
equal "by its id, a child runs in any case" "refund flight" "$(did undone)"
s requeue-task "$child"
drain
equal "that finishes the undo" "refund cancel" "$(did half)"
[[ $("$STINT" why "$child") == *"Repeat its work only if"*"and completed children."* ]] ||
    fail "the advice is not whole: $("$STINT" why "$child")"
fsck_clean
passed
