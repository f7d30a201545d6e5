#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# stint check, in Python and Node.js: for each kind of deployment it says what then really happens.
# It finds nothing in unchanged code, runs no step, and writes nothing.
# shellcheck disable=SC2317 # until_true calls functions
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || exit 1
root=$here/../..

export PYTHONPATH=$root/client/python NODE_PATH=$NODE_MODULES
STINT_LIBRARY=$(dirname "$STINT")/lua/library.lua
export STINT_LIBRARY STINT_KEY_FILE=$tmp/keys
install -m 600 "$here/../vectors/seal.keys" keys
mkdir node_modules
ln -s "$root/client/node" node_modules/stint
cp "$here"/workflows/check_app.{py,mjs} .

# Each row has a function, what check finds, and the status and the steps after the deployment.
# other_values does not fail in production, but its items get the results of others.
rows='adds_parameter arguments FAILED
adds_poll - COMPLETED ship
adds_signal - COMPLETED
adds_step runs_step:mail COMPLETED mail ship
adds_timeout - COMPLETED
adds_undo - COMPLETED ship
adds_wait waits:review QUEUED
branches - COMPLETED
large - COMPLETED ship
limited - QUEUED
open_map fails FAILED
other_branch runs_step:refund COMPLETED refund ship
other_field fails FAILED
other_items fails FAILED
other_kind fails FAILED
other_values fails COMPLETED ship
owes_undo - COMPLETED ship
patched - COMPLETED ship
removed no_function QUEUED
removes_signal fails FAILED
removes_step - COMPLETED ship
removes_wait ends COMPLETED
renames_step runs_step:charge COMPLETED charge ship'

redis() { redis-cli -s "$socket" "$@"; }
changes() { redis INFO persistence | grep rdb_changes; }
findings() {
    python3 -c 'import json, sys
for f in json.load(sys.stdin)["findings"]:
    print(f["function"], ":".join(filter(None, [f["kind"], f["step"]])))' <<<"$out" | LC_ALL=C sort
}
is_quiet() {
    python3 -c 'import json, sys
counts = json.load(sys.stdin)
sys.exit(counts["due"] + counts["assigned"] + counts["running"] > 0)' <<<"$("$STINT" stats --group main --json)"
}
serve() {
    CODE=$1 "$STINT" worker "${code[@]}" --concurrency 4 --processes 1 2>>worker.log &
    serving=$!
    pids+=("$serving")
}

