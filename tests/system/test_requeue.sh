#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Requeued children wait for requeued parents, in any order and across groups.
. "$(dirname "$0")/lib.sh"

echo '{"tasks": {"step": {"exec": ["test", "-e", "'"$tmp"'/fixed"]}}}' \
    >"$tmp/worker.json"
quietly() { "$STINT" "$@" >"$tmp/out" || fail "$*"; }
all_wait() {
    for id in ship bill mail; do
        equal "$1: $id" "waits for 1 task" "$(field reason $id)"
    done
    fsck_clean
}
all_fail() {
    quietly stop-task charge
    until_true 20 "all have failed" has_status FAILED mail
}

quietly group a --parts 3
quietly queue-task step --id charge --group-name z --disabled
quietly queue-task step --id ship --group-name z --depends-on charge
quietly queue-task step --id bill --group-name a --depends-on ship
quietly queue-task step --id mail --group-name a --depends-on bill
worker w --group a,z
all_fail
quietly requeue-task --matching --status FAILED,STOPPED --yes
all_wait "all that match"
all_fail
quietly requeue-task mail bill ship charge
all_wait "children named first"
all_fail
exits "the parent alone" 0 "$STINT" requeue-task charge
contains "offers the others" "3 more failed because of charge" "$errout"
all_fail
quietly requeue-task charge --dependents
all_wait "with dependents"

quietly enable-task charge
until_true 20 "the parent fails" has_status FAILED mail
quietly requeue-task --matching --status FAILED --yes
until_true 20 "and at once again" has_status FAILED mail
for id in ship bill mail; do
    contains "$id has not run" "it depends on" "$(field reason $id)"
done
touch "$tmp/fixed"
quietly requeue-task bill --dependents
until_true 20 "a child can do without its parent" has_status COMPLETED mail
quietly requeue-task charge --dependents
until_true 20 "the rest runs" has_status COMPLETED ship
fsck_clean
passed
