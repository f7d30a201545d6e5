#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# stint check says "ok" only for what it has seen: its groups, the branches of running workflows, and the
# undos that are owed. tests/vectors/workflows/check.json has the cases that need none of these.
# shellcheck disable=SC2317 # until_true calls functions
# shellcheck disable=SC2016 # the report quotes names with backticks
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || exit 1
root=$here/../..

export PYTHONPATH=$root/client/python NODE_PATH=$NODE_MODULES CODE=old
STINT_LIBRARY=$(dirname "$STINT")/lua/library.lua
export STINT_LIBRARY
mkdir node_modules
ln -s "$root/client/node" node_modules/stint
cp "$here"/workflows/check_scope_app.{py,mjs} .
running=(same_branches renames_in_branch same_threads skips_by_state removes_steps)

have_begun() { [ "$(find began -type f | wc -l)" = ${#running[@]} ]; }
has_ended() { "$STINT" task-status "$@" --json | grep -q '"status":"\(FAILED\|COMPLETED\)"'; }

for language in python node; do
    socket=$tmp/$language.s
    start_redis "$socket"
    export STINT_URL=unix://$socket
    code=(--python check_scope_app)
    [ $language = python ] || code=(--node check_scope_app.mjs)
    "$STINT" library load >/dev/null || fail "the library"
    if [ $language = python ]; then
        printf 'import os, time\nwhile not os.path.exists("go"):\n    time.sleep(0.1)\nimport check_scope_app\n' >slow.py
        "$STINT" check --python slow --group idle --ignore order "${running[@]/#/--ignore=}" >slow.out 2>slow.err &
        slow=$!
        pids+=("$slow")
    fi

    exits "$language: a first deployment passes" 0 "$STINT" check "${code[@]}"
    equal "and says what it has seen" $'looked at 0 tasks in the groups main, shop\nok' "$out"
    "$STINT" queue-task order --id early --group eu >/dev/null 2>&1
    exits "Redis knows none of the checked groups" 1 "$STINT" check "${code[@]}"
    contains "but another one has a task" $'1 is in a group that is not checked: eu\n    such as eu/early' "$out"
    "$STINT" delete-task early --group eu >/dev/null || fail "a deletion"

    rm -rf began && mkdir began
    for name in "${running[@]}"; do
        "$STINT" queue-task "$name" --id "$name" --timeout 900 >/dev/null 2>&1
    done
    "$STINT" queue-task order --id order --group shop >/dev/null 2>&1
    "$STINT" queue-task of_another_service --group shop >/dev/null 2>&1
    "$STINT" queue-task credit --id credit --limit post >/dev/null 2>&1
    "$STINT" worker "${code[@]}" --group main,shop --concurrency 7 --shutdown 0.1 --grace 0.1 2>>worker.log &
    serving=$!
    pids+=("$serving")
    until_true 120 "the workflows hang" have_begun
    until_true 60 "an order has failed" has_ended order --group shop
    until_true 60 "a task has claimed a limit for main" has_ended credit

    exits "unchanged code passes" 0 "$STINT" check "${code[@]}" --json
    contains "one function skips steps by its state" \
        '"looked_at":6,"groups":["main","shop"],"left_out":[],"go_on":4,"failed":1,"unchecked":1,' "$out"
    exits "new code" 1 env CODE=new "$STINT" check "${code[@]}"
    contains "a rename in a branch" $'without coming to `b`, which it has completed last\n    such as main/renames_in_branch
    That looks like a rename' "$out"
    contains "steps that are left behind" $'removes_steps\n  1 goes on
  1 of these leaves stored steps behind: `a`, `b`, `c`\n    A later step with such a name would not run.' "$out"
    contains "an undo that the code lacks" $'cancel\n  1 needs this function, which the code lacks' "$out"
    contains "a limit that the code gives to another group" $'refund\n  1 is owed as an undo, and would never run: its limit bank belongs to group main, and not to shop' "$out"
    contains "a limit that another group has claimed" "its limit post belongs to group main" "$out"
    exits "--ignore excuses the rename, and a note is no finding" 0 env CODE=new "$STINT" check "${code[@]}" \
        --group main --ignore renames_in_branch
    contains "it names what it leaves out" "looked at 4 tasks in the group main; --group leaves out the group shop" "$out"
    exits "all tasks of a named group count" 1 "$STINT" check "${code[@]}" --group shop
    contains "also those of other functions" of_another_service "$out"
    exits "an idle group passes" 0 "$STINT" check "${code[@]}" --group eu
    kill "$serving"
    wait "$serving"
done

until_true 60 "a slow import is named" grep -q "waiting for the import" slow.err
touch go
wait "$slow" || fail "a slow import has failed: $(cat slow.out slow.err)"
passed
