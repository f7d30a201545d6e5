#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Undos that wait for somebody: after a bug, for their function, and for a limit of
# another group. The tasks are encrypted, so Redis cannot read their undos.
# shellcheck disable=SC2016,SC2317 # until_true calls functions, and evaluates texts
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
. "$here/workflow_lib.sh"
with_python_workflows
export STINT_KEY_FILE=$tmp/keys
s key add

cat >shop.py <<'END'
import os, stint
from stint import current_run, task
stint.limit("bank", running=1, group="payments")

def did(what):
    with open(os.environ["DID"], "a") as file:
        print(what, file=file)

@task
def unbook(order):
    did(order + " unbook")

if os.path.exists(os.environ["DID"] + ".fixed"):
    @task(limits=["bank"], group_name="payments")
    def pay_back(order):
        did(order + " refund")

    @task
    def refund(order):
        pay_back.options(id="refund-" + current_run().step_key).delay(order)

    @task
    def missing(order):
        did(order + " missing")
else:
    @task(limits=["bank"], group_name="payments")
    def refund(order):
        did(order + " refund")

@task
def order(undo, has_bug=False):
    run = current_run()
    run.undo("book", unbook, run.id)
    run.step("book", int)
    run.undo("charge", undo, run.id)
    run.step("charge", int)
    if has_bug:
        raise KeyError("bug")
    run.wait_for("go")
END
cat >worker.json <<END
{"concurrency": 1, "tasks": {"*": {"child": ["python3", "-B", "-m", "stint", "shop"],
 "setenv": {"PYTHONPATH": "$PYTHONPATH:$tmp", "DID": "$tmp/did", "STINT_KEY_FILE": "$STINT_KEY_FILE"}}}}
END
drain() {
    exits "$1" 0 timeout 100 "$STINT" worker --config worker.json --heartbeat "$heartbeat" \
        --group main --group payments --drain
}
doctor() {
    "$STINT" doctor | tr -s ' \n' ' '
}

s queue-task order --id bug --args '["unbook", true]'
s queue-task order --id plain --args '[]'
s queue-task order --id owes --args '["refund"]'
s queue-task order --id blocked --args '["refund"]'
s queue-task order --id lacks --args '["missing"]'
drain "the workflows run"
log=$errout

contains "doctor names the workflow that has failed" "owe undos: 1, such as bug" "$(doctor)"
exits "errors" 0 "$STINT" errors
contains "and so does errors" "owe undos: 1, such as bug" "$errout"
equal "the filter lists it" bug "$("$STINT" list --owing --json | json_field id)"
equal "also in Python" "['bug']" "$(python3 -B -c 'import stint
print([t["id"] for t in stint.Client().search(owing=True)])')"
broker b
contains "the metric counts it" 'stint_workflows_owing{group="main"} 1' "$(curl -s "$url/metrics")"
equal "HTTP lists it" bug "$(curl -s "$url/api/v1/tasks?owing=1" | python3 -c 'import json, sys
print(*(t["id"] for t in json.load(sys.stdin)["tasks"]))')"
is_logged() { grep -qs 'event=undos_owed.* ids="bug' b.log || [[ $log == *event=undos_owed*ids=?bug* ]]; }
until_true 60 "the reaper logs it" is_logged

contains "why names the limit" "limit bank belongs to group payments" "$("$STINT" why owes)"
contains "and so does doctor" "owes the undo refund, whose limit bank belongs to group payments" "$(doctor)"

s stop-task bug lacks
drain "a drain ends although an undo lacks its function"
contains "and says so" "unknown=1" "$errout"
s stop-task blocked
worker w --group main --group payments
is_unserved() { [[ $(doctor) == *"An undo of workflow lacks needs function missing"* ]]; }
until_true 60 "doctor names the function" is_unserved
is_listed() { [[ $("$STINT" list --waits-for function) == *lacks* ]]; }
until_true 60 "the filter lists its workflow" is_listed
is_blocked() { [[ $("$STINT" why blocked) == *"The limit belongs to group payments"* ]]; }
until_true 60 "an undo waits at the limit" is_blocked
kill "$worker_pid"
ended "$worker_pid" 60

touch did.fixed
s stop-task owes
s stop-task --now blocked
s requeue-task blocked
drain "the new code runs"
equal "the undo that had lacked its function" "missing unbook" "$(did lacks)"
equal "the remedy runs the stored undos" "refund unbook" "$(did owes | xargs -n1 | sort | xargs)"
equal "also one that was blocked" "refund unbook" "$(did blocked | xargs -n1 | sort | xargs)"
[[ $(doctor) != *undo* ]] || fail "doctor still names an undo: $(doctor)"
fsck_clean
passed