for language in python node; do
    socket=$tmp/$language.s
    start_redis "$socket"
    export STINT_URL=unix://$socket
    code=(--python check_app)
    [ $language = python ] || code=(--node check_app.mjs)

    while read -r name _; do
        [ "$name" = removed ] || echo "{\"function\":\"$name\",\"id\":\"$name\"}"
    done <<<"$rows" | sed '/adds_parameter/s/}/,"args":[1]}/' | "$STINT" queue-task --file - >/dev/null 2>&1
    { "$STINT" limit closed --running 1 && "$STINT" limit closed --pause; } >/dev/null || fail "a limit"
    "$STINT" queue-task removes_wait --id second >/dev/null
    "$STINT" signal removes_signal --name yes >/dev/null || fail "a signal"
    serve old
    until_true 90 "$language: the workflows have paused" is_quiet
    kill "$serving"
    wait "$serving"
    "$STINT" queue-task removed --id removed --start-time +1h >/dev/null
    rm effects

    rules=$(grep -oP '^user stint-check on \S+ \K.*' "$root/deploy/users.acl" | tr '()' '""' |
        sed -E 's/"([^"]*)"/"(\1)"/g')
    equal "the user stint-check" OK "$(redis <<<"ACL SETUSER stint-check on nopass $rules")"
    before=$(changes)
    exits "unchanged code has no finding" 0 env CODE=old "$STINT" check "${code[@]}"
    contains "and says what goes on" $'adds_step\n  1 goes on' "$out"
    exits "a user who only reads checks the new code" 1 env CODE=new "$STINT" check "${code[@]}" --json \
        --url "unix://stint-check:x@$socket"
    equal "its findings" "$(awk '$2 != "-" { print $1, $2 }' <<<"$rows"$'\nrefund no_function' | LC_ALL=C sort)" \
        "$(findings)"
    contains "it replays no second workflow that would end" '"unchecked":1,' "$out"
    exits "as text" 1 env CODE=new "$STINT" check "${code[@]}" --sample 1 --ignore removed --ignore main/other_kind
    contains "it names the step and a task" \
        $'1 would run `mail`, although it stands at `approve`\n    such as main/adds_step' "$out"
    equal "--ignore leaves out a function and a task" "" "$(grep -E '^(removed|other_kind)$' <<<"$out")"
    child='["python3", "-m", "stint", "check_app"]'
    [ $language = python ] || child='["node", "check_app.mjs"]'
    echo "{\"tasks\": {\"adds_step\": {\"child\": $child, \"env\": {\"CODE\": \"new\"}},
        \"removed\": {\"child\": $child, \"env\": {\"CODE\": \"new\"}},
        \"renames_step\": {\"exec\": [\"touch\", \"effects\"]},
        \"*\": {\"child\": $child, \"env\": {\"CODE\": \"old\"}}}}" >worker.json
    exits "a configuration" 1 "$STINT" check --config worker.json --json
    equal "each entry is checked with its own child" $'adds_step runs_step:mail\nremoved no_function' "$(findings)"
    exits "without the keys" 1 env -u STINT_KEY_FILE CODE=old "$STINT" check "${code[@]}"
    contains "it says that it cannot read the tasks" "cannot be read" "$out"
    equal "it has written nothing" "$before" "$(changes)"
    [ ! -e effects ] || fail "check has had effects: $(cat effects)"

    for id in $("$STINT" list --status QUEUED --limit 100 --json | grep -oP '^\{"id":"\K[^"]+'); do
        "$STINT" signal "$id" --name approve >/dev/null 2>&1
    done
    "$STINT" queue-task patched --id young >/dev/null
    serve new
    until_true 90 "the new code has run" is_quiet
    equal "that is what really happens" "$(cut -d' ' -f1,3- <<<"$rows")" "$(while read -r name _; do
        echo "$name" "$(redis HGET '{stint:main}:state' "$name" | cut -d' ' -f1)" "$(sed -n "s/^$name //p" effects)" | xargs
    done <<<"$rows")"
    equal "a new workflow gets the patch" "mail pay mail pay" "$(sed -n 's/^young //p' effects | xargs)"
    "$STINT" signal young --name approve >/dev/null
    exits "and keeps it in a replay" 0 "$STINT" wait young
    equal "without repeating a step" "mail pay mail pay ship" "$(sed -n 's/^young //p' effects | xargs)"
    kill "$serving"
    wait "$serving"
done

cat >busy.py <<'END'
import time, stint

@stint.task
def busy():
    run = stint.current_run()
    run.step("first", int)
    run.step("long", lambda: (open("began", "w").close(), time.sleep(100)))
END
"$STINT" queue-task busy --group busy >/dev/null 2>&1
"$STINT" worker --python busy --group busy --concurrency 1 --shutdown 0.1 2>>worker.log &
serving=$!
pids+=("$serving")
until_true 60 "a workflow is in its second step" test -e began
exits "a running workflow is no finding" 0 "$STINT" check --python busy --group busy
contains "it is replayed" "1 goes on" "$out"
kill "$serving"
wait "$serving"
exits "nor is one that has stopped between two steps" 0 "$STINT" check --python busy --group busy
contains "its next step may be new" "1 goes on" "$out"
sed -i s/first/renamed/ busy.py
exits "but none before its last one" 1 "$STINT" check --python busy --group busy

echo 'raise SystemExit("broken")' >broken.py
exits "code that does not load" 1 "$STINT" check --python broken
contains "says why" broken "$errout"
exits "no code" 2 "$STINT" check

redis FUNCTION FLUSH >/dev/null
exits "without the library" 1 "$STINT" check --python busy
contains "check names the command that loads it" "stint library load" "$errout"
STINT_CHECK=1 python3 -c 'import stint; stint.Client(timeout=0.3).task_status("x")' 2>/dev/null
STINT_CHECK=1 node -e 'new (require("stint").Client)(process.env.STINT_URL, {timeout: 0.3}).taskStatus("x")
    .finally(() => process.exit())'
equal "neither check nor a package has loaded it" "" "$(redis FUNCTION LIST)"
passed
