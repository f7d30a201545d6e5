#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# What a run is given of the tasks it depends on: large results come in small
# calls while others run; too much of them, and results that are gone, fail the
# run that asks for them, and only that.
. "$(dirname "$0")/../lib.sh"

root=$here/../..
adding=() # children that add their parents' results
tasks=
if have python3; then
    cat >"$tmp/tasks.py" <<'PYTHON'
from stint import current_run, task

@task
def python():
    return sum(p["result"] for p in current_run().parents.values())

@task
def python_order():
    return 1
PYTHON
    child='"child": ["python3", "-m", "stint", "tasks"],
      "processes": 1, "cwd": "'$tmp'", "setenv": {
      "PYTHONPATH": "'$root/client/python'", "PYTHONDONTWRITEBYTECODE": "1"}'
    adding+=(python)
    tasks+=", \"python\": {$child}, \"python_order\": {$child}"
fi
if have node; then
    cat >"$tmp/tasks.mjs" <<NODE
import {serve, task} from '$root/client/node/index.js';
task('node', (run) => Object.values(run.parents).reduce(
    (sum, p) => sum + p.result, 0));
task('node_order', () => 1);
serve();
NODE
    child='"child": ["node", "'$tmp'/tasks.mjs"], "processes": 1'
    adding+=(node)
    tasks+=", \"node\": {$child}, \"node_order\": {$child}"
