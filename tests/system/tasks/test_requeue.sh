#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Requeued children wait for requeued parents, in any order and across groups.
# Who may copy a task.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../broker.sh"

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
start_reaper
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
all_fail
for group in a z; do
    quietly queue-task step --id late-$group --group-name $group --depends-on charge --disabled
    until_true 20 "a late child fails" has_status FAILED late-$group
done
for how in --dry-run --yes; do
    quietly requeue-task --matching --status STOPPED --dependents $how
    contains "late children count, $how" "6 tasks" "$(cat "$tmp/out")"
done
all_wait "all that match, with dependents"
quietly stop-task --matching --group z --yes
equal "a disabled child is stopped" STOPPED "$(field status late-z)"
until_true 20 "the others fail" has_status FAILED mail
quietly requeue-task a/mail a/bill z/ship charge
all_wait "named with their groups"

quietly queue-task step --id first --unique=key
quietly queue-task step --id heir --depends-on first
quietly stop-task first
quietly queue-task step --id second --unique=key
exits "a parent whose key is taken" 1 "$STINT" requeue-task heir first
equal "does not let its child run" FAILED "$(field status heir)"
quietly delete-task heir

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

token=queue-queue-queue-queue-1
(umask 077 && echo "$token queue" >"$tmp/tokens")
broker b --token-file "$tmp/tokens" --hide password
post() {
    curl -s -o "$tmp/out" -w '%{http_code}' -H "Authorization: Bearer $token" \
        -H 'Content-Type: application/json' "$url/api/v1/tasks$1" -d "$2"
}
equal "a secret" 201 "$(post '' '{"function":"f","id":"s","args":[{"password":"x"}]}')"
equal "the role queue copies it" 201 "$(post /s/copy '{"priority":3}')"
for change in '"function":"g"' '"group_name":"g"' '"vars":{"to":1}' '"unique":true'; do
    equal "but not with $change" 403 "$(post /s/copy "{$change}")"
done
equal "no secret" 201 "$(post '' '{"function":"f","id":"u","unique":true}')"
equal "its key is taken" 200 "$(post /u/copy '{}')"
contains "as the answer says" '"duplicate":"kept"' "$(cat "$tmp/out")"
equal "other arguments have another key" 201 "$(post /u/copy '{"args":[1]}')"
fsck_clean
passed
