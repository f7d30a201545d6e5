#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# What a requeue by a filter does with the children of workflows, in each interface.
# The group has parts, so that most children are not in the part of their workflow.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
. "$here/workflow_lib.sh"
with_python_workflows

cat >requeue.py <<'END'
import json, os, stint
print(json.dumps(stint.Client().act("requeue", status=os.environ["STATUS"])))
END
cat >requeue.mjs <<END
import {Client} from '$here/../../client/node/index.js';
const client = new Client();
console.log(JSON.stringify(await (process.argv[2] ? client.requeueTask(process.argv[2])
    : client.act('requeue', {status: process.env.STATUS}))));
await client.close();
END
cat >answer.py <<'END'
import os, subprocess, sys
keys, terminal = os.openpty()
os.write(keys, b"y\n")
sys.exit(subprocess.call(sys.argv[1:], stdin=terminal))
END
export STATUS=FAILED
# requeue INTERFACE: requeues all tasks with the STATUS.
requeue() {
    local command=("$STINT" requeue-task --matching --status "$STATUS" --json)
    case $1 in
    command) command+=(--yes) ;;
    dependents) command+=(--yes --dependents) ;;
    ids) mapfile -t command < <("$STINT" list --status FAILED --function sends --limit 1000 --json | cut -d'"' -f4)
        command=("$STINT" requeue-task mails "${command[@]}") ;;
    terminal) command=(python3 answer.py "${command[@]}") ;;
    python) command=(python3 -B requeue.py) ;;
    node) command=(node requeue.mjs) ;;
    route) command=(curl -s -X POST -H 'Content-Type: application/json' "$url/api/v1/tasks/actions"
        -d '{"action": "requeue", "filter": {"status": "FAILED"}}') ;;
    esac
    exits "$1" 0 "${command[@]}"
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
broker b
for interface in command dependents terminal python node route; do
    fail_all
    requeue $interface
    equal "its counts" "7 9" "$(json_field "done" <<<"$out") $(json_field lone_children <<<"$out")"
    drain
    equal "a child that is awaited runs once" "flight COMPLETED" "$(did open) $(listed status open)"
    equal "no work follows an undo" "refund refund refund" "$(did undone) $(did deep) $(did half)"
    equal "a child that was replaced does not run" "flight flight" "$(did reset) $(did cut)"
    equal "nor one of a workflow that has completed" "" "$(did tolerant)"
    equal "a detached child is on its own" "detach flight" "$(did detached)"
done

dry_run=("$STINT" requeue-task --matching --status FAILED --function does --dry-run)
exits "a dry run" 0 "${dry_run[@]}"
contains "also counts them" "7 lone children" "$errout"
child=$(of undone 'steps["book"]["children"][0]')
s delete-task undone
is_gone() { ! "$STINT" why "$1" >/dev/null 2>&1; }
until_true 10 "a deleted workflow takes its child with it" is_gone "$child"
exits "another dry run" 0 "${dry_run[@]}"
contains "counts one less" "6 lone children" "$errout"

child=$(of half 'steps["book"]["children"][0]')
contains "why leads to a failed undo" "has a compensation to finish" "$("$STINT" why half)"
contains "and says how to finish it" "requeue this child itself" "$("$STINT" why "$child")"
s requeue-task "$child"
drain
equal "that finishes the undo" "refund cancel" "$(did half)"
[[ $("$STINT" why "$child") == *"Repeat its work only if"*"and completed children."* ]] ||
    fail "the advice is not whole: $("$STINT" why "$child")"

s stop-task "$("$STINT" queue-task nothing --id plain)"
exits "a plain task" 0 "$STINT" requeue-task plain
equal "gets no warning" "" "$errout"
child=$(of tolerant 'steps["book"]["children"][0].split("/")[1]')
touch broken-flight
for kind in lone COMPLETED; do
    contains "the command warns" "a $kind child" "$("$STINT" requeue-task "$child" 2>&1 && drain)"
    contains "Python warns" "a $kind child" \
        "$(python3 -Bc "import stint; stint.Client().requeue_task('$child')" 2>&1 && drain)"
    contains "Node.js warns" "a $kind child" "$(node requeue.mjs "$child" 2>&1 && drain)"
    rm -f broken-flight
    contains "the route warns" "a $kind child" "$(curl -s -X POST -d '{}' \
        -H 'Content-Type: application/json' "$url/api/v1/tasks/$child/requeue" && drain)"
done

fail_all
exits "a reset that names a workflow and its child" 1 \
    "$STINT" requeue-task --reset open "$(of open 'steps["book"]["children"][0]')"
contains "refuses the child" "replaces this child" "$errout"
drain
equal "so its work is done once" flight "$(did open)"

for interface in command dependents python node; do
    s delete-task --matching --function trip --yes
    s delete-task --matching --function does --yes
    : >did
    trip again '"raise", "raise"'
    drain
    STATUS=COMPLETED requeue $interface
    drain
    equal "a COMPLETED workflow repeats its children once" "flight flight" "$(did again)"
done

# The workflow requeues its children while the command is still on its way to them.
s delete-task --matching --function trip --yes
s delete-task --matching --function does --yes
worker w --group main --group post
for interface in ids python node; do
    touch broken-mail
    : >did
    s queue-task mails --id mails --args '[300]'
    ends FAILED mails
    rm broken-mail
    requeue $interface
    ends COMPLETED mails
    s wait "$("$STINT" queue-task nothing --group post)"
    equal "each child runs once" "300 300" "$(grep -c . did) $(sort -u did | grep -c .)"
    s delete-task mails
done

# The children fail again before their workflows come to them, or are replaced.
declare -A depths=([child]=1 [detached]=1 [grandchild]=2 [compensated]=2)
charged=
for interface in queue command route parents; do
    case $interface in
    queue) for id in "${!depths[@]}"; do
        s queue-task charges --id "$id" --args "[\"$id\", ${depths[$id]}]"
    done ;;
    parents) s requeue-task "${!depths[@]}" ;;
    *) requeue $interface ;;
    esac
    charged+=" charge"
    for id in "${!depths[@]}"; do
        ends FAILED "$id"
        equal "$interface charges $id once" "$charged" " $(did "$id")"
    done
done
exits "a requeue that names a workflow that has undone its work, and its child" 1 \
    "$STINT" requeue-task compensated "$(of compensated 'steps["call"]["children"][0]')"
contains "refuses the child" "replaces this child" "$errout"
ends FAILED compensated
fsck_clean
passed