fi
cat >"$tmp/worker.json" <<'JSON'
{"concurrency": 4,
 "tasks": {
  "say": {"exec": ["echo", "{args}"]},
  "stay": {"exec": ["sh", "-c", "wc -c; exec sleep 600"]},
  "number": {"exec": ["sh", "-c", "echo \"$0\" >&3", "{args.0}"]},
  "print": {"exec": ["sh", "-c", "head -c 65000 /dev/zero | tr '\\0' x"]},
  "double": {"exec": ["sh", "-c", "echo $(($0 * 2)) >&3",
    "{parents.one.result}"]},
  "triple": {"exec": ["sh", "-c", "echo $(($0 * 3)) >&3",
    "{parents.far.result}"]},
  "status": {"exec": ["sh", "-c", "echo $0", "{parents.one.status}"]},
  "count": {"exec": ["sh", "-c", "wc -c | sed 's/ //g' >&3"]}
JSON
echo "$tasks}}" >>"$tmp/worker.json"

completed() {
    "$STINT" wait "$@" --timeout 120 >/dev/null 2>>"$tmp/wait.log"
}

# fails ID PART: it is FAILED, and its error has PART
fails() {
    completed "$1" && fail "$1 is COMPLETED"
    equal "$1 fails" FAILED "$(field status "$1")"
    contains "$1 says why" "$2" "$(field reason "$1")"
}

# queue FUNCTION ID [options]
queue() {
    local function=$1 id=$2
    shift 2
    "$STINT" queue-task "$function" --id "$id" "$@" >/dev/null ||
        fail "$id is not queued"
}

# many FUNCTION PREFIX N: their ids to $names, with commas
many() {
    seq -f "{\"function\":\"$1\",\"id\":\"$2%g\",\"args\":[1]}" "$3" \
        >"$tmp/many"
    "$STINT" queue-task --file "$tmp/many" >"$tmp/ids" || fail "many $1"
    names=$(paste -sd, "$tmp/ids")
}

worker one --group main,side

# ---- Many bytes --------------------------------------------------------------

# Results of 250 kB, as if the tasks had returned them.
enlarge() {
    redis-cli -s "$STINT_HOME/redis/redis.sock" EVAL '
        for i = 1, #ARGV do
            redis.call("HSET", KEYS[1], ARGV[i],
                       "{\"result\":\"" .. string.rep("x", 249986) .. "\"}")
        end' 1 '{stint:main}:run' "$@" >/dev/null || fail "enlarge"
}

many number big 80
exits "80 tasks" 0 "$STINT" wait $(tr , ' ' <<<"$names") --timeout 120
enlarge $(tr , ' ' <<<"$names")
queue count few --depends-on "$(cut -d, -f1-40 <<<"$names")"
queue count all --depends-on "$names"
queue say order --depends-on "$names" --args '["after all"]'
completed few order || fail "few and order are not COMPLETED"
ok "many results are given, and who wants none runs"
n=$(field result few --output)
[ "$n" -gt 10000000 ] || fail "few was given $n bytes"
ok "all of them"
fails all "its parents returned 19999"
contains "the limit" "16777216" "$(field reason all)"
contains "and the way out" "names of files" "$(field reason all)"

# What they are asked for can be stopped, and others run meanwhile.
queue stay stopped --depends-on "$(cut -d, -f1-60 <<<"$names")"
"$STINT" stop-task stopped >/dev/null
completed stopped && fail "stopped is COMPLETED"
equal "stopped while it is asked for" STOPPED "$(field status stopped)"

# Output is no result: much of it is in nobody's way.
many print out 20
queue count quiet --depends-on "$names"
completed quiet || fail "quiet is not COMPLETED: $(field reason quiet)"
n=$(field result quiet --output)
[ "$n" -lt 10000 ] || fail "quiet was given $n bytes"
ok "output of parents is not given"

# ---- Results that are gone ----------------------------------------------------

queue number one --args '[21]'
for function in double count say status; do
    queue "$function" "$function" --depends-on one --args '["x"]'
    queue "$function" "$function-run" --depends-on one --on-dependency run \
        --args '["x"]'
done
completed double count say status double-run || fail "not COMPLETED"
equal "with the result" 42 "$(field result double --output)"
for child in "${adding[@]}"; do
    queue "$child" "$child" --depends-on one
    queue "${child}_order" "${child}_order" --depends-on one
    completed "$child" "${child}_order" || fail "$child is not COMPLETED"
    equal "$child has it, too" 21 "$(field result "$child" --output)"
done
completed count-run say-run status-run || fail "not COMPLETED"
exits "the parent goes" 0 "$STINT" delete-task one
for function in double count say status; do
    exits "$function again" 0 "$STINT" requeue-task "$function"
    exits "$function-run again" 0 "$STINT" requeue-task "$function-run"
done
gone='the result of one is gone'
fails double "$gone"
fails count "$gone"
for child in "${adding[@]}"; do
    exits "$child again" 0 "$STINT" requeue-task "$child"
    exits "${child}_order again" 0 "$STINT" requeue-task "${child}_order"
    fails "$child" "$gone"
    completed "${child}_order" || fail "${child}_order is not COMPLETED"
done
completed say || fail "say is not COMPLETED"
ok "who does not ask for it runs"
completed count-run status-run || fail "count-run is not COMPLETED"
contains "on_dependency run: it sees that" '"output":"GONE\n"' \
    "$("$STINT" task-status status-run --output --json)"

# Its time is over, but its child needs it.
queue number one --args '[21]' --result-ttl 1 --disabled
queue double late --depends-on one --disabled
exits "the parent may run" 0 "$STINT" enable-task one
completed one || fail "one is not COMPLETED"
queue number unneeded --args '[21]' --result-ttl 1
completed unneeded # or it is gone already
start_reaper
has_no_result() { [ "$(field result unneeded --output 2>/dev/null)" != 21 ]; }
until_true 20 "a later result goes" has_no_result
exits "and then the child runs" 0 "$STINT" enable-task late
completed late || fail "late is not COMPLETED"
equal "with the result of its parent" 42 "$(field result late --output)"

# An id alone may be of another group.
queue number far --group-name side --args '[3]'
queue triple near --depends-on far
completed near || fail "near is not COMPLETED: $(field reason near)"
equal "an id of another group is found" 9 "$(field result near --output)"

# None, or not kept: that is not gone.
queue say silent
queue number hidden --discard-results --args '[1]'
queue count none --depends-on silent,hidden
completed none || fail "none is not COMPLETED"
ok "no result is no missing one"
fsck_clean
passed
