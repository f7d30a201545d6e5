#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# What an operator sees after the rollback of a patch, and the two ways out. The rule itself has its
# cases in tests/vectors/workflows/patches.json.
# shellcheck disable=SC2317 # until_true calls functions
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
. "$here/workflow_lib.sh"
with_python_workflows
rm worker.json

cat >shop.py <<'END'
import os, stint

def pay(step):
    with open("did", "a") as file:
        print(stint.current_run().id, step, file=file)

@stint.task
def refund():
    pay("refund")

@stint.task
def order():
    run = stint.current_run()
    if os.environ["RELEASE"] == "new" and run.patched("new provider", before="pay"):
        run.undo("pay2", refund)
        run.step("pay2", pay, "pay2")
    else:
        run.step("pay", pay, "pay")
    run.wait_for("packed")

@stint.task
def misplaced():
    run, release = stint.current_run(), os.environ["RELEASE"]
    if release == "chain" and run.patched("third", before="pay3"):
        run.step("pay4", pay, "pay4")
    elif release != "old" and run.patched("second", before="quote"):
        run.step("quote", int)
        run.step("pay2", pay, "pay2")
    else:
        run.step("quote", int)
        run.step("pay", pay, "pay")
    run.wait_for("packed")

@stint.task
def basket():
    stint.current_run().call("order", order)
END
# drain RELEASE
drain() {
    exits "a worker with the $1 code drains" 0 env RELEASE="$1" timeout 120 "$STINT" worker --python shop --processes 1 --drain
}

s group main --parts 2
s queue-task order --id a
s queue-task order --id b
s queue-task basket --id basket
drain new
c=$(of basket 'steps["order"]["children"][0][5:]')
for id in a b "$c"; do
    s signal "$id" --name packed
done
drain old
equal "the old code pays nothing" "pay2 pay2 pay2" "$(did a) $(did b) $(did "$c")"

exits "doctor" 0 "$STINT" doctor
[[ $out =~ 3\ workflows,\ such\ as\ main/[0-9a-z-]+,\ wait\ for\ code\ that\ has\ the\ patch\ new\ provider ]] ||
    fail "doctor does not name the workflows: $out"
contains "it gives the way out" "--from-step 'patched:new provider'" "$out"
contains "and what that repeats" "all steps behind the patch run again" "$out"
contains "why names the patch" "patch new provider" "$("$STINT" why a)"
RELEASE=old "$STINT" worker --python shop --processes 1 >old.log 2>&1 &
pids+=("$!")
parent_names_patch() { [[ $("$STINT" why basket) == *"main/$c, which waits for code that has the patch new provider"* ]]; }
until_true 60 "also for a parent" parent_names_patch
kill "$!"
wait "$!"
broker b
contains "and so does the metric" \
    'stint_trouble{code="patch_missing",severity="warning",group="main",subject="new provider"} 1' \
    "$(curl -s "$url/metrics")"
exits "check finds the workflows" 1 env RELEASE=old "$STINT" check --python shop
contains "and their patch" "new provider" "$out"
contains "and what the way out repeats" "all steps behind the patch run again" "$out"
exits "but nothing in the new code" 0 env RELEASE=new "$STINT" check --python shop
fsck_clean

s stop-task --now a
s requeue a --from-step "patched:new provider"
s signal a --name packed
drain old
equal "a requeue takes the old way as well" "COMPLETED pay2 pay" "$(listed status a) $(did a)"

s run-now b "$c"
drain new
equal "the new code goes on" "COMPLETED pay2 COMPLETED" "$(listed status b) $(did b) $(listed status basket)"
[[ $("$STINT" doctor) != *patch* ]] || fail "doctor still names a patch"
fsck_clean

s queue-task misplaced
drain new
for release in old chain; do
    exits "a patch at the wrong place is a finding" 1 env RELEASE=$release "$STINT" check --python shop
    contains "which names the cause" "A patch does not prevent that" "$out"
    [[ $out != *--ignore* ]] || fail "it advises to ignore that: $out"
done
passed
